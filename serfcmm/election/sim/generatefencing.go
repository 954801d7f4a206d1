package sim

import (
	"math/rand/v2"
	"time"
)

// FirstFencingSeed begins the 10¹² seeds whose plans have two voters with fence devices.
const FirstFencingSeed = 3_000_000_000_000

func fencingProfiles() []faultProfile {
	return []faultProfile{
		{kinds: []Kind{KindCut, KindCut, KindCrash, KindKill, KindStall, KindFreeze}, faults: 4, atLimits: true},
		{kinds: []Kind{KindCut, KindCut, KindCut, KindNetwork, KindReplay, KindClock, KindKill}, faults: 7},
		{kinds: []Kind{KindHandover, KindRestart, KindLock, KindDown, KindKill, KindCut, KindCut, KindCrash}, faults: 7},
		{kinds: []Kind{KindLeave, KindRemove, KindRemove, KindCut, KindCut, KindKill, KindCrash, KindUnsaved}, faults: 6},
		{kinds: []Kind{KindTable, KindTable, KindRemove, KindCut, KindCut, KindKill, KindCrash}, faults: 6, tables: true},
		{kinds: []Kind{KindCrash, KindCrash, KindWipe, KindFence, KindReset, KindUnsaved, KindCut, KindHandover}, faults: 6},
	}
}

// generateFencing returns the plan of a seed for two voters with fence devices. Sometimes there is a third node, which is added
// as a voter or has no vote. No statement of an operator is wrong.
func generateFencing(seed uint64) Plan {
	g := generator{Rand: rand.New(rand.NewPCG(seed, 0x66656e6365)), plan: Plan{Seed: seed}}
	g.theme = pick(&g, fencingProfiles()...)
	g.pair()
	g.clocks()
	g.chooseNetwork()
	p := &g.plan
	const readyAfter = 3 // leases
	p.Heal = g.leases(10, 20) + p.Fence
	for range 1 + g.IntN(g.theme.faults) {
		f := g.fault(p.Heal - readyAfter*p.Lease)
		f.At = f.At + readyAfter*p.Lease
		f.Careless = false
		if len(p.Faults) > 0 && g.chance(500) {
			f.At = pick(&g, p.Faults...).At + g.leases(0, pick(&g, 0.1, 1, 3))
		}
		if (f.Kind == KindCut || f.Kind == KindCrash) && g.chance(400) {
			f.For = g.leases(1, 4) + p.Fence
		}
		if f.Kind == KindTable {
			f.From = pick[uint8](&g, 3, 7, 7)
		}
		p.Faults = append(p.Faults, f)
	}
	if g.chance(150) {
		at := max(readyAfter*p.Lease, g.nearFault())
		p.Faults = append(p.Faults, Fault{Kind: KindPause, At: at, For: p.Fence * 2, Node: NodeMaster, Other: NodeNone, Every: g.leases(1, 10)})
	}
	g.disks()
	g.clients()
	p.HasValue = true
	p.Release2 = 0
	g.addBrokenNodes()

	return g.plan
}

// pair chooses the nodes and settings.
func (g *generator) pair() {
	p := &g.plan
	p.Nodes = 2
	p.Voters = 3
	p.Eligible = 3
	p.Listed = 3
	switch {
	case g.theme.tables:
		p.Nodes = 3
		p.Voters = 7
		p.Eligible = pick[uint8](g, 3, 7)
	case g.chance(250):
		p.Nodes = 3
		p.Listed = 7
		p.Eligible = pick[uint8](g, 3, 7)
	}
	p.Lease = pick(g, 600*time.Millisecond, 2*time.Second, 10*time.Second)
	p.Drift = pick(g, 10, 10, 50, 100)
	p.Renew = p.Lease / pick[time.Duration](g, 4, 8)
	if g.chance(500) {
		p.Grace = g.leases(1.5, 4)
	}
	p.Fence = p.Grace*3/2 + g.leases(5, 8)
	p.BadDevices = pick(g, 0, 300, 800, 1000)
	if g.chance(100) {
		p.FlapLimit = 1 + g.IntN(2)
		p.Window = g.leases(3, 12)
	}
	for range p.Nodes {
		p.Boot = append(p.Boot, g.leases(0, 0.1))
	}
}
