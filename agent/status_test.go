package agent

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/levels"
)

// TestStatusChangesNothing describes nodes that have much to report: a former master cannot stop its unit, and the cluster is paused.
func TestStatusChangesNothing(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		n1 := c.nodes["n1"]
		n1.set(func() { n1.busy["lead.service"] = true })
		c.network.isolate("n1")
		c.waitRole("n2", levels.RoleMaster)
		c.network.heal()
		time.Sleep(5 * testLease)
		if _, err := c.nodes["n2"].agent.Pause(c.t.Context(), levels.PauseRequest{Length: time.Hour, By: "test"}); err != nil {
			t.Fatal(err)
		}
		for id, w := range c.nodes {
			if err := w.agent.inLoop(c.t.Context(), func(l *loop) {
				state := func() []any {
					return []any{l.Problems.List(id), l.Role.Machine, l.Role.Reason(), l.Election.Machine.View(), len(l.Queue), l.Roster.Left(), l.outage}
				}
				before, first := state(), l.describe()
				if !alarm(first.Status) || slices.ContainsFunc(l.Problems.List(id), func(p levels.Problem) bool { return p.Kind == levels.ProblemLeftoverUnits }) {
					t.Errorf("%s shows %q, and keeps %v", id, first.Problems, l.Problems.List(id))
				}
				if second := l.describe(); !reflect.DeepEqual(state(), before) || !reflect.DeepEqual(first, second) {
					t.Errorf("%s had %+v, and has %+v", id, before, state())
				}
			}); err != nil {
				t.Error(err)
			}
		}
		n1.set(func() { delete(n1.busy, "lead.service") })
	})
}

// TestRefusedMoveEndsWithTheFault builds the status of the batch in which the fault has gone, before the features have followed.
func TestRefusedMoveEndsWithTheFault(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		if err := c.nodes["n1"].agent.inLoop(c.t.Context(), func(l *loop) {
			l.Problems.Set(problems.Switchover, levels.ProblemNoSuccessor, "no other node takes over")
			if shown := l.describe().Problems; len(shown) > 0 {
				t.Errorf("a master without a fault shows %q", shown)
			}
		}); err != nil {
			t.Error(err)
		}
	})
}
