//go:build integration && trials

package roles_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialRestartedPrimaryIsReconnected kills a primary of level 1, after restarts that must notify nobody.
func TestTrialRestartedPrimaryIsReconnected(t *testing.T) {
	f := followCluster{harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3}, harness.CalmLease)}
	for _, node := range f.Members() {
		node.WriteScript(t, "/usr/bin/follow", followScript)
		f.installClient(node, "follow", "--reconnect 2,1,0 --node-change -- /usr/bin/follow")
		f.installClient(node, "names", "--catch-up --init 1 --promote 1 -- /usr/bin/follow\nRestart=on-failure")
	}
	f.Boot(t)
	roles := f.WaitStable()
	master := roles.Master
	f.awaitConnected(master, f.Members()...)

	skip := len(f.lines())
	repairBus(t, master)
	f.await(skip, reconnectLine("end", master, master, 2, initialFlags)) // its registrations are new
	master.Run(t, "systemctl", "restart", harness.AgentUnit)
	roles.Vice.Signal(t, "names.service", "KILL")
	f.await(skip, fmt.Sprintf("%s end init:1 master=%s flags=%d", roles.Vice.Name, master.Name, catchUpFlags))
	f.WaitCheck(0, "")

	endPromote := f.hold(master, "promote-1")
	master.Signal(t, "names.service", "KILL")
	f.await(skip, promoteLine("begin", master, 1, catchUpFlags))
	endPromote()
	var want []string
	for _, node := range f.Members() {
		for _, level := range []int{1, 2} {
			want = append(want, reconnectLine("begin", node, master, level, 0), reconnectLine("end", node, master, level, 0))
		}
	}
	lines := f.await(skip, want...)
	for calls := range slices.Chunk(want, 4) {
		requireOrder(f.Cluster, lines, calls[1:2], calls[2:3])
		requireOrder(f.Cluster, lines, []string{promoteLine("end", master, 1, catchUpFlags)}, calls[:1])
	}
	lines = slices.DeleteFunc(lines, func(line string) bool {
		return !strings.Contains(line, " reconnect:") || !strings.HasSuffix(line, "flags=0")
	})
	if len(lines) != len(want) {
		t.Errorf("got other calls than %q:\n%s", want, strings.Join(lines, "\n"))
	}
	f.RequireSameMaster(roles)
}

// The values of CSSC_FLAGS for the first call of a registration, and for a catch-up.
const (
	initialFlags = 4
	catchUpFlags = 8
)
