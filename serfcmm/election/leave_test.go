package election_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Goal: a voter may leave only if the others can elect a master without it. Method: n3 of three wants to leave, while
// n2 answers or is silent.
func TestLeavingNeedsTheOthers(t *testing.T) {
	t.Parallel()
	for _, answers := range []bool{true, false} {
		config := voterConfig()
		config.Self = "n1"
		cluster := election.Formed{Config: config, Term: 5, Master: "n1"}
		now := election.Instant(time.Hour)
		machine := election.NewFast(election.Options{
			Config: config, State: cluster.State(), Lease: election.Lease{Term: 5, From: now, Until: now.Add(config.Lease)}, Now: now,
			FirstRound: 1, Readiness: election.Readiness{Qualified: true, Up: true},
		})
		mayLeave := false
		for serial := uint64(2); serial < 20; serial++ {
			now = now.Add(config.RenewEvery)
			for _, renewal := range sent(machine.Step(now, election.Ticked{})) {
				if renewal.Kind != election.KindRenew || renewal.To == "n2" && !answers {
					continue
				}
				if record := machine.View().Record; len(record.Voters) == 3 {
					mayLeave = mayLeave || renewal.To == "n3" && renewal.MayLeave
				}
				machine.Step(now, election.Received{Message: cluster.Message(election.Message{
					Kind: election.KindPromise, From: renewal.To, To: "n1", Term: 5, Round: renewal.Round, Serial: serial, Hash: "a",
					Readiness: election.Readiness{Qualified: true, Up: true}, Record: renewal.Record, Leaving: renewal.To == "n3",
				})})
			}
		}
		if mayLeave != answers {
			t.Errorf("n2 answers %v: n3 may leave %v while it has a vote", answers, mayLeave)
		}
	}
}
