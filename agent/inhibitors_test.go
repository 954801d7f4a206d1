package agent

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestSoftRebootNeedsANewSystemd
//
// Goal: a soft reboot is refused before anything stops if the systemd of a node has none. Method: n2 is older.
func TestSoftRebootNeedsANewSystemd(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.nodes["n2"].set(func() { c.nodes["n2"].noSoftReboot = true })
		for _, try := range []struct {
			node levels.NodeID
			kind levels.OperationKind
			want string // "" means that it is possible
		}{
			{"n1", levels.OperationShutdown, ""},
			{"n2", levels.OperationShutdown, "runs on this node"},
			{"n1", levels.OperationClusterShutdown, "runs on n2"},
			{"n1", levels.OperationRollingReboot, "runs on n2"},
			{"n2", levels.OperationRollingReboot, "runs on this node"},
		} {
			request := machine.OperationRequested{Kind: try.kind, Mode: levels.ModeSoftReboot, DryRun: true}
			_, plan, err := c.nodes[try.node].agent.Operation(c.t.Context(), request)
			if try.want == "" && (err != nil || !strings.Contains(strings.Join(plan, "\n"), "(soft-reboot)")) {
				t.Errorf("%v on %s: got %q, %v, want the plan of a soft reboot", try.kind, try.node, plan, err)
			}
			if try.want != "" && (!errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), try.want)) {
				t.Errorf("%v on %s: got %v, want it refused because systemd before 254 %s", try.kind, try.node, err, try.want)
			}
		}
	})
}

// TestInhibitorRefusesShutdown lets a package manager work on one node. No operation that would end its system begins,
// unless it is forced.
func TestInhibitorRefusesShutdown(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		const holder = "apt-get (process 7): installs packages"
		c.nodes["n2"].set(func() { c.nodes["n2"].inhibitors = []string{holder} })
		for _, try := range []struct {
			node    levels.NodeID
			request machine.OperationRequested
			want    string
		}{
			{"n2", machine.OperationRequested{Kind: levels.OperationShutdown, DryRun: true}, holder + "; wait until that has ended, or use --force"},
			{"n2", machine.OperationRequested{Kind: levels.OperationShutdown}, holder},
			{"n1", machine.OperationRequested{Kind: levels.OperationClusterShutdown}, holder + " on n2"},
			{"n1", machine.OperationRequested{Kind: levels.OperationRollingReboot, Force: true}, holder + " on n2; wait until that has ended"},
		} {
			_, _, err := c.nodes[try.node].agent.Operation(c.t.Context(), try.request)
			if !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), "a shutdown is forbidden now by "+try.want) {
				t.Errorf("%v on %s: got %v, want it refused because of %s", try.request.Kind, try.node, err, try.want)
			}
		}
		c.waitRole("n2", levels.RoleVice)
		for _, request := range []machine.OperationRequested{
			{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, DryRun: true}, {Kind: levels.OperationShutdown, Force: true},
		} {
			if _, _, err := c.nodes["n2"].agent.Operation(c.t.Context(), request); err != nil {
				t.Errorf("%+v: %v", request, err)
			}
		}
	})
}

// A resync asks a slow logind for the inhibitor, and gets it after the node has released it for its reboot.
func TestInhibitorOfASlowResyncIsReleased(t *testing.T) {
	runTest(t, func(w *testEnv) {
		r := w.startAgent()
		w.waitUp()
		late := make(chan struct{})
		w.set(func() { w.lateInhibit = late })
		time.Sleep(resync.IdleInterval + time.Second)
		if _, _, err := r.agent.Operation(w.t.Context(), machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeReboot}); err != nil {
			w.t.Fatal(err)
		}
		w.waitStatus("the ending", func(*levels.Status) bool { return strings.Contains(w.serviceLog(), "end ") })
		close(late)
		synctest.Wait()
		if w.inhibited {
			w.t.Error("the agent holds the inhibitor after it has asked for the reboot")
		}
		r.end()
	})
}
