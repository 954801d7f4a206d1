//go:build integration && trials

package pages_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialDemoRunsToTheEnd plays the stories that TestDemoRunsToTheEnd leaves out.
func TestTrialDemoRunsToTheEnd(t *testing.T) {
	t.Parallel()
	runDemos(t, map[string][]string{lab.Trixie: {"-story", "node", "-suite", lab.Trixie}, "database": {"-story", "database"}})
}
