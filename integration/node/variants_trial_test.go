//go:build integration && trials

package node_test

import "testing"

// The variants and repetitions that the test of the same name leaves out.

func TestTrialKilledAgentResumesExactly(t *testing.T) {
	t.Parallel()
	killAgentInSequences(t, 10)
}

func TestTrialShutdownStopsInReverseOrder(t *testing.T) {
	t.Parallel()
	shutDownByEachCommand(t, 1)
}
