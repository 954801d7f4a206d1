//go:build integration && trials

package configuration_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/terminal"
)

// TestTrialSetUpOnMachinesThatRanAlone starts every agent as a cluster of one. The founder keeps its service; the others stop
// theirs only when told to. Then the key is rotated, and a node is replaced.
func TestTrialSetUpOnMachinesThatRanAlone(t *testing.T) {
	t.Parallel()
	f := fixture.NewBareCluster(t, 4)
	n1, n2, n3, n4 := f.Members()[0], f.Members()[1], f.Members()[2], f.Members()[3]
	for _, node := range f.Members()[1:] { // the history allows one master
		harness.Shell(t, node, "systemctl disable lead.service")
	}
	for _, node := range []*lab.Node{n2, n4} {
		harness.NodeOf(t, node).InstallUnit("own.service", "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=cssc-master-1.target\n")
	}
	n1.WriteFile(t, harness.ConfigPath, "\xef\xbb\xbf[limits]\r\nhistory_runs = 77 # mine")
	n2.WriteFile(t, harness.ConfigPath, "[limits]\nhistory_runs = 55\n[local]\nlog_level = \"warn\"\n")
	harness.Shell(t, n1, "hostname old1")
	harness.Shell(t, n3, "hostname old3")
	for _, node := range f.Members() {
		harness.Shell(t, node, "systemctl enable --now cssc-agent; cssc status --wait")
	}
	service := n1.Run(t, "systemctl", "show", "-P", "MainPID", "lead.service")
	found := fixture.InitLine("web", f.Members()...) + " --port 7950 --witness n3"
	fixture.ExpectNoChange(f, n1, 4, found, `is called old1`, `set-hostname n1`)
	token := fixture.FoundCluster(f, n1, "hostname n1; "+found)
	join := "cssc join " + n1.Address + " --token " + token // the port comes from the token

	fixture.ExpectNoChange(f, n2, 4, join, `would stop own.service`, `--yes`)
	f.Expect(n2, 0, join+" --yes && ! systemctl is-active own.service && cat /etc/cssc/cssc.toml /etc/cssc/*.before-join",
		`history_runs = 77 # mine`, `log_level = "warn"`, `history_runs = 55`)
	f.Expect(n3, 0, "hostname n3; "+join, `n3 has joined`)
	harness.Shell(t, n4, "systemctl stop cssc-agent")
	fixture.ExpectNoChange(f, n4, 4, join, `stopped agent`)
	f.Expect(n4, 0, join+" --yes --json && ! systemctl is-active own.service", `\A\{\n`)
	f.Expect(n1, 0, "cssc status --check", `voters=4 voters_heard=4`)
	f.Expect(n1, 0, "systemctl show -P MainPID lead.service", `\A`+service+`\z`)

	f.Expect(n1, 0, "cssc keys rotate")
	f.Fault("n4 is replaced")
	n4.PowerCut(t)
	reinstall(f, n4)
	n4.Boot(t)
	waitSilent(f, n1, n4)
	fixture.ExpectNoChange(f, n4, 4, join, `does not accept the key`, `cssc token`)
	f.Expect(n4, 0, strings.TrimSpace(n1.Run(t, "cssc", "token"))+" --yes", `n4 has joined`)

	f.Expect(n2, 0, "cssc shutdown --noboot --yes")
	f.Expect(n2, 0, n1.Run(t, "cssc", "token"), `n2 has joined`)
	f.Expect(n2, 0, "systemctl disable --now cssc-agent; rm /etc/cssc/keyring /etc/cssc/cssc.toml; "+n1.Run(t, "cssc", "token"), `n2 has joined`)
	f.Expect(n2, 0, "cssc status", ` master=n1 `, `voters=4 voters_heard=4`)
}

