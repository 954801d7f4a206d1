//go:build integration && trials

package fencing_test

import (
	"fmt"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// TestTrialTwoNodesPage
//
// Goal: the page leads from two bare machines to a cluster that fails over, and each board cuts the power only where the page says so.
// Method: the page is typed, with ipmi_sim as the boards. Where it says to pull the cable, the master is isolated.
func TestTrialTwoNodesPage(t *testing.T) {
	t.Parallel()
	l, config := lab.New(t), lab.NodeConfig{Suite: lab.Trixie, Extra: lab.WithFenceAgents}
	manual.Boot(t, l, []lab.NodeConfig{config, config})
	n1, n2 := l.Nodes()[0], l.Nodes()[1]
	boards := []*lab.Board{n1.NewBoard(t), n2.NewBoard(t)}
	// Without the cipher, ipmitool needs 15 s for each command to the simulator.
	reader := manual.OpenSection(t, l, "docs/two-nodes.md", "Fence devices",
		"change me", lab.BoardPassword, "lanplus = true", "lanplus = true, cipher = 3")

	reader.TypeUntil("4. Lose the master")
	fixture.AwaitPage(t, l, n2)
	l.Isolate(t, n2)
	lab.Eventually(t, harness.SettleLimit, "the fenced node boots", func() error {
		if events := boards[1].Events(); len(events) < 4 {
			return fmt.Errorf("its board has only switched %v", events)
		}
		_, err := harness.Succession(n2)

		return err
	})
	l.Heal(t)
	reader.TypeRest()

	if first, second := len(boards[0].Events()), len(boards[1].Events()); first != 2 || second != 4 {
		t.Errorf("the boards have switched %d and %d times, want 2 for the test of n1, and 4 for the test and the loss of n2", first, second)
	}
}
