//go:build integration && trials

package migration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// obeyingScript runs the commands in the file /run/ARGUMENT, and counts its runs. Its status is 0.
	obeyingScript = "#!/bin/sh\necho \"$@\" >>/run/$1.log\n[ ! -e /run/$1 ] || . /run/$1\nexit 0\n"
	// realKeepalived prints the number of processes of the real program.
	realKeepalived = "echo [$(readlink /proc/[0-9]*/exe | grep -c sbin/keepalived)]"
	moveLine       = "cssc migrate keepalived --yes"
)

// newScriptedSite lets keepalived serve from n1, with a check that obeys /run/check and a notify script that obeys /run/notify.
// prepare runs on both servers first. more follows the instance in the file.
func newScriptedSite(t *testing.T, prepare, settings, more string) *site {
	t.Helper()

	return newSite(t, 2).withScripts(prepare, settings, more)
}

func (s *site) withScripts(prepare, settings, more string) *site {
	t := s.T
	t.Helper()
	file := typicalFile{text: "vrrp_script web {\nscript \"/usr/local/bin/obey check\"\n" + settings + "\n}\n" +
		instance("web", 100, "track_script {\nweb\n}\nnotify \"/usr/local/bin/obey notify\"") + more}
	for i, node := range s.servers() {
		node.WriteFile(t, confPath, file.textFor(i))
		node.WriteScript(t, "/usr/local/bin/obey", obeyingScript)
		harness.Shell(t, node, prepare+"; systemctl restart keepalived")
	}
	s.formCluster()
	fixture.AwaitPage(t, s.Lab, s.n1)

	return s
}

// awaitRuns returns when the check of a node has begun further runs.
func (s *site) awaitRuns(node *lab.Node, count int) {
	s.T.Helper()
	harness.Shell(s.T, node, ": >/run/check.log")
	harness.AwaitSuccess(s.T, node, fmt.Sprintf("[ $(wc -l </run/check.log) -ge %d ]", count))
}

// holds waits until a node has answered for holdTime.
func (s *site) holds(event string, nodes ...*lab.Node) {
	s.T.Helper()
	s.play(event, typicalFile{steps: "this " + strings.ReplaceAll(harness.Names(nodes), ",", "")})
}

