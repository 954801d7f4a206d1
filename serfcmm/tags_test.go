package serfcmm

import (
	"strings"
	"testing"

	"github.com/hashicorp/serf/serf"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

// TestPresenceNeedsStatusAndState checks what follows from the status in Serf and the state that the node has published.
func TestPresenceNeedsStatusAndState(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		status      serf.MemberStatus
		state       levels.NodeState
		alive, left bool
	}{
		{serf.StatusAlive, levels.StateUp, true, false},
		{serf.StatusAlive, levels.StateLeaving, true, false},
		{serf.StatusLeaving, levels.StateUp, true, false}, // the leave is from an earlier session
		{serf.StatusLeaving, levels.StateLeaving, false, true},
		{serf.StatusLeft, levels.StateUp, false, false},
		{serf.StatusLeft, levels.StateDown, false, true},
		{serf.StatusFailed, levels.StateUp, false, false},
		{serf.StatusFailed, levels.StateShuttingDown, false, false},
		{serf.StatusFailed, levels.StateLeaving, false, true}, // Serf has ignored the leave
		{serf.StatusFailed, levels.StateDown, false, false},   // it was lost during its start
	} {
		got := stateOf(&serf.Member{Name: "n1", Status: c.status, Tags: map[string]string{tagState: c.state.String()}})
		if got.Alive != c.alive || got.Left != c.left {
			t.Errorf("%v and %v: alive %t, left %t; want %t, %t", c.status, c.state, got.Alive, got.Left, c.alive, c.left)
		}
	}
}

// TestFaultsGetTheRoomThatIsLeft checks that the other tags cut the texts of the faults, and never their number.
func TestFaultsGetTheRoomThatIsLeft(t *testing.T) {
	t.Parallel()
	fault := levels.Fault{Kind: levels.FaultCheck, Name: "web", Text: strings.Repeat("x", 200)}
	state := levels.GossipState{Faults: levels.PackFaults([]levels.Fault{fault, fault}), Standing: levels.Standing{Doubts: 2, Yielded: true, Failed: 1<<31 | 5}}
	for _, text := range []string{"", strings.Repeat("a", maxTagLength)} {
		state.ConfigHash, state.Incarnation, state.Fingerprint, state.Problem, state.Version = text, text, text, text, text
		tags, err := tagsOf(state, wire.Origin{})
		got := stateOf(&serf.Member{Tags: tags})
		if err != nil || len(got.Faults.Unpack()) != 2 || got.Standing != state.Standing || (got.Faults == state.Faults) != (text == "") {
			t.Errorf("got %q and %+v, %v", got.Faults, got.Standing, err)
		}
	}
}

func TestAnsweredPortsAndUnprovenYieldToTheOtherTags(t *testing.T) {
	t.Parallel()
	full := levels.Standing{Doubts: 1, Answered: 3, Unproven: true}
	for text, want := range map[string]levels.Standing{"": full, strings.Repeat("a", maxTagLength): {Doubts: 1}} {
		tags, err := tagsOf(levels.GossipState{
			ConfigHash: text, Incarnation: text, Fingerprint: text, Problem: text, Version: text, ProblemKind: levels.ProblemKind(text),
			Standing: full, Operation: levels.OperationClusterShutdown, Step: text[:len(text)/2],
		}, wire.Origin{})
		if got := stateOf(&serf.Member{Tags: tags}).Standing; err != nil || got != want {
			t.Errorf("with texts of %d bytes: got %+v, %v; want %+v", len(text), got, err, want)
		}
	}
}
