package agent

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

func TestServiceThatWorksOutsideItsUnitNeedsForce(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		text := tableOf("", "n1", "n2", "n3") + "[[service]]\nunit = \"compose\"\n"
		if _, err := c.apply("n2", text); !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), "compose.service on n1, n2, n3") {
			t.Fatalf("without force: %v", err)
		}
		c.rolledOut("n2", c.applyAs("n2", text, levels.ApplyRequest{Force: true}).Generation)
		c.mustApply("n2", text+webService)
	}, withWeb)
}

func TestEmptySliceShowsOnAllNodesAndMovesNothing(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		n1 := c.nodes["n1"]
		for _, isOverdue := range []bool{false, true, false} {
			n1.set(func() {
				n1.sliceUses = []serviceunit.SliceUse{{Unit: "lead.service", Slice: "lead.slice", IsEmpty: isOverdue, IsOverdue: isOverdue}}
			})
			async.Wake(n1.changed)
			time.Sleep(5 * testLease)
			for id, w := range c.nodes {
				if err := w.agent.inLoop(c.t.Context(), func(l *loop) {
					status := l.describe().Status
					isShown := slices.ContainsFunc(status.Diagnosis, func(p levels.Problem) bool { return p.Kind == levels.ProblemSliceEmpty })
					if isShown != isOverdue || diagnose.IsHealthy(status) == isShown || status.Master != "n1" {
						t.Errorf("overdue %v: %s has the master %s and shows %q", isOverdue, id, status.Master, status.Problems)
					}
				}); err != nil {
					t.Error(err)
				}
			}
		}
	})
}
