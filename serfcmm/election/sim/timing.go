package sim

import (
	"math/rand/v2"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// changeTimings adds changes of the timing settings, half of them around the start of another fault.
func (g *generator) changeTimings() {
	for range 1 + g.IntN(3) {
		f := Fault{Kind: KindTiming, Other: NodeNone, Count: g.IntN(8), For: g.leases(0, pick(g, 0.01, 0.5, 4))}
		f.At = time.Duration(g.Int64N(int64(g.plan.Heal)))
		if g.chance(500) {
			f.At = max(0, pick(g, g.plan.Faults...).At+g.leases(-1, 0.5))
		}
		g.plan.Faults = append(g.plan.Faults, f)
	}
}

// timing returns a configuration in which every timing setting is drawn again, except for the number 0. The bound of the clock
// error stays true.
func (p *Plan) timing(self, number int) election.Config {
	c := p.config(self)
	if number == 0 {
		return c
	}
	g := &generator{Rand: rand.New(rand.NewPCG(p.Seed, uint64(2000+number)))}
	percent := func(of time.Duration, from ...int) time.Duration { return of * time.Duration(pick(g, from...)) / 100 }
	c.Lease = percent(p.Lease, 20, 50, 90, 100, 110, 200, 500, 800)
	c.DriftPermille = pick(g, p.Drift, min(2*p.Drift, 100), 100)
	c.CeaseAfter = percent(c.Lease, 30, 60, 60, 80)
	c.KillMargin = percent(c.Lease*9/10-c.CeaseAfter, 10, 30, 90)
	c.RenewEvery = percent(c.CeaseAfter, 20, 35, 50)
	c.AnsweredEvery = election.AnsweredInterval(c.RenewEvery, c.CeaseAfter)
	c.Stagger = percent(c.Lease, 2, 6, 25)
	c.RestartGrace = percent(c.Lease, 0, 100, 300)
	c.FlapLimit = g.IntN(3)
	c.FlapWindow = percent(p.Lease, 100, 300)

	return c
}

// changeTiming lets each node load other timing settings at a random time.
func (w *simulation) changeTiming(f *Fault) {
	for i := range w.nodes {
		w.push(timedEvent{at: w.t + int64(randomUpTo(&w.nodes[i].rand, f.For)), what: eventTiming, node: int8(i), arg: int32(f.Count)})
	}
}

// loadTiming changes the settings of a node. An agent that is down starts with them.
func (w *simulation) loadTiming(n *node, number int) {
	if w.healed {
		return
	}
	n.config = w.plan.timing(n.index, number)
	w.writeConfig(n)
	w.longestLease = max(w.longestLease, n.config.Lease)
	w.longestInterval = max(w.longestInterval, n.config.AnsweredEvery)
	w.printf("%s receives the settings %+v", n.id, n.config)
	if n.machine != nil {
		w.applyEvents(n, election.Configured{Config: n.config})
	}
}

// checkTiming checks a master after it has loaded a configuration. With time to spare by the old one, it must continue.
func (w *simulation) checkTiming(n *node, next election.Config, before election.Lease) {
	now := n.clock.read(w.t)
	if before.Term == 0 || n.lost || n.acted || next.Lease == n.loaded.Lease || before.Until.Sub(now) <= n.loaded.Lease-n.loaded.CeaseAfter {
		return
	}
	view := n.machine.View()
	if view.Record.RecordNumber != n.mem.Record.RecordNumber {
		return // the lease is now that of other voters
	}
	mayShorten := n.machine.IsPaused() && w.needsOtherVoters(n) // by M3, and this step may begin that change
	if view.Phase != election.PhaseLeading || view.Lease.Until < before.Until && !mayShorten ||
		view.Lease.Until.Sub(now) <= n.machine.KillMargin() {
		w.fail("timing", "%s had the lease %v, and is %v with the lease %v after loading other settings", n.id, before, view.Phase, view.Lease)
	}
}
