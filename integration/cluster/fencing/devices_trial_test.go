//go:build integration && trials

package fencing_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/levels"
)

// boardLab is a cluster with fence_ipmilan and a board for each node. Its long lease keeps n1 master on a busy machine.
type boardLab struct {
	*lab.Cluster

	t      *testing.T
	boards []*lab.Board
}

func newBoardLab(t *testing.T, size int, mastership string) *boardLab {
	t.Helper()
	cluster, boards := lab.NewFencedCluster(t, lab.ClusterConfig{
		Size: size, Mastership: "profile = \"wide\"\n" + mastership, More: "[endpoints]\nlisten = \"127.0.0.1:7947\"\n",
	})
	b := &boardLab{Cluster: cluster, t: t, boards: boards}
	b.Boot(t)
	b.awaitHealthy()

	return b
}

// expect runs a shell command, and checks its exit status and that its output has the texts.
func (b *boardLab) expect(node *lab.Node, status int, command string, texts ...string) string {
	b.t.Helper()
	output, err := boardCommand(node, status, command, texts...)
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Logf("%s# %s\n%s", node.Name, command, output[:min(len(output), 2000)])

	return output
}

// await repeats a command until expect would accept it.
func (b *boardLab) await(node *lab.Node, status int, command string, texts ...string) {
	b.t.Helper()
	lab.Eventually(b.t, 3*time.Minute, command, func() error {
		_, err := boardCommand(node, status, command, texts...)

		return err
	})
}

func boardCommand(node *lab.Node, status int, command string, texts ...string) (string, error) {
	output, code, err := node.Exec("sh", "-c", command)
	isMissing := slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(output, text) })
	if err != nil || code != status || isMissing || strings.Contains(output, lab.BoardPassword) {
		return output, errors.Join(err, fmt.Errorf("%s# %s: exit status %d:\n%s\nwant %d, %q and no password", node.Name, command, code, output, status, texts))
	}

	return output, nil
}

// awaitHealthy waits until every node has asked its devices, and none has a problem.
func (b *boardLab) awaitHealthy() {
	b.t.Helper()
	for _, node := range b.Members() {
		b.await(node, 0, "cssc status --check && ! cssc fence list | grep unknown")
	}
}

func (b *boardLab) requirePowerEvents(want ...int) {
	b.t.Helper()
	for i, board := range b.boards {
		if got := board.Events(); len(got) != want[i] {
			b.t.Fatalf("the board of n%d has switched %v, want %d events", i+1, got, want[i])
		}
	}
}

// TestTrialFenceDevicesAreMonitored gives real agents bad options, a wrong password, a dead board and a board of a machine that is
// off. Each must be reported without a change of any power, and the password must appear nowhere.
func TestTrialFenceDevicesAreMonitored(t *testing.T) {
	t.Parallel()
	b := newBoardLab(t, 2, "two_node = \"fence\"\n")
	n1, n2 := b.Member(t, "n1"), b.Member(t, "n2")
	const metrics = `python3 -c 'import urllib.request as u; print(u.urlopen("http://127.0.0.1:7947/metrics").read().decode())' | grep ^cssc_fence`
	b.expect(n1, 0, "cssc fence check", "n1/1\tfence_ipmilan\t1\tn2\ton", "n2/1\tfence_ipmilan\t1\tn1\ton")
	b.expect(n2, 0, metrics, `cssc_fence_device_usable{agent="fence_ipmilan",device="n1/1",target="n1"} 1`)
	b.expect(n1, 0, "! cssc verify | grep -v ^ok:")

	b.expect(n1, 1, "sed 's/lanplus/lanplsu/; s/cipher = 3/privlvl = \"root\"/' /etc/cssc/cssc.toml >/tmp/bad.toml; cssc verify /tmp/bad.toml",
		`has no option lanplsu; did you mean "lanplus"?`, "privlvl: want one of callback, user, operator, administrator")
	b.expect(n1, 1, `sed 's/ip = "[0-9.]*", //' /etc/cssc/cssc.toml >/tmp/bad.toml; cssc verify /tmp/bad.toml`, "requires the option ip")
	b.expect(n1, 0, "sed s/fence_ipmilan/fence_redfish/ /etc/cssc/cssc.toml >/tmp/bad.toml; ! cssc apply --yes /tmp/bad.toml", "fence_redfish is not installed")

	n2.SetBoardPassword(t, "wrong")
	b.expect(n1, 1, "cssc fence check", "n1/1\tfence_ipmilan\t1\tn2\tfailed", "exit status 1: Failed: ")
	b.await(n1, 6, "cssc status --check", "n2 cannot use fence device n1/1")
	b.expect(n2, 6, "cssc status --check", "fence device n1/1 (fence_ipmilan) has failed")
	b.expect(n2, 0, "cssc explain || true", "n1/1")
	b.expect(n2, 0, metrics, `target="n1"} 0`)
	n2.SetBoardPassword(t, lab.BoardPassword)
	b.awaitHealthy() // by itself

	// A change is checked at once. With verbose, the agent logs what it can.
	b.boards[1].Hang(t)
	b.await(n1, 0, `sed 's/^options = { /timeout = "8s"\n&verbose = true, /' /etc/cssc/cssc.toml >/tmp/new.toml; cssc apply --yes /tmp/new.toml`)
	b.await(n1, 0, "cssc fence list", "no result within 8s")
	b.await(n1, 0, "! pgrep ipmitool && ! systemctl list-units --all 'cssc-fence-*' | grep service")
	b.boards[1].Recover(t)
	b.await(n1, 0, "cssc fence check")

	// An agent quotes an option that it does not know.
	b.expect(n1, 1, "sed -i s/password/pasword/ "+lab.BoardSecrets+"; cssc verify", `did you mean "password"?`)
	b.expect(n1, 1, "cssc fence check")
	b.expect(n1, 0, "journalctl -u 'cssc-fence-*' | grep pasword", "pasword=[left out]")
	n1.SetBoardPassword(t, lab.BoardPassword)

	b.boards[1].WireTo(b.AddUnlistedNode(t, "off").Machine())
	b.expect(n1, 1, "cssc fence check", "miswired", "it reported the power as off while n2 was running")
	b.requirePowerEvents(0, 0)

	for _, node := range b.Members() {
		b.expect(node, 0, "cssc report /tmp/r.tar.gz && tar -tzf /tmp/r.tar.gz | grep fence", "fence-agents.txt", "fence-devices.txt")
		b.expect(node, 0, "{ tar -xzOf /tmp/r.tar.gz; journalctl -o export; cssc config show; cssc status --json; cssc fence history --json; "+
			"find /run/cssc /var/lib/cssc /run/systemd/transient -type f -exec cat {} +; } >/tmp/all 2>&1; test -s /tmp/all")
		if strings.Contains(node.ReadFile(t, "/tmp/all"), lab.BoardPassword) {
			t.Errorf("%s: the password is in the report, the journal, a reply or a state file", node.Name)
		}
	}
}

