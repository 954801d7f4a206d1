package diagnose_test

import (
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func TestAllNodesReportAHeldLock(t *testing.T) {
	t.Parallel()
	held := levels.NodeView{Node: "n3", Eligible: true, State: levels.StateUp, Trouble: "held: store failed", TroubleKind: levels.ProblemHeld}
	for _, held.Alive = range []bool{true, false} { // the last state of a silent node says nothing
		status := &levels.Status{}
		status.Node = "n1"
		status.Master = "n1"
		status.Nodes = []levels.NodeView{{Node: "n1", Self: true, Alive: true}, held}
		texts := levels.ProblemTexts(diagnose.Attention(status))
		if slices.Contains(texts, "n3 is held: store failed; details: cssc explain n3") != held.Alive {
			t.Errorf("alive %t: got %q", held.Alive, texts)
		}
	}
}
