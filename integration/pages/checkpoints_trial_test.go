//go:build integration && trials

package pages_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// TestTrialCheckpoints types the page, and lets its counter lose its master in three ways. No number may occur twice.
func TestTrialCheckpoints(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, 4*time.Second)
	for _, node := range c.Members() {
		node.WriteFile(t, "/etc/systemd/system/counter.service.d/output.conf", "[Service]\nStandardOutput=append:/var/tmp/jobs\n")
		node.Run(t, "systemd-run", "--quiet", "--property=Type=notify", "cssc", "run-callback", "--promote=0",
			"--component=flags", "--", "sh", "-c", `echo "$CSSC_ROLE $CSSC_TERM flags $CSSC_FLAGS" >>/var/tmp/promotes`)
	}
	manual.Open(t, c.Lab, "docs/checkpoints.md").TypeRest()
	awaitJobs := func(master *lab.Node) {
		t.Helper()
		harness.AwaitSuccess(t, master, "test -s /var/tmp/jobs")
		before := strings.TrimSpace(master.Run(t, "sh", "-c", "wc -l </var/tmp/jobs"))
		harness.AwaitSuccess(t, master, "test $(wc -l </var/tmp/jobs) -gt $(("+before+" + 1))")
	}
	requireFlags := func(master *lab.Node, want string) {
		t.Helper()
		if got := master.Run(t, "tail", "-n1", "/var/tmp/promotes"); !strings.HasPrefix(got, "master") || !strings.Contains(got, want) {
			t.Errorf("the promote of %s has %q, want %q", master.Name, got, want)
		}
	}
	first := c.WaitStable()
	awaitJobs(first.Master)
	spare := c.Spares(first)[0]
	spare.Run(t, "systemd-run", "--quiet", "--property=StandardOutput=append:/var/tmp/events", "cssc", "events", "--follow")
	harness.AwaitSuccess(t, spare, "grep CheckpointChanged /var/tmp/events")

	first.Master.Run(t, "cssc", "switchover", "--yes")
	second := c.WaitStable()
	awaitJobs(second.Master)
	requireFlags(second.Master, "flags 0")

	c.Isolate(t, second.Master)
	third := c.WaitTakeover(second, c.Without(second.Master))
	awaitJobs(third.Master)
	requireFlags(third.Master, "flags 2")
	c.HealNetwork()
	third = c.WaitStable()
	late := fmt.Sprintf("echo 0 | cssc checkpoint set counter --term %d", second.Term)
	for _, node := range c.Members() {
		if output, status, _ := node.Exec("sh", "-c", late); status != 4 {
			t.Errorf("a write of the deposed term on %s: status %d, %s", node.Name, status, output)
		}
	}

	third.Master.PowerCut(t)
	fourth := c.WaitTakeover(third, c.Without(third.Master))
	awaitJobs(fourth.Master)
	requireFlags(fourth.Master, "flags 2")
	c.Boot(t, third.Master)

	var jobs []int
	for _, node := range c.Members() {
		for word := range strings.FieldsSeq(node.Run(t, "sh", "-c", "touch /var/tmp/jobs; cut -d' ' -f2 /var/tmp/jobs")) {
			if number, err := strconv.Atoi(word); err == nil {
				jobs = append(jobs, number)
			}
		}
	}
	if slices.Sort(jobs); len(jobs) < 8 || len(slices.Compact(slices.Clone(jobs))) != len(jobs) {
		t.Errorf("got the jobs %v, want at least 8 and each once", jobs)
	}
}
