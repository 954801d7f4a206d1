package election_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Goal: with ViceFallback, a master that has no vice holds the lease of the vice without a gap, and otherwise never.
// Method: a cluster of one, which is stepped only when it asks for it. The simulator checks that no two nodes hold the lease.
func TestMasterHoldsTheLeaseOfAMissingVice(t *testing.T) {
	t.Parallel()
	for _, lease := range []time.Duration{250 * time.Millisecond, 2 * time.Second, 10 * time.Second} {
		for _, fallback := range []bool{false, true} {
			config := election.Config{
				Self: "n1", Lease: lease, DriftPermille: 10, Nodes: []election.Node{{ID: "n1", Vote: true, Eligible: true}}, ViceFallback: fallback,
			}.DefaultTimes()
			now := election.Instant(time.Hour)
			machine := election.NewFast(election.Options{
				Config: config, State: election.Formed{Config: config}.State(), Readiness: election.Readiness{Qualified: true, Up: true}, Now: now,
			})
			isHeld := false
			for end := now.Add(time.Minute); now != 0 && now < end; isHeld = machine.ViceLease().Term != 0 {
				if left := machine.ViceLease().Until.Sub(now); isHeld && left < 1400*time.Millisecond {
					t.Fatalf("lease %v: only %v are left at the next step, too little for an address", lease, left)
				}
				now = machine.Step(now, election.Ticked{}).Wake
			}
			if isHeld != fallback || fallback && now == 0 {
				t.Errorf("lease %v, fallback %t: held %t, next step at %d", lease, fallback, isHeld, now)
			}
		}
	}
}

// Goal: with FallbackIfUnfit, the master takes the lease of a vice that has more faults than itself, and otherwise leaves it there.
func TestMasterStandsInForAnUnfitVice(t *testing.T) {
	for _, faults := range []uint8{0, 1, 2} {
		config := election.Config{
			Self: "n1", Lease: 2 * time.Second, DriftPermille: 10, ViceFallback: true, FallbackIfUnfit: true,
			Nodes: []election.Node{{ID: "n1", Vote: true, Eligible: true}, {ID: "n2", Eligible: true}},
		}.DefaultTimes()
		cluster := election.Formed{Config: config}
		machine := election.NewFast(election.Options{
			Config: config, State: cluster.State(), Readiness: election.Readiness{Qualified: true, Up: true, Faults: 1}, Now: 1,
		})
		now := election.Instant(1)
		for serial := range uint64(600) {
			now = now.Add(100 * time.Millisecond)
			machine.Step(now, election.Received{Message: cluster.Message(election.Message{
				Kind: election.KindReport, From: "n2", To: "n1", Serial: serial + 1,
				Readiness: election.Readiness{Qualified: true, Up: true, Faults: faults},
			})})
		}
		if vice, isHeld := machine.View().Vice, machine.ViceLease().Valid(now); vice != "n2" || isHeld != (faults == 2) {
			t.Errorf("a vice with %d faults: the vice is %q, and the master holds its lease: %t", faults, vice, isHeld)
		}
	}
}

// Goal: the lease of a vice whose clock is slow ends before a master whose clock is fast gives it to another node.
func TestViceLeaseAllowsForClockDrift(t *testing.T) {
	t.Parallel()
	p := newSavingCluster(t, false, "n2", "n3")
	p.run(5 * pairLease)
	const want = 2 * time.Second * 99 / 100 // the shortest lease of a vice, less 1 % of drift
	if lease := p.machines["n2"].ViceLease(); !lease.Valid(p.now) || lease.Until.Sub(lease.From) != want {
		t.Errorf("got the lease %+v at %d, want a valid one of %v", lease, p.now, want)
	}
}
