//go:build integration && trials

package migration_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const sawLine = `tcp://192.0.2.100:80 from n\d: \d+ requests, \d+ failed, longest gap \d\.\d\ds; another node has reached it on both masters`

// dropOnBridge adds a rule for the frames between the nodes. The lab's client is on the bridge itself, so its frames still pass.
func (s *site) dropOnBridge(match string) {
	s.T.Helper()
	if output, err := s.Command(s.T.Context(), "nft", "add rule bridge lab forward "+match+" drop").CombinedOutput(); err != nil {
		s.T.Fatalf("%v: %s", err, output)
	}
}

// appendToFile adds TOML to the file of the move on both servers.
func (s *site) appendToFile(text string) {
	s.T.Helper()
	for _, node := range s.servers() {
		node.WriteFile(s.T, "/srv/cluster.toml", node.ReadFile(s.T, "/srv/cluster.toml")+text)
	}
}

// TestTrialMoveOfARoutedAddressNeedsAWitness
//
// Goal: where ARP for the address does not pass between the nodes, the dry run names a witness, and with that the cluster fails over.
// Method: the bridge drops those frames. The commands are those of the hints.
func TestTrialMoveOfARoutedAddressNeedsAWitness(t *testing.T) {
	t.Parallel()
	s := newServingSite(t, 2, "all", "")
	s.Expect(s.n1, 0, migrateLine+" --dry-run", "the ARP probe of n1 finds the address on n2")
	s.dropOnBridge("arp daddr ip " + harness.SharedAddress)
	s.Expect(s.n1, 4, "cssc migrate keepalived --dry-run", "n1 does not find the address on n2", "systemctl enable --now cssc-witness",
		"cssc witness add w=ADDRESS")
	s.Expect(s.n2, 0, migrateLine+" --dry-run --accept-losses", "warning: the move does not prove a failover: n1 does not find")

	witness := s.Node(t, lab.NodeConfig{})
	witness.Install(t)
	witness.Boot(t)
	harness.Shell(t, witness, "systemctl enable --now cssc-witness")
	_, token, _ := strings.Cut(s.n1.Run(t, "sh", "-c", "cssc witness add w="+witness.Address+" 2>&1"), "cssc-witness add --token ")
	witness.Run(t, "cssc-witness", "add", "--token", strings.Fields(token)[0])
	harness.AwaitOutput(t, s.n1, "voters=3 voters_heard=3", "cssc", "status")
	s.Expect(s.n1, 0, "cssc migrate keepalived", "the cluster would survive the loss of its master")
	fixture.AwaitPage(t, s.Lab, s.servers()...).PowerCut(t)
	fixture.AwaitPage(t, s.Lab, s.servers()...)
}

// TestTrialMoveIsUndoneWithoutFailover gives the standby a check that fails without keepalived, so slowly that the status calls it fit at first.
// A check that has failed under keepalived too makes the cluster no worse.
func TestTrialMoveIsUndoneWithoutFailover(t *testing.T) {
	t.Parallel()
	s := newServingSite(t, 2, "all", "")
	s.appendToFile("[[check]]\nname = \"data\"\ncommand = \"test -e /srv/data || systemctl -q is-active keepalived\"\ninterval = \"3s\"\nfall = 3\n")
	s.n2.WriteFile(t, "/srv/data", "")
	const line = migrateLine + " --check 'http://192.0.2.100/?auth=hunter2'"
	s.Expect(s.n1, 1, line, "the move was undone: the cluster would not survive the loss of its master: n1 is unhealthy; on n1, .*data")
	s.awaitKeepalived(true)
	fixture.AwaitPage(t, s.Lab, s.n2)

	harness.Shell(t, s.n1, "sed -i 's/ || systemctl -q is-active keepalived//' /srv/cluster.toml")
	s.Expect(s.n1, 4, line+" --drill", "a drill needs a second eligible node whose checks pass")
	s.Expect(s.n1, 0, line, "a check has failed on n1 before the move")
	s.Expect(s.n2, 0, "grep -c tcp://192.0.2.100:80 /var/lib/cssc/migration.json && ! grep -r hunter2 /var/lib/cssc")
	s.n2.PowerCut(t)
	fixture.AwaitPage(t, s.Lab, s.n1)
}