// TestTrialScriptStartsTheService
//
// Goal: nginx that a check has started outlasts keepalived, the check, and the programs of cssc. The scripts see what they saw before.
// Method: nginx has no unit. Its process ID must stay through each event.
func TestTrialScriptStartsTheService(t *testing.T) {
	t.Parallel()
	const (
		start = "pidof nginx || /usr/sbin/nginx"
		view  = `echo $(id -u) $(id -g) $PWD "$PATH" "$LANG" "$REGION" "$ZONE" $(nice) $(ulimit -n) $(umask | cut -c3-) $GOMAXPROCS ` +
			`$(readlink /proc/self/ns/mnt /proc/self/ns/net /proc/$$/fd/0) $(grep -E "^(CapEff|NoNewPrivs|Seccomp):" /proc/self/status) >/run/$1.view`
		views = "cat /run/check.view /run/notify.view"
	)
	s := newScriptedSite(t, "systemctl disable --now nginx; echo 'REGION=\"a b\"' >>/etc/default/keepalived; "+
		`mkdir -p /etc/systemd/system/keepalived.service.d; printf '[Service]\nEnvironment="ZONE=c d"\n' `+
		">/etc/systemd/system/keepalived.service.d/zone.conf; systemctl daemon-reload; "+
		"echo '"+view+"' | tee /run/notify >/run/check; echo '"+start+"' >>/run/check", "interval 1", "")
	pid := func() string { return strings.TrimSpace(s.n1.Run(t, "cat", "/run/nginx.pid")) }
	survives := func(event, want string) {
		t.Helper()
		s.awaitRuns(s.n1, 3)
		s.Expect(s.n1, 0, ": "+event+"; ps -o comm= -p "+want, "nginx")
		fixture.AwaitPage(t, s.Lab, s.n1)
	}
	before, seen := pid(), s.n1.Run(t, "sh", "-c", views)
	onStandby := strings.TrimSpace(s.n2.Run(t, "cat", "/run/nginx.pid"))
	wait := s.longestWait(func() { s.Expect(s.n1, 0, moveLine, "cssc has taken over") })
	if t.Logf("clients have waited for %v", wait); wait >= time.Second {
		t.Errorf("clients have waited for %v, want less than 1s", wait)
	}
	survives("the move", before)
	s.Expect(s.n2, 0, "ps -o comm= -p "+onStandby, "nginx")
	harness.Shell(t, s.n1, "rm /run/*.view; systemctl kill -s USR1 --kill-who=main cssc-hooks")
	harness.AwaitSuccess(t, s.n1, "[ $("+views+" | wc -l) = 2 ]")
	harness.AwaitOutput(t, s.n1, strings.TrimSpace(seen), "sh", "-c", views)

	// The run that starts nginx reaches its timeout.
	harness.Shell(t, s.n1, "echo 'pidof nginx || { /usr/sbin/nginx; sleep 600; }' >/run/next; mv /run/next /run/check")
	s.awaitRuns(s.n1, 1)
	harness.Shell(t, s.n1, "pkill -KILL nginx")
	s.awaitRuns(s.n1, 3)
	started := pid()
	survives("the timeout", started)
	for _, event := range []string{
		"systemctl kill -s KILL cssc-check", "systemctl restart cssc-check", "systemctl restart cssc-agent", "systemctl daemon-reload",
		`cssc status --wait && cssc config show | sed 's/^timeout = "1s"/timeout = "2s"/' | cssc apply --yes -`,
	} {
		harness.Shell(t, s.n1, event)
		survives("a change", started)
	}
	s.Expect(s.n1, 1, "pgrep -fx 'sleep 600'")
	s.Expect(s.n1, 0, backLine+" --yes", "keepalived serves again")
	survives("the way back", started)
}

// TestTrialScriptStopsKeepalived
//
// Goal: each way to stop keepalived moves the address until keepalived is started, and the real program never runs again.
// Method: the check exits with 0, and its weight is too small to move the address. The lab has no killall.
func TestTrialScriptStopsKeepalived(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, ":", "interval 1\ntimeout 20\nweight 2", "")
	stops := func(line string) {
		t.Helper()
		s.n1.WriteFile(t, "/run/check", "rm /run/check; "+line)
		began := time.Now()
		fixture.AwaitPage(t, s.Lab, s.n2)
		t.Logf("%s: n2 answers after %v", line, time.Since(began))
	}
	returns := func() {
		t.Helper()
		s.Expect(s.n1, 0, realKeepalived, `\[0\]`)
		harness.Shell(t, s.n1, "systemctl start keepalived")
		fixture.AwaitPage(t, s.Lab, s.n1)
	}
	stops("systemctl stop keepalived")
	returns()
	s.Expect(s.n1, 0, moveLine, "cssc has taken over")
	s.WatchAddress(harness.SharedAddress)
	stops("/usr/bin/systemctl stop keepalived.service")
	s.holds("the stop", s.n2)
	s.Expect(s.n2, 0, "cssc status; cssc status --check; :", "has stopped keepalived")
	returns()
	for _, line := range []string{
		"service keepalived stop", "/etc/init.d/keepalived stop", "pkill keepalived", "kill $(cat /var/run/keepalived.pid)",
		"kill -9 $(pidof keepalived)", "pkill keepalived; sleep 1; /usr/sbin/keepalived --vrrp",
	} {
		stops(line)
		harness.AwaitOutput(t, s.n1, "STOP", "tail", "-n1", "/run/notify.log")
		s.awaitRuns(s.n2, 2)
		returns()
	}

	s.n1.WriteFile(t, "/run/check", "systemctl restart keepalived")
	s.holds("restarts", s.n2)
	s.Expect(s.n1, 0, realKeepalived+"; rm /run/check", `\[0\]`)
	fixture.AwaitPage(t, s.Lab, s.n1)

	s.n2.WriteFile(t, "/run/notify", "[ $4 != MASTER ] || { rm /run/notify; pkill keepalived; }")
	s.n1.WriteFile(t, "/run/check", "rm /run/check; systemctl restart keepalived")
	harness.AwaitOutput(t, s.n2, "STOP", "tail", "-n1", "/run/notify.log")
	s.holds("a notify script", s.n1)
	s.n2.PowerCut(t)
	s.n2.Boot(t)
	harness.AwaitSuccess(t, s.n2, "cssc status --check && pidof keepalived")
	s.CheckAnswers(harness.SharedAddress)

	s.Expect(s.n1, 0, backLine+" --yes", "keepalived serves again")
	s.awaitKeepalived(true)
	fixture.AwaitPage(t, s.Lab, s.n1)
	s.Expect(s.n1, 0, moveLine, "cssc has taken over")
	stops("pkill keepalived")
}

