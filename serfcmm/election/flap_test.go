package election_test

import (
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Goal: earlier changes of master do not delay the takeover from a dead one.
// Method: a vice whose last renewal reports as many changes as the flap limit allows.
func TestFlapLimitDelaysNoTakeover(t *testing.T) {
	const second = election.Instant(time.Second)
	config := election.Config{
		Self: "n1", Lease: 2 * time.Second, DriftPermille: 10,
		Nodes:     []election.Node{{ID: "n1", Vote: true, Eligible: true}, {ID: "n2", Vote: true, Eligible: true}, {ID: "n3", Vote: true}},
		FlapLimit: 3, FlapWindow: 10 * time.Minute,
	}.DefaultTimes()
	cluster, ready := election.Formed{Config: config}, election.Readiness{Qualified: true, Up: true}
	machine := election.NewFast(election.Options{Config: config, State: cluster.State(), Readiness: ready, Now: 1000 * second})
	sends := func(now election.Instant, event election.Event, kind election.Kind) bool {
		return slices.ContainsFunc(machine.Step(now, event).Actions, func(action election.Action) bool {
			send, isSend := action.(election.Send)

			return isSend && send.Message.Kind == kind
		})
	}
	renewal := cluster.Message(election.Message{
		Kind: election.KindRenew, From: "n2", To: "n1", Term: 7, Round: 1, Lease: config.Lease, Vice: "n1", Readiness: ready,
		MasterChanges: []time.Duration{time.Minute, 2 * time.Minute, 3 * time.Minute},
	})
	if !sends(1010*second, election.Received{Message: renewal}, election.KindPromise) {
		t.Fatal("the renewal is not answered")
	}
	if !sends(1013*second, election.Ticked{}, election.KindPreVote) {
		t.Errorf("the vice is no candidate after its promise: %s", machine.View().Why)
	}
}