// TestTrialFenceTestProvesTheWiring tests a correct board, one that switches a third node, and one that switches the tester.
func TestTrialFenceTestProvesTheWiring(t *testing.T) {
	t.Parallel()
	b := newBoardLab(t, 3, "require_stopped = true\n")
	n1, n2, n3 := b.Member(t, "n1"), b.Member(t, "n2"), b.Member(t, "n3")
	b.expect(n2, 4, "cssc fence test n3", "must be locked")
	b.expect(n3, 4, "cssc lock n3 && cssc fence test n3", "its own power")
	b.requirePowerEvents(0, 0, 0)

	b.await(n2, 0, "cssc nodes", "locked")
	first := n3.Exited()
	b.expect(n2, 0, "cssc fence test n3", "n3/1 (fence_ipmilan) off: confirmed", "the wiring is correct")
	<-first
	b.requirePowerEvents(0, 0, 2)
	b.expect(n1, 0, "cssc history --all", "n2\t-\tfence test n3\tconfirmed")

	b.boards[2].WireTo(n2.Machine())
	b.await(n1, 1, "cssc fence test n3", "n3 still ran after a confirmed power-off, and n2 stopped answering")
	b.requirePowerEvents(0, 0, 4)
	b.await(n2, 0, "cssc history", "fence test n3\tconfirmed") // it is on again, with its history
	for _, node := range []*lab.Node{n1, n2} {
		b.await(node, 6, "cssc status --check", "fence device n3/1 (fence_ipmilan) is not used")
	}

	b.await(n2, 0, "cssc status --json | grep -q '\"voters_heard\": 3'")
	exited := n2.Exited()
	_, _, _ = n2.Exec("cssc", "fence", "test", "n3") // ends with the node
	<-exited
	n2.Boot(t)
	b.await(n2, 0, "cssc fence list", "n3/1\tfence_ipmilan\t1\tn2\tmiswired", "n2 lost its own power when it tested the device")

	b.boards[2].WireTo(n3.Machine())
	b.await(n1, 0, "cssc fence list", "n1\tmiswired\t")
	b.await(n2, 0, "cssc fence test n3")
	b.await(n1, 0, "cssc fence check")
	n3.Machine().Kill()
	var attempt levels.FenceAttempt
	if err := json.Unmarshal([]byte(b.expect(n1, 0, "cssc fence on n3 --json")), &attempt); err != nil || attempt.Outcome != levels.FenceConfirmed || !n3.Running() {
		t.Fatalf("cssc fence on: %+v, %v; n3 runs: %t", attempt, err, n3.Running())
	}
	b.await(n1, 0, "cssc unlock n3")
	b.awaitHealthy()
	b.expect(n1, 0, "cssc fence history", "test n3 by n2, failed", "on n3 by n1, confirmed")
}
