package simulation

import (
	"testing"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
)

func TestNodeWithoutAVoteCountsThatOfTheWitness(t *testing.T) {
	status := statusAfter(t, "settings keyring=yes no_vote=n2 nodes=n1,n2,n3 witness=n2\n+15s apply master cssc_witness=1\n+60s boot n2")
	if !diagnose.SurvivesMasterLoss(status) {
		t.Errorf("n2 denies the failover: %v", diagnose.Attention(status))
	}
}