// TestTrialScriptStopsKeepalivedOnTheVice has a second instance that prefers n2, and so a group whose master is there.
func TestTrialScriptStopsKeepalivedOnTheVice(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, ":", "interval 1", instance("mail", 101, "priority {100|150}\ntrack_script {\nweb\n}"))
	s.holds("keepalived", s.n1, s.n2)
	s.Expect(s.n1, 0, "cssc import keepalived >/srv/cluster.toml; "+migrateLine, "cssc has taken over")
	s.n2.WriteFile(t, "/run/check", "rm /run/check; pkill keepalived")
	s.holds("the stop", s.n1, s.n1)
	harness.Shell(t, s.n2, "systemctl start keepalived")
	s.holds("the start", s.n1, s.n2)
}

// TestTrialScriptsStopKeepalivedEverywhere
//
// Goal: as under keepalived, even the last node gives the address up, until keepalived is started on any node. A pause keeps it.
// Method: the agent and the checker of the stopped standby restart in between.
func TestTrialScriptsStopKeepalivedEverywhere(t *testing.T) {
	t.Parallel()
	const (
		stop         = "systemctl stop keepalived"
		lacksAddress = "! ip -o address | grep -F " + harness.SharedAddress + "/"
	)
	s := newScriptedSite(t, ":", "interval 1", "")
	s.Expect(s.n1, 0, moveLine, "cssc has taken over")
	s.WatchAddress(harness.SharedAddress)
	harness.Shell(t, s.n2, stop)
	harness.AwaitOutput(t, s.n1, "its keepalived was stopped", "sh", "-c", "cssc status; :")
	harness.Shell(t, s.n2, "systemctl kill -s KILL cssc-check; systemctl restart cssc-agent")
	s.Expect(s.n1, 0, "cssc pause && "+stop)
	s.holds("the stop in a pause", s.n1)
	harness.Shell(t, s.n1, "cssc resume --yes")
	harness.AwaitSuccess(t, s.n1, lacksAddress)
	for _, node := range s.servers() {
		harness.AwaitOutput(t, node, "systemctl start keepalived", "sh", "-c", "cssc status | grep -A99 'no master'; :")
		harness.Shell(t, node, lacksAddress)
	}
	harness.Shell(t, s.n2, "systemctl start keepalived")
	fixture.AwaitPage(t, s.Lab, s.n2)
	s.CheckAnswers(harness.SharedAddress)
}