// TestTrialDrill
//
// Goal: a drill passes only if the standby serves over the network, and it always returns the role.
// Method: the pair prefers n1 and returns to it after a second, as one from keepalived does. keepalived runs under the snap's unit on n1.
func TestTrialDrill(t *testing.T) {
	t.Parallel()
	s := newServingSite(t, 2, "all", "")
	s.appendToFile("failback = \"1s\"\n")
	harness.Shell(t, s.n1, "systemctl disable --now keepalived; "+
		"cp /lib/systemd/system/keepalived.service /etc/systemd/system/snap.keepalived.daemon.service; "+
		"systemctl daemon-reload; systemctl enable --now snap.keepalived.daemon")
	const snapState = "echo $(systemctl is-enabled snap.keepalived.daemon; systemctl is-active snap.keepalived.daemon)"

	harness.Shell(t, s.n2, "echo up >/var/www/html/health")
	s.Expect(s.n2, 1, migrateLine+" --drill --timeout 8s --check http://192.0.2.100/health",
		"the move was undone: the drill has failed: n1 has not served: http://192.0.2.100/health does not answer: the status is 404; n2 serves")
	s.Expect(s.n1, 0, snapState, "^enabled active$")
	fixture.AwaitPage(t, s.Lab, s.n2)

	s.Expect(s.n2, 0, migrateLine+" --drill", sawLine, "cssc has taken over")
	s.Expect(s.n1, 0, snapState, "^disabled inactive$")
	fixture.AwaitPage(t, s.Lab, s.n2)
	s.Expect(s.n1, 0, "cssc switchover")
	harness.AwaitOutput(t, s.n1, "master=n1 master_ready=yes vice=n2", "cssc", "status")

	var result struct {
		Result      string
		MasterAfter string `json:"master_after"`
		Targets     []struct{ Requests, Failures int }
	}
	output := s.n1.Run(t, "cssc", "drill", "--json")
	if err := json.Unmarshal([]byte(output), &result); err != nil || result.Result != "passed" || result.MasterAfter != "n1" ||
		len(result.Targets) != 1 || result.Targets[0].Requests <= result.Targets[0].Failures {
		t.Errorf("got %v and\n%s\nwant a drill that has passed, with one target", err, output)
	}

	s.requireInterrupted(s.n1, "cssc drill", "switching over", ending{130, "interrupted; n1 is the master again"}, func(pid string) {
		harness.Shell(t, s.n1, "kill -INT "+pid)
	})
	fixture.AwaitPage(t, s.Lab, s.n1)

	harness.Shell(t, s.n1, `touch /etc/key; cssc config show >/srv/hook.toml
printf '[[hook]]\nname = "provider"\nmaster = "sleep 4; test -e /etc/key"\n' >>/srv/hook.toml; cssc apply /srv/hook.toml --yes`)
	harness.AwaitSuccess(t, s.n1, "journalctl -u cssc-hooks | grep 'provider: master' && ! pgrep -x sleep")
	s.Expect(s.n1, 1, "timeout -s KILL 45 cssc drill", "n2 has not served: .*hook provider failed for master.*n1 serves again")
	harness.Shell(t, s.n1, "cssc config rollback --yes")

	harness.Shell(t, s.n2, "ip link add spur type veth")
	harness.Shell(t, s.n1, `ip link add spur up type veth peer name far; ip link set far up; cssc config show >/srv/route.toml
printf '[routing]\nroutes = ["198.51.100.0/24 dev spur"]\n' >>/srv/route.toml; cssc apply /srv/route.toml --yes`)
	s.Expect(s.n1, 1, "cssc drill --timeout 8s", "n2 has not served: .*cannot add the route.*n1 serves again")
	harness.Shell(t, s.n1, "cssc config rollback --yes")

	harness.Shell(t, s.n2, "cssc lock n2")
	s.Expect(s.n1, 4, "cssc drill --to n2", "no switchover to n2 is possible: it is locked", "cssc explain n2")
	harness.Shell(t, s.n2, "cssc unlock n2")
	harness.AwaitOutput(t, s.n1, "master=n1 master_ready=yes vice=n2", "cssc", "status")

	mac := strings.TrimSpace(s.n2.Run(t, "cat", "/sys/class/net/host0/address"))
	s.dropOnBridge("ether daddr " + mac + " ip daddr " + harness.SharedAddress) // a client on n2 does not notice that
	s.Expect(s.n2, 1, "cssc drill --timeout 8s", "n2 has the address, but n1 cannot connect to 192.0.2.100:80; n1 serves again")
	fixture.AwaitPage(t, s.Lab, s.n1)
}

