package agent

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

func TestUnansweredUnitShowsOnAllNodesAndMovesNothing(t *testing.T) {
	isUnanswered := func(p levels.Problem) bool { return p.Kind == levels.ProblemUnitUnanswered }
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		n1 := c.nodes["n1"]
		both := []serviceunit.Unanswered{{Unit: "lead.service", Port: 80}, {Unit: "other.service", Port: 81}}
		for _, found := range [][]serviceunit.Unanswered{both[:1], both, both[:1], nil} {
			n1.set(func() { n1.unanswered = found })
			async.Wake(n1.changed)
			time.Sleep(5*testLease + resync.ProblemInterval)
			for id, w := range c.nodes {
				if err := w.agent.inLoop(c.t.Context(), func(l *loop) {
					status := l.describe().Status
					shown := lists.Filter(status.Diagnosis, isUnanswered)
					if len(shown) != len(found) || diagnose.IsHealthy(status) != (found == nil) || status.Master != "n1" {
						t.Errorf("with %v, %s has the master %s and shows %q", found, id, status.Master, status.Problems)
					}
				}); err != nil {
					t.Error(err)
				}
			}
		}
	})
}
