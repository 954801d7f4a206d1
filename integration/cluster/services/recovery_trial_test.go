//go:build integration && trials

package services_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialLostMasterIsAlwaysReplaced cuts the power of the master more often than flap_limit allows moves.
func TestTrialLostMasterIsAlwaysReplaced(t *testing.T) {
	w := newWebCluster(t, "cssc-master-1.target", "flap_limit = 1\n")
	for pair, round := [2]*lab.Node{w.n1, w.n2}, 0; round < 4; pair, round = [2]*lab.Node{pair[1], pair[0]}, round+1 {
		pair[0].PowerCut(t)
		w.awaitServed(pair[1])
		w.Boot(t, pair[0])
		w.awaitFit()
	}
}
