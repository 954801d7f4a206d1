package election_test

import (
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// A node alone is elected at once, and its lease has no end.
func Example() {
	config := election.Config{
		Self: "n1", Nodes: []election.Node{{ID: "n1", Vote: true, Eligible: true}},
		Lease: 2 * time.Second, DriftPermille: 10,
	}.DefaultTimes()
	machine := election.New(election.Options{Config: config, Readiness: election.Readiness{Qualified: true}, Now: 1, NewVoter: 11, NewCluster: 12})
	result := machine.Step(2, election.Ticked{})
	for {
		for _, action := range result.Actions {
			if decided, ok := action.(election.RoleDecided); ok && decided.Role == election.RoleMaster {
				fmt.Println(decided.Role, "of term", decided.Term)
			}
		}
		if result.Persist == nil {
			break
		}
		fmt.Println("saved: term", result.Persist.Term, "and the voters", result.Persist.Record)
		result = machine.Step(2, election.Persisted{})
	}
	fmt.Println("may act:", machine.MayAct(3), "for ever:", machine.Lease().Until == election.Forever)
	// Output:
	// saved: term 1 and the voters n1
	// master of term 1
	// saved: term 1 and the voters n1
	// may act: true for ever: true
}
