//go:build integration

package operations_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// alertTables has an alert that records its events, one that forks, floods and hangs, and one that fails until /lab/repaired exists.
const alertTables = `
[[alert]]
name = "record"
command = 'echo "$CSSC_REPORTER $CSSC_EVENT $CSSC_NODE ${CSSC_PROBLEM:-previous=$CSSC_PREVIOUS_MASTER planned=$CSSC_PLANNED}" >>/lab/alerts'
delay = "3s"

[[alert]]
name = "hang"
command = "for i in 1 2 3; do sleep 600 & done; seq 5000; touch /tmp/hangs; wait"
timeout = "10m"

[[alert]]
name = "broken"
command = "test -e /lab/repaired"
events = ["node-lost"]
delay = "1s"
`

// alertRecords compares the records of the alert "record" with the expected ones.
type alertRecords struct {
	*harness.Cluster

	want []string
}

// expect waits for one more record. Of the problems it compares only the one that the test causes itself.
func (a *alertRecords) expect(reporter *lab.Node, event string, node *lab.Node, facts string) {
	a.T.Helper()
	a.want = append(a.want, strings.Join([]string{reporter.Name, event, node.Name, facts}, " "))
	var got []string
	lab.Eventually(a.T, harness.SettleLimit, "the alert "+a.want[len(a.want)-1], func() error {
		got = slices.DeleteFunc(strings.Split(a.ReadShared("/lab/alerts"), "\n"), func(line string) bool {
			return line == "" || strings.Contains(line, " problem-") && !strings.HasSuffix(line, " reload-needed")
		})
		if len(got) < len(a.want) {
			return fmt.Errorf("got only %q", got)
		}

		return nil
	})
	if !slices.Equal(got[:len(a.want)], a.want) {
		a.T.Fatalf("got the alerts %q, want %q", got, a.want)
	}
}

// waitProblem waits until the status of the node has the text, or no longer has it.
func (a *alertRecords) waitProblem(node *lab.Node, text string, isWanted bool) {
	a.T.Helper()
	lab.Eventually(a.T, harness.SettleLimit, fmt.Sprintf("%q on %s to be %t", text, node.Name, isWanted), func() error {
		if output, _, err := node.Exec("cssc", "status"); err != nil || strings.Contains(output, text) != isWanted {
			return fmt.Errorf("the status is (%w):\n%s", err, output)
		}

		return nil
	})
}

// TestAlertsReportEachEventOnce plays a switchover, a problem, a power cut of the master and a restart of the next one. Another
// alert hangs on the successor during the failover, and a third one fails.
func TestAlertsReportEachEventOnce(t *testing.T) {
	t.Parallel()
	f := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: alertTables}, 2*time.Second)
	a := &alertRecords{Cluster: f}
	if err := os.WriteFile(f.HostPath("/lab/alerts"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(f.HostPath("/lab/alerts"), 0o666); err != nil {
		t.Fatal(err)
	}
	f.Boot(t)
	first := f.WaitStable()
	a.expect(first.Master, "master-changed", first.Master, "previous= planned=no")

	first.Master.Run(t, "cssc", "switchover", "--yes", "--to", first.Vice.Name)
	a.expect(first.Vice, "master-changed", first.Vice, "previous="+first.Master.Name+" planned=yes")
	before := f.WaitStable()

	standby := before.Vice
	restore := standby.EditConfig(t, func(text string) string { return text + "# edited\n" })
	standby.Run(t, "systemctl", "daemon-reload") // makes the agent read the files
	a.expect(standby, "problem-began", standby, "reload-needed")
	restore()
	standby.Run(t, "cssc", "reload")
	a.expect(standby, "problem-ended", standby, "reload-needed")
	standby.Run(t, "test", "-e", "/tmp/hangs")

	f.Fault("power cut of the master while alerts hang")
	before.Master.PowerCut(t)
	next := f.WaitViceTakeover(before, f.Without(before.Master)).Master
	a.expect(next, "master-changed", next, "previous="+before.Master.Name+" planned=no")
	a.expect(next, "node-lost", before.Master, "previous= planned=no")
	if state := standby.Run(t, "systemctl", "show", "-P", "ActiveState", "cssc-alert-hang.service"); strings.TrimSpace(state) != "active" {
		t.Errorf("the hanging alert is %s after the failover, want it still active", state)
	}

	a.waitProblem(next, "alert broken failed: exit status 1", true)
	if output, code, _ := next.Exec("cssc", "alert", "test", "broken"); code != 1 || !strings.Contains(output, "exit status 1") {
		t.Errorf("the test of a failing alert exits with %d and prints %q", code, output)
	}
	next.Run(t, "touch", "/lab/repaired")
	next.Run(t, "cssc", "alert", "test", "broken")
	next.Run(t, "cssc", "reload")
	a.waitProblem(next, "alert broken failed", false)

	next.Run(t, "systemctl", "restart", "cssc-agent.service")
	f.Boot(t, before.Master)
	f.HealNetwork()
	a.expect(next, "node-returned", before.Master, "previous= planned=no")
	t.Logf("alerts:\n%s", f.ReadShared("/lab/alerts"))
}