// TestTrialSetUpRefusals gives init and join bad input on bare nodes, and then lets two nodes join at the same time, one at a prompt.
func TestTrialSetUpRefusals(t *testing.T) {
	t.Parallel()
	f := fixture.NewBareCluster(t, 4)
	n1, n2, n3, n4 := f.Members()[0], f.Members()[1], f.Members()[2], f.Members()[3]
	found := fixture.InitLine("web", n1, n2, n3)
	fixture.ExpectNoChange(f, n1, 4, "setpriv --reuid 65534 "+found, `only root`)
	fixture.ExpectNoChange(f, n1, 4, "cssc init web n1="+n4.Address+" n2="+n2.Address, `does not have the address`, `it has: `+n1.Address)
	fixture.ExpectNoChange(f, n1, 4, "cssc token", `not in a cluster`)
	token := fixture.FoundCluster(f, n1, found)
	join := "cssc join " + n1.Address + " --token " + token
	fixture.ExpectNoChange(f, n1, 4, "setpriv --reuid 65534 cssc token", `with sudo`)
	fixture.ExpectNoChange(f, n2, 4, "setpriv --reuid 65534 "+join, `only root`)
	fixture.ExpectNoChange(f, n4, 4, join, `lists only: n1 n2 n3`, `cssc node add n4=ADDRESS`)
	fixture.ExpectNoChange(f, n4, 4, "hostname n2; "+join, `lists n2 at `+n2.Address, `does not have the address`)
	fixture.ExpectNoChange(f, n2, 3, "cssc join "+n3.Address+" --token "+token, `connection refused`, `open port 7946`)
	f.Isolate(t, n2)
	fixture.ExpectNoChange(f, n2, 3, join, `does not answer`, `open port 7946`)
	f.Heal(t)
	f.DropUDP(t, n2, 0)
	fixture.ExpectNoChange(f, n2, 3, join, `no UDP message`, `the join is undone`)
	f.Expect(n2, 0, "find /var/lib/cssc /run/cssc -mindepth 1 | wc -l; systemctl is-active cssc-guard; true", `^0\ninactive$`)
	f.Heal(t)

	prompted := terminal.Start(t, n2.Command(t.Context(), 0, "cssc", "join", n1.Address))
	prompted.WaitOutput(`Token .*: $`)
	other := n3.Background(t, strings.Fields(join)...)
	prompted.Type(token + "\r")
	prompted.WaitOutput(`n2 has joined`)
	prompted.WaitExit(0)
	if output, code := other.Wait(t); code != 0 {
		t.Errorf("join on n3: status %d\n%s", code, output)
	}
	f.Expect(n1, 0, "cssc status --check", `voters=3 voters_heard=3`)
	fixture.ExpectNoChange(f, n4, 4, join, `a member already`)
	f.Expect(n2, 0, "echo pasted "+token+" | systemd-cat -t cssc-agent; journalctl --sync; mkdir /tmp/r; cd /tmp/r; cssc report >/dev/null; "+
		"tar xf *.tar*; ! grep -rl "+token[20:]+" .")
}

// TestTrialJoinRepairsASecondCluster founds two clusters during a partition. Each node of the second one then moves to the first,
// its master first, so that the remaining node still has a master when the first has moved.
func TestTrialJoinRepairsASecondCluster(t *testing.T) {
	t.Parallel()
	for name, hasSameKey := range map[string]bool{"own key": false, "same key": true} {
		t.Run(name, func(t *testing.T) {
			f := fixture.NewBareCluster(t, 3)
			n1, n2, n3 := f.Members()[0], f.Members()[1], f.Members()[2]
			harness.Shell(t, n2, "systemctl disable lead.service second.service") // the history allows one master
			harness.Shell(t, n3, "systemctl disable lead.service second.service")
			f.Isolate(t, n1)
			found := fixture.InitLine("web", n1, n2, n3)
			join := "cssc join " + n1.Address + " --token " + fixture.FoundCluster(f, n1, found)
			fixture.ExpectNoChange(f, n2, 4, found, `only the first listed node`)
			if hasSameKey {
				harness.Shell(t, n2, "umask 077; echo '"+n1.ReadFile(t, "/etc/cssc/keyring")+"' >/etc/cssc/keyring")
			}
			f.Expect(n3, 0, "cssc join "+n2.Address+" --token "+fixture.FoundCluster(f, n2, fixture.InitLine("web", n2, n1, n3)))
			f.Heal(t)
			for _, node := range []*lab.Node{n2, n3} { // a search by ARP that began during the cut may still fail
				harness.AwaitSuccess(t, node, "bash -c ': </dev/tcp/"+n1.Address+"/7946'")
			}
			fixture.ExpectNoChange(f, n2, 4, join, `n2 is the master of the cluster web`, `--force`)
			fixture.ExpectNoChange(f, n3, 4, "cssc join "+n1.Address, `--force`)
			if hasSameKey {
				join = "cssc join " + n1.Address
			}
			for _, node := range []*lab.Node{n2, n3} {
				f.Expect(node, 0, join+" --force && cssc status", ` master=n1 `)
				fixture.ExpectNoChange(f, node, 0, join+" --force", `nothing to change`)
			}
			f.Expect(n1, 0, "cssc status", `voters=3 voters_heard=3`)
		})
	}
}