// TestTrialScriptsThatMisbehave
//
// Goal: scripts that hang, fork or flood leave bounded processes and logs, the cause is shown, and clients are served.
// Method: the check fails on n2, so the address has nowhere better to go. At the end a script stops a keepalived that is uninstalled.
func TestTrialScriptsThatMisbehave(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, ":", "interval 1", "")
	s.Expect(s.n1, 0, moveLine, "cssc has taken over")
	harness.Shell(t, s.n1, `cssc config show | sed 's/^interval = "1s"/interval = "100ms"/' | cssc apply --yes -`)
	atMost := func(limit int, line string) {
		t.Helper()
		s.Expect(s.n1, 0, fmt.Sprintf("n=$(%s); echo $n; [ $n -le %d ]", line, limit))
	}
	wait := s.longestWait(func() {
		for _, c := range [][2]string{
			{"trap '' TERM; sleep 600 & sleep 600", "killed after the timeout of 1s"},
			{"yes", "killed after the timeout of 1s"},
			{"setsid sleep 600 &", "128 earlier runs have left processes behind"},
		} {
			s.n2.WriteFile(t, "/run/check", "exit 1")
			harness.AwaitOutput(t, s.n2, "exit status 1", "sh", "-c", "cssc check list; :")
			atMost(2, "pgrep -cfx 'sleep 600|yes'")
			s.n1.WriteFile(t, "/run/check", c[0])
			harness.AwaitOutput(t, s.n1, c[1], "sh", "-c", "cssc check list; :")
			atMost(128, "pgrep -cfx 'sleep 600'")
			harness.Shell(t, s.n1, "rm /run/check; pkill -fx 'sleep 600' || :")
			harness.AwaitSuccess(t, s.n1, "cssc check list | grep -w web | grep passing")
		}
		s.n1.WriteFile(t, "/run/notify", "yes")
		harness.Shell(t, s.n1, "systemctl kill -s USR1 --kill-who=main cssc-hooks")
		for _, message := range []string{"the rest is dropped", "still running after 10s"} {
			harness.AwaitOutput(t, s.n1, message, "journalctl", "-n5", "-u", "cssc-hooks")
		}
	})
	if wait >= time.Second {
		t.Errorf("clients have waited for %v, want less than 1s", wait)
	}
	atMost(1100, "journalctl -u cssc-hooks -u cssc-check -u cssc-scripts | wc -l")
	for _, unit := range []string{"cssc-hooks", "cssc-check"} {
		atMost(64<<10, "ps -o rss= -p "+strings.TrimSpace(harness.MainPIDs(t, s.n1, unit)))
	}
	harness.Shell(t, s.n1, "dpkg --remove keepalived; systemctl daemon-reload")
	harness.AwaitSuccess(t, s.n1, "pidof keepalived && cssc check list | grep -w keepalived | grep passing")
	fixture.AwaitPage(t, s.Lab, s.n1)
	s.n1.WriteFile(t, "/run/check", "systemctl stop keepalived")
	harness.AwaitSuccess(t, s.n1, "! pidof keepalived && ! ip -o address | grep -F "+harness.SharedAddress+"/")
	harness.Shell(t, s.n2, "rm /run/check")
	fixture.AwaitPage(t, s.Lab, s.n2)
}

// TestTrialScriptsAreTriedOnlyInTheMove
//
// Goal: a dry run starts no script, and keepalived returns on each node where the move's trial of a script has stopped it.
// Method: the check acts only outside of keepalived's unit, and then only beside the stand-in. At the end it fails on the standby alone,
// as before the move.
func TestTrialScriptsAreTriedOnlyInTheMove(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, `echo 'grep -q keepalived /proc/self/cgroup || { : >/run/tried; pkill keepalived; }' >/run/check`, "interval 1", "")
	s.Expect(s.n1, 0, "cssc migrate keepalived --dry-run", "check web is not tried")
	for _, node := range s.servers() {
		s.Expect(node, 0, "! test -e /run/tried && systemctl is-active keepalived")
	}
	s.Expect(s.n1, 1, moveLine, "keepalived has stopped on n1, n2 when cssc ran the check scripts")
	s.awaitKeepalived(true)
	fixture.AwaitPage(t, s.Lab, s.n1)

	harness.Shell(t, s.n1, "rm /run/check")
	s.Expect(s.n1, 1, moveLine, "keepalived has stopped on n2 when")
	s.awaitKeepalived(true)

	for _, node := range s.servers() {
		node.WriteFile(t, "/run/check", "! systemctl is-active cssc-keepalived || pkill keepalived")
	}
	s.Expect(s.n1, 1, moveLine, "a script has stopped the dummy process for keepalived on every node")
	s.awaitKeepalived(true)
	fixture.AwaitPage(t, s.Lab, s.n1)

	harness.Shell(t, s.n1, "rm /run/check")
	s.n2.WriteFile(t, "/run/check", "exit 1")
	s.Expect(s.n1, 0, moveLine, "a check has failed on n2 before the move")
	fixture.AwaitPage(t, s.Lab, s.n1)
}