// ending is the exit status of a command, and a text in its output. A code of -1 stands for the loss of its node.
type ending struct {
	code int
	text string
}

// requireInterrupted runs a command, injects a fault when it prints a text, and judges its end.
func (s *site) requireInterrupted(node *lab.Node, line, text string, want ending, fault func(pid string)) {
	s.T.Helper()
	command, lines, _ := s.startUntil(node, line, text, fault)
	var rest strings.Builder
	for lines.Scan() {
		rest.WriteString(lines.Text() + "\n")
	}
	err := command.Wait()
	if s.T.Log(rest.String()); want.code >= 0 && (command.ProcessState.ExitCode() != want.code || !strings.Contains(rest.String(), want.text)) {
		s.T.Errorf("%s has ended with %v, want the status %d and %q", line, err, want.code, want.text)
	}
}

// TestTrialNodeIsLostDuringTheProof
//
// Goal: the other node of a pair serves without an operator, the command says what has happened, and the next one ends the move.
// Method: n2 has the address, and a node loses its power in the proof or in the drill.
func TestTrialNodeIsLostDuringTheProof(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ runsOn, lost, at string }{
		"master at the handover": {"n1", "n2", "taking over"},
		"standby in the proof":   {"n2", "n1", "taking over"},
		"standby in the drill":   {"n2", "n1", "switching over"},
		"master in the drill":    {"n1", "n2", "switching over"},
		"own node in the drill":  {"n1", "n1", "switching back"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newServingSite(t, 2, "all", "")
			nodes := map[string]*lab.Node{"n1": s.n1, "n2": s.n2}
			lost, code := nodes[c.lost], map[bool]int{true: -1, false: 6}[c.lost == c.runsOn]
			s.requireInterrupted(nodes[c.runsOn], migrateLine+" --drill", c.at, ending{code, c.lost + " was lost before the move was proven"}, func(string) {
				if c.at == "taking over" {
					harness.Shell(t, s.n2, "timeout 30 sh -c 'while systemctl -q is-active keepalived; do sleep 0.01; done'")
				}
				lost.PowerCut(t)
			})
			fixture.AwaitPage(t, s.Lab, s.servers()...)
			lost.Boot(t)
			lost.Run(t, "cssc", "status", "--wait")
			s.Expect(s.n1, 0, migrateLine+" --drill", sawLine, "cssc has taken over")
			s.awaitKeepalived(false)
			fixture.AwaitPage(t, s.Lab, s.servers()...)
		})
	}
}

// TestTrialDrillIsKilled
//
// Goal: after SIGKILL, the status says where the role is, the log says why, and the switchover that cssc(1) names brings it back.
// Method: the command is killed while it waits for a standby whose nginx has no check, and does not listen on the address.
func TestTrialDrillIsKilled(t *testing.T) {
	t.Parallel()
	s := newServingSite(t, 2, "all", "")
	s.Expect(s.n2, 0, migrateLine, "cssc has taken over")
	harness.Shell(t, s.n1, "sed -i 's/listen 80 /listen 127.0.0.1:80 /; /listen \\[/d' /etc/nginx/sites-enabled/default; systemctl restart nginx")
	harness.AwaitOutput(t, s.n2, "master=n2 master_ready=yes vice=n1", "cssc", "status", "--wait")
	s.requireInterrupted(s.n2, "cssc drill", "switching over", ending{code: -1}, func(pid string) {
		harness.AwaitOutput(t, s.n1, harness.SharedAddress, "ip", "address")
		harness.Shell(t, s.n2, "kill -KILL "+pid)
	})
	for _, node := range s.servers() {
		harness.AwaitOutput(t, node, "master=n1 master_ready=yes vice=n2", "cssc", "status", "--wait")
	}
	harness.AwaitOutput(t, s.n2, "drill", "cssc", "log")
	s.Expect(s.n2, 0, "cssc switchover")
	fixture.AwaitPage(t, s.Lab, s.n2)
	s.awaitHealth()
}
