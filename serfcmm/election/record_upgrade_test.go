package election_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Goal: a record is written only if every voter of the node table fits. A larger cluster keeps its master and counts
// votes by the table. Method: the master of a cluster of release 1, whose nodes are all upgraded and answer.
func TestLargeNodeTableIsKept(t *testing.T) {
	t.Parallel()
	for count, version := range map[int]uint32{election.MaxVoters: 1, election.MaxVoters + 1: 0} {
		config := voterConfig()
		config.Self, config.Nodes = "n1", nil
		state := &election.State{Term: 1, Record: election.Record{RecordNumber: election.RecordNumber{Term: 1}}}
		for i := range count {
			name := election.NodeID(fmt.Sprintf("n%d", i+1))
			config.Nodes = append(config.Nodes, election.Node{ID: name, Vote: true, Eligible: true})
			state.Record.Voters = append(state.Record.Voters, election.Voter{Node: name, Votes: 1})
		}
		now := election.Instant(time.Hour)
		machine := election.NewFast(election.Options{
			Config: config, State: state, Lease: election.Lease{Term: 1, From: now, Until: now.Add(config.Lease)}, Now: now,
			NewVoter: 1000, NewCluster: 7, FirstRound: 1, Readiness: election.Readiness{Qualified: true, Up: true},
		})
		requests := sent(machine.Step(now, election.Ticked{}))
		serial := uint64(0)
		for range 40 {
			now = now.Add(config.RenewEvery / 2)
			var next []election.Message
			for _, request := range requests {
				if request.Kind != election.KindRenew {
					continue
				}
				reply := request
				serial++
				reply.Kind, reply.From, reply.To, reply.Serial, reply.Votes = election.KindPromise, request.To, "n1", serial, nil
				if request.Wire == election.Wire2 {
					var number uint64
					_, _ = fmt.Sscanf(string(request.To), "n%d", &number)
					reply.Voter = election.VoterID(number)
				}
				next = append(next, sent(machine.Step(now, election.Received{Message: reply}))...)
			}
			now = now.Add(config.RenewEvery / 2)
			requests = append(next, sent(machine.Step(now, election.Ticked{}))...)
			if err := machine.Check(); err != nil {
				t.Fatal(err)
			}
		}
		view := machine.View()
		if view.Role != election.RoleMaster || (view.Record.Version == 0) != (version == 0) {
			t.Errorf("%d voters: %v of record %v, want a master and version %d or later", count, view.Role, view.Record.RecordNumber, version)
		}
	}
}
