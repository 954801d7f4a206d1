package operations

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

func TestDeafSuccessorIsPassedOverOnlyForASoundOne(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		third        levels.Peer
		isThirdDeaf  bool
		keepsTheVice bool
	}{
		"sound":  {levels.Peer{Node: "n3", CanTakeOver: true}, false, false},
		"deaf":   {levels.Peer{Node: "n3", CanTakeOver: true}, true, true},
		"locked": {levels.Peer{Node: "n3"}, false, true},
		"unfit":  {levels.Peer{Node: "n3", CanTakeOver: true, Faults: []levels.Fault{{Kind: levels.FaultUnit}}}, false, true},
	} {
		peers := []levels.Peer{{Node: "n2", CanTakeOver: true}, test.third}
		passOverUnheard(peers, func(node election.NodeID) bool { return node == "n2" || test.isThirdDeaf })
		if peers[0].CanTakeOver != test.keepsTheVice || peers[1].CanTakeOver != test.third.CanTakeOver {
			t.Errorf("%s: got %+v", name, peers)
		}
	}
}
