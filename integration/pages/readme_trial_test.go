//go:build integration && trials

package pages_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialReleaseByTheREADME is TestFiveCommandsSurviveAPowerCut with the packages of "make dist", on each suite.
func TestTrialReleaseByTheREADME(t *testing.T) {
	for _, suite := range lab.Suites() {
		t.Run(suite, func(t *testing.T) { followREADME(t, bootBareNodesOf(t, suite, lab.DistVersion)) })
	}
}