// TestTrialRemovalOfKeepalivedKeepsAnEarlierStop
//
// Goal: the removal of the package undoes its own stop of the stand-in, and no other.
// Method: n1 was stopped before. It is preferred, so it would take the address back.
func TestTrialRemovalOfKeepalivedKeepsAnEarlierStop(t *testing.T) {
	t.Parallel()
	s := newScriptedSite(t, ":", "interval 1", "")
	s.Expect(s.n1, 0, moveLine, "cssc has taken over")
	harness.Shell(t, s.n1, "systemctl stop keepalived")
	fixture.AwaitPage(t, s.Lab, s.n2)
	for _, node := range s.servers() {
		harness.Shell(t, node, "dpkg --purge keepalived")
	}
	harness.AwaitSuccess(t, s.n2, "pidof keepalived")
	s.holds("the removal", s.n2)
	s.Expect(s.n1, 1, "pidof keepalived")
	harness.Shell(t, s.n1, "systemctl start keepalived")
	fixture.AwaitPage(t, s.Lab, s.n1)
}

// TestTrialStandInEndsWithThePackage
//
// Goal: the removal of cssc-agent ends the stand-in, and a new installation does not take that for a script's stop of keepalived.
// Method: the preferred node loses the package and gets it again in the same boot.
func TestTrialStandInEndsWithThePackage(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2)
	s.n1.InstallPackages(t, lab.NewerVersion, "cssc", "cssc-agent")
	s.withScripts(":", "interval 1", "")
	s.Expect(s.n1, 0, moveLine, "cssc has taken over")
	harness.AwaitSuccess(t, s.n1, "pidof keepalived")
	s.n1.Run(t, s.n1.Apt("remove", "cssc-agent")...)
	fixture.AwaitPage(t, s.Lab, s.n2)
	s.Expect(s.n1, 1, "pidof keepalived")
	s.n1.InstallPackages(t, lab.NewerVersion, "cssc-agent")
	harness.Shell(t, s.n1, "systemctl start cssc-agent; cssc start")
	fixture.AwaitPage(t, s.Lab, s.n1)
}

// TestTrialScriptStartsAServiceWithData
//
// Goal: a unit that a notify script starts is refused with its data, and is held if it saves them after the move.
func TestTrialScriptStartsAServiceWithData(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2)
	file := typicalFile{text: instance("web", 100, "notify_master \"/usr/bin/systemctl start store\"\nnotify_backup \"/usr/bin/systemctl stop store\"")}
	for i, node := range s.servers() {
		node.WriteFile(t, confPath, file.textFor(i))
		node.WriteFile(t, "/etc/systemd/system/store.service", "[Service]\nStateDirectory=store\nExecStart=sh -c 'while sleep 1; do :; done'\n")
		harness.Shell(t, node, "systemctl daemon-reload; systemctl restart keepalived")
	}
	s.formCluster()
	fixture.AwaitPage(t, s.Lab, s.n1)
	harness.AwaitSuccess(t, s.n1, "systemctl is-active store")
	s.Expect(s.n1, 4, "echo 1 >/var/lib/store/rows; "+moveLine, "store.service has written /var/lib/store/rows")
	s.Expect(s.n1, 0, "rm /var/lib/store/rows; "+moveLine, "cssc has taken over")
	harness.AwaitSuccess(t, s.n1, "systemctl is-active store")
	harness.Shell(t, s.n1, "echo 2 >/var/lib/store/rows")
	harness.AwaitSuccess(t, s.n1, "cssc status | grep 'cssc insync delete files:store'")
	s.Expect(s.n1, 4, "cssc switchover --yes")
	harness.Shell(t, s.n1, "cssc insync delete files:store --yes")
	harness.AwaitSuccess(t, s.n1, "cssc status --check")
}
