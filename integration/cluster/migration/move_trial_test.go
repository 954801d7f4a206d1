//go:build integration && trials

package migration_test

import (
	"bufio"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialMoveAndReturn also requires that clients wait less than a second. In one case keepalived's scripts start and stop nginx.
func TestTrialMoveAndReturn(t *testing.T) {
	t.Parallel()
	const scripts = "notify_master \"/usr/bin/systemctl start nginx\"\nnotify_stop \"/usr/bin/systemctl stop nginx\""
	for name, c := range map[string]struct {
		size        int
		role, extra string
	}{"pair": {2, "all", ""}, "witness": {3, "all", ""}, "scripts": {2, "master", scripts}} {
		t.Run(name, func(t *testing.T) {
			if wait := moveAndReturn(t, newServingSite(t, c.size, c.role, c.extra)); wait >= time.Second {
				t.Errorf("clients have waited for %v, want less than 1s", wait)
			}
		})
	}
}

// TestTrialWayBackNamesANodeWithoutKeepalived removes the file of the standby, without which its unit does not start.
func TestTrialWayBackNamesANodeWithoutKeepalived(t *testing.T) {
	t.Parallel()
	s := newServingSite(t, 2, "all", "")
	s.Expect(s.n2, 0, migrateLine, "cssc has taken over")
	harness.Shell(t, s.n1, "rm "+confPath)
	s.Expect(s.n2, 6, backLine, "keepalived has not started on n1")
	fixture.AwaitPage(t, s.Lab, s.n2)
}

// TestTrialNodeShowsTheWayBackThatItHasMissed has a standby that is off meanwhile, and so runs no keepalived afterwards.
func TestTrialNodeShowsTheWayBackThatItHasMissed(t *testing.T) {
	t.Parallel()
	s := newServingSite(t, 3, "all", "")
	s.Expect(s.n2, 0, migrateLine, "cssc has taken over")
	harness.Shell(t, s.n1, "sync")
	s.n1.PowerCut(t)
	s.Expect(s.n2, 6, backLine, "the last steps are not done on n1")
	harness.Shell(t, s.n2, `{ cssc config show; printf '[[check]]\nname = "later"\ncommand = ["/bin/true"]\n'; } | cssc apply --yes --force - || [ $? = 6 ]`)
	s.n1.Boot(t)
	harness.AwaitOutput(t, s.n1, "cssc migrate keepalived --back", "sh", "-c", "cssc status || :")
	s.Expect(s.n1, 0, backLine, "keepalived serves again")
	s.awaitKeepalived(true)
	s.Expect(s.n1, 1, "cssc status | grep migration")
}

// TestTrialMoveIsUndoneWithoutAnswer applies a file that stops nginx on the node with the address.
func TestTrialMoveIsUndoneWithoutAnswer(t *testing.T) {
	t.Parallel()
	s := newServingSite(t, 2, "all", "")
	harness.Shell(t, s.n1, "sed -i 's/\"all\"/\"vice\"/' /srv/cluster.toml")
	s.Expect(s.n1, 1, migrateLine, "the move was undone: tcp://192.0.2.100:80 does not answer")
	s.awaitKeepalived(true)
	fixture.AwaitPage(t, s.Lab, s.n2)
	s.n2.PowerCut(t)
	fixture.AwaitPage(t, s.Lab, s.n1)
}

// TestTrialMoveIsRefused tries files and states with which the move must not begin.
func TestTrialMoveIsRefused(t *testing.T) {
	t.Parallel()
	s := newServingSite(t, 3, "all", "")
	const line = " /srv/cluster.toml | cssc migrate keepalived -"
	s.Expect(s.n1, 4, "sed s/nginx.service/missing.service/"+line, "missing.service")
	s.Expect(s.n1, 4, `sed 's|^ip = .*|&\ninterface = "eth7"|'`+line, "eth7")
	s.Expect(s.n1, 4, `sed 's|^ip = .*|&\n[[address]]\nip = "192.0.2.3/24"|'`+line, "192.0.2.3")
	s.Expect(s.n1, 4, "sed s/192.0.2.100/192.0.2.101/"+line, "keepalived has the address 192.0.2.100, which the file lacks")
	s.Expect(s.n1, 4, migrateLine+" --check http://192.0.2.100/missing", "before the move, .* 404")
	s.Expect(s.n1, 4, backLine, "nothing to undo")
	s.Expect(s.n2, 4, "echo 'virtual_server 192.0.2.100 80 { }' >>"+confPath+"; "+migrateLine, "keepalived balances load.*cssc-ipvs")
	s.Nodes()[2].PowerCut(t)
	s.Expect(s.n1, 3, migrateLine, "n3")
	s.awaitKeepalived(true)
}

// TestTrialMoveKeepsAnAddressOfAnotherFile gives keepalived an instance that only the other node's file shows, and then hides that.
func TestTrialMoveKeepsAnAddressOfAnotherFile(t *testing.T) {
	t.Parallel()
	s := newServingSite(t, 2, "all", "")
	s.n1.WriteFile(t, "/srv/more.conf", instance("more", 102, "priority 100"))
	harness.Shell(t, s.n1, "cat /srv/more.conf >>"+confPath+"; systemctl restart keepalived")
	harness.AwaitOutput(t, s.n1, "192.0.2.102", "ip", "address")
	s.Expect(s.n2, 4, migrateLine, "keepalived has the address 192.0.2.102, which the file lacks")
	s.n1.WriteFile(t, "/etc/default/keepalived", "DAEMON_ARGS=--vrrp --use-file /srv/real.conf\n")
	harness.Shell(t, s.n1, "cp "+confPath+" /srv/real.conf; sed -i '/^vrrp_instance more/,$d' "+confPath)
	s.Expect(s.n2, 1, migrateLine, "the move was undone: 192.0.2.102 has left n1 with keepalived")
	harness.AwaitOutput(t, s.n1, "192.0.2.102", "ip", "address")

	s.Expect(s.n2, 0, migrateLine+" --accept-losses")
	s.Expect(s.n2, 4, "rm "+confPath+"; "+backLine, "keepalived may not take the addresses back")
	s.Expect(s.n1, 4, "systemctl mask keepalived; "+backLine, "keepalived.service is missing or masked on n1")
	fixture.AwaitPage(t, s.Lab, s.servers()...)
}

// interruptAt runs the move on a node, and injects a fault when it prints a text. It reads no further, as a lost terminal does.
func (s *site) interruptAt(node *lab.Node, text string, fault func(pid string)) {
	s.T.Helper()
	command, _, output := s.startUntil(node, migrateLine, text, fault)
	_ = output.Close()
	s.T.Logf("the command has ended with: %v", command.Wait())
}

// startUntil starts a command, and injects a fault when it prints a text.
func (s *site) startUntil(node *lab.Node, line, text string, fault func(pid string)) (*exec.Cmd, *bufio.Scanner, io.Closer) {
	s.T.Helper()
	command := node.Command(s.T.Context(), 0, "sh", "-c", "echo $$; exec "+line+" 2>&1")
	output, err := command.StdoutPipe()
	if err == nil {
		err = command.Start()
	}
	if err != nil {
		s.T.Fatal(err)
	}
	lines := bufio.NewScanner(output)
	lines.Scan()
	pid := lines.Text()
	for !strings.HasPrefix(lines.Text(), text) {
		if !lines.Scan() {
			s.T.Fatalf("the command has ended without printing %q", text)
		}
		s.T.Log(lines.Text())
	}
	fault(pid)

	return command, lines, output
}

// TestTrialMoveSurvivesASecondFault
//
// Goal: two machines never answer for the address, service returns without an operator, and the next command ends the job.
// Method: the command runs on n2, which has the address. The fault comes while the backup stops, or when n2's keepalived does.
func TestTrialMoveSurvivesASecondFault(t *testing.T) {
	t.Parallel()
	signal := func(name string) func(*site, string) {
		return func(s *site, pid string) { harness.Shell(s.T, s.n2, "kill -"+name+" "+pid) }
	}
	cutHolder, cutBackup := func(s *site, _ string) { s.n2.PowerCut(s.T) }, func(s *site, _ string) { s.n1.PowerCut(s.T) }
	for name, c := range map[string]struct {
		size   int
		isLate bool
		fault  func(s *site, pid string)
	}{
		"early Ctrl-C": {2, false, signal("INT")}, "late hangup": {2, true, signal("HUP")},
		"early kill": {2, false, signal("KILL")}, "late kill": {2, true, signal("KILL")},
		"early loss of the holder": {2, false, cutHolder}, "late loss of the holder": {3, true, cutHolder},
		"early loss of the backup": {2, false, cutBackup}, "late loss of the backup": {2, true, cutBackup},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServingSite(t, c.size, "all", "")
			s.interruptAt(s.n2, map[bool]string{false: "stopping keepalived on n1", true: "taking over"}[c.isLate], func(pid string) {
				if c.isLate {
					harness.Shell(t, s.n2, "timeout 30 sh -c 'until grep -q address..$ /etc/cssc/cssc.toml; do sleep 0.01; done'")
				} else {
					harness.AwaitOutput(t, s.n1, "disabled", "sh", "-c", "systemctl is-enabled keepalived || :")
				}
				c.fault(s, pid)
			})
			fixture.AwaitPage(t, s.Lab, s.servers()...)
			for _, node := range s.servers() {
				if !node.Running() {
					node.Boot(t)
					node.Run(t, "cssc", "status", "--wait")
				}
			}
			if isMoved := s.hasAddresses(s.n1); isMoved != c.isLate {
				t.Fatalf("the configuration has addresses: %v, want %v", isMoved, c.isLate)
			}
			s.awaitKeepalived(!c.isLate)
			if c.isLate {
				fixture.AwaitPage(t, s.Lab, s.servers()...)
			} else {
				fixture.AwaitPage(t, s.Lab, s.n2) // a move is refused while keepalived preempts
			}

			if strings.HasSuffix(name, "kill") {
				harness.AwaitOutput(t, s.n1, "a migration is unfinished", "sh", "-c", "cssc status || :")
			}
			if output, code, _ := s.n1.Exec("sh", "-c", migrateLine); code != 0 {
				if c.isLate || !strings.Contains(output, "the move was undone: an earlier command did not finish") {
					t.Fatalf("the second command has ended with %d:\n%s", code, output)
				}
				s.Expect(s.n1, 0, migrateLine)
			}
			s.awaitKeepalived(false)
			fixture.AwaitPage(t, s.Lab, s.servers()...)
		})
	}
}
