package checks

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// TestDoctorAndMetricAgree changes the vice of a pair with a witness. The election asks neither for equal settings nor for a finished init.
func TestDoctorAndMetricAgree(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change    func(*levels.NodeView)
		takesOver bool
	}{
		"another flap_limit": {func(n *levels.NodeView) { n.InStep, n.Differs = false, []string{"mastership.flap_limit"} }, true},
		"initializing":       {func(n *levels.NodeView) { n.State = levels.StateInitializing }, true},
		"shutting down":      {func(n *levels.NodeView) { n.State = levels.StateShuttingDown }, false},
		"locked":             {func(n *levels.NodeView) { n.Qualified = false }, false},
		"unfit":              {func(n *levels.NodeView) { n.Faults = []levels.Fault{{Kind: levels.FaultCheck, Name: "web"}} }, false},
	} {
		f := witnessedPair("n1")
		c.change(node(&f, "n2"))
		said, metric := checkLoss(f, *node(&f, "n1")).Text, diagnose.SurvivesMasterLoss(&f.Agent.Value.Status)
		if strings.HasSuffix(said, "the vice n2 takes over") != c.takesOver || metric != c.takesOver {
			t.Errorf("%s: doctor says %q, and the metric %t; want a takeover: %t", name, said, metric, c.takesOver)
		}
	}
}
