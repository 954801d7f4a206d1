package takeover

import (
	"reflect"
	"testing"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/recovery"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

func TestDeafSuccessorIsPassedOverOnlyForASoundOne(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		third        recovery.Peer
		isThirdDeaf  bool
		keepsTheVice bool
	}{
		"sound":  {recovery.Peer{Node: "n3", CanTakeOver: true}, false, false},
		"deaf":   {recovery.Peer{Node: "n3", CanTakeOver: true}, true, true},
		"locked": {recovery.Peer{Node: "n3"}, false, true},
		"unfit":  {recovery.Peer{Node: "n3", CanTakeOver: true, Faults: []levels.Fault{{Kind: levels.FaultUnit}}}, false, true},
	} {
		peers := []recovery.Peer{{Node: "n2", CanTakeOver: true}, test.third}
		PassOverUnreachable(peers, func(node election.NodeID) bool { return node == "n2" || test.isThirdDeaf })
		if peers[0].CanTakeOver != test.keepsTheVice || peers[1].CanTakeOver != test.third.CanTakeOver {
			t.Errorf("%s: got %+v", name, peers)
		}
	}
}

func TestMasterStepsDownOnlyForANodeThatMayClaim(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		node Claimant
		want bool
	}{
		"no votes":            {Claimant{IsTwin: true, IsUnreachable: true}, false},
		"reachable twin":      {Claimant{HasVotes: true, IsTwin: true}, false},
		"unreachable twin":    {Claimant{HasVotes: true, IsTwin: true, IsUnreachable: true}, true},
		"twin with bad disk":  {Claimant{HasVotes: true, IsTwin: true, HasBadDisk: true, AnyVoterHasBadDisk: true}, true},
		"reachable":           {Claimant{HasVotes: true, IsAlive: true}, false},
		"dead":                {Claimant{HasVotes: true, IsUnreachable: true, WitnessHasCandidate: true}, false},
		"seen by a third":     {Claimant{HasVotes: true, IsUnreachable: true, IsAlive: true}, true},
		"voter with bad disk": {Claimant{HasVotes: true, IsUnreachable: true, IsAlive: true, AnyVoterHasBadDisk: true}, false},
		"seen by the witness": {Claimant{HasVotes: true, IsUnreachable: true, OnlyWitnessCanTell: true, WitnessHasCandidate: true}, true},
		"outdated gossip":     {Claimant{HasVotes: true, IsUnreachable: true, OnlyWitnessCanTell: true, IsAlive: true}, false},
	} {
		if got := c.node.mayClaim(); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
