package election_test

import (
	"testing"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// The downgrade to version 0.2 drops the value, and keeps the term and the lease.
func TestMasterTakesItsValueBackAfterACanceledDowngrade(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, false, "n2", "n3")
	p.write(" first")
	p.write(" second")
	before := p.machines["n1"].Value()
	for _, id := range []election.NodeID{"n2", "n1"} {
		state := p.machines[id].State()
		state.Value = election.Value{}
		p.start(id, election.Options{State: &state, Lease: p.machines[id].Lease()})
	}
	p.losesValues = true
	p.run(pairLease)
	p.losesValues = false
	p.requireMaster("n1", pairLease)
	if got, err := p.machines["n1"].Read(); err != nil || got != before {
		t.Fatalf("read %v, %v; want %v", got, err, before)
	}
	p.write(" third")
	if got, err := p.machines["n1"].Read(); err != nil || got.Serial != before.Serial+1 {
		t.Errorf("read %v, %v; want the write after %v", got, err, before)
	}
}
