package sim

import (
	"math/rand/v2"
	"time"
)

// faultProfile limits the kinds of faults in a plan. A plan with few kinds comes closer to a limit than a
// mixture of all.
type faultProfile struct {
	kinds []Kind
	// faults is the maximum number of faults. atLimits sets clock errors to their limits and removes
	// network faults.
	faults   int
	atLimits bool
	// tables changes the node table during the run.
	tables bool
}

func faultProfiles() []faultProfile {
	return []faultProfile{
		{kinds: []Kind{KindCut, KindCut, KindCrash, KindStall, KindFreeze, KindKill}, faults: 3, atLimits: true},
		{kinds: []Kind{KindHandover, KindRestart, KindLock, KindKill, KindCut, KindCrash}, faults: 4, atLimits: true},
		{kinds: []Kind{KindCut, KindCut, KindCut, KindNetwork, KindReplay, KindClock}, faults: 8},
		{kinds: []Kind{KindStall, KindFreeze, KindKill, KindKill, KindRestart, KindCrash, KindClock}, faults: 8},
		{kinds: []Kind{KindCrash, KindCrash, KindUnsaved, KindReset, KindKill, KindHandover, KindCut}, faults: 7},
		{kinds: []Kind{KindHandover, KindLock, KindLeave, KindDrift, KindDown, KindRestart, KindFence, KindCrash, KindCut}, faults: 7},
		{
			kinds:  []Kind{KindTable, KindTable, KindTable, KindRemove, KindCrash, KindCut, KindKill, KindHandover, KindWipe},
			faults: 7, tables: true,
		},
		{kinds: []Kind{KindTable, KindCut, KindCrash, KindWreck}, faults: 4, tables: true, atLimits: true},
		{kinds: []Kind{KindWreck, KindWipe, KindCrash, KindKill, KindCut, KindFence, KindReset, KindRestart}, faults: 7},
		{kinds: []Kind{KindLeave, KindLeave, KindLeave, KindKill, KindCut, KindHandover, KindCrash}, faults: 7},
		{kinds: []Kind{KindCut, KindCut, KindCrash, KindReset, KindFence, KindFence, KindHandover}, faults: 6},
		{kinds: []Kind{KindCut, KindKill, KindCrash, KindHandover, KindStall, KindRestart, KindLeave, KindDrift}, faults: 6},
		{kinds: []Kind{
			KindCut, KindNetwork, KindReplay, KindStall, KindFreeze, KindKill, KindCrash, KindClock, KindDrift, KindLock, KindDown,
			KindHandover, KindRestart, KindLeave, KindUnsaved, KindReset, KindFence, KindTable, KindWipe, KindWreck, KindRemove,
		}, faults: 14, tables: true},
	}
}

// generator creates one plan.
type generator struct {
	*rand.Rand

	plan  Plan
	theme faultProfile
}

// Generate returns the plan of a seed.
func Generate(seed uint64) Plan {
	if seed/(FirstFencingSeed/3) == 3 {
		return generateFencing(seed)
	}
	g := generator{Rand: rand.New(rand.NewPCG(seed, 0x636c7573746572)), plan: Plan{Seed: seed}}
	all := faultProfiles()
	g.theme = all[g.IntN(len(all))]
	g.cluster()
	g.clocks()
	g.chooseNetwork()
	heal := g.leases(4, pick(&g, 8, 8, 10, 20.0)) // renewals between the faults cost most of the time
	for range 1 + g.IntN(g.theme.faults) {
		f := g.fault(heal)
		g.plan.Faults = append(g.plan.Faults, f)
		g.operator(f, heal)
	}
	g.plan.Heal = heal
	if g.chance(250) {
		g.plan.Settle = g.leases(1, 2)
	}
	if g.chance(300) {
		g.changeTimings()
	}
	g.disks()
	g.clients()
	g.plan.Calm = pick(&g, CalmNone, CalmNone, CalmOff, CalmOff, CalmCut, CalmLocked)
	g.addPauses()
	g.addBrokenNodes()

	return g.plan
}

// disks chooses how fast the nodes save, and which of them run version 0.2.
func (g *generator) disks() {
	p := &g.plan
	all := 1<<p.Nodes - 1
	most := pick(g, 0.001, 0.02, 0.02, 0.25, 0.25, 0.7)
	for range p.Nodes {
		p.Saves = append(p.Saves, g.leases(0, pick(g, most, most, 0.01)))
	}
	if p.Seed%4 == 0 { // only with the fastest disks can a mastership begin right after the end of the last lease
		p.Saves = nil
	}
	for range pick(g, 0, 0, 1, 2) {
		f := Fault{Kind: pick(g, KindSlow, KindSlow, KindUnsaved), At: g.nearFault(), For: g.leases(0.1, 3), Node: g.target(), Other: NodeNone}
		if f.Kind == KindSlow {
			f.Every = g.leases(0.2, 2.5)
		}
		if f.Kind == KindSlow && g.chance(300) {
			f.Every = 0
			f.Record = true
			f.At = f.At / 2
			f.For = p.Heal
		}
		p.Faults = append(p.Faults, f)
	}
	p.HasValue = !p.Fresh && g.chance(700)
	if p.HasValue || !g.chance(250) {
		return
	}
	p.Release2 = uint8(1 + g.IntN(all))
	for i := range p.Nodes {
		for n := pick(g, 0, 1, 1, 1, 2); n > 0 && p.Release2>>i&1 == 1; n-- {
			p.Faults = append(p.Faults, Fault{
				Kind: KindUpgrade, At: time.Duration(g.Int64N(int64(p.Heal))), For: g.leases(0.01, 1), Node: i, Other: NodeNone, Record: n == 2,
			})
		}
	}
}

// clients adds writes, most of them around the start of a fault.
func (g *generator) clients() {
	for range pick(g, 0, 1, 2, 4) {
		g.plan.Faults = append(g.plan.Faults, Fault{
			Kind: KindWrite, At: g.nearFault(), For: g.leases(0.2, 4), Node: g.target(), Other: NodeNone,
			Count: 1 + g.IntN(3), Record: g.chance(200),
		})
	}
}

// nearFault returns a time around the start of a fault.
func (g *generator) nearFault() time.Duration {
	return max(0, pick(g, g.plan.Faults...).At+g.leases(-1, 0.5)/pick[time.Duration](g, 1, 4, 100))
}

func (g *generator) chance(permille int) bool { return g.IntN(1000) < permille }

// leases returns a random duration between two multiples of the lease.
func (g *generator) leases(least, most float64) time.Duration {
	return time.Duration((least + g.Float64()*(most-least)) * float64(g.plan.Lease))
}

// cluster chooses the nodes and settings.
func (g *generator) cluster() {
	p := &g.plan
	p.Nodes = pick(g, 2, 2, 3, 3, 3, 3, 4, 4, 5, 5, 6, 7)
	all := uint8(1<<p.Nodes - 1)
	p.Voters = all
	p.Eligible = all
	if p.Nodes >= 3 && g.chance(200) {
		p.Eligible &^= 1 << g.IntN(p.Nodes)
	}
	if p.Nodes >= 3 && g.chance(250) {
		p.Voters &^= 1 << g.IntN(p.Nodes)
	}
	if p.Nodes >= 5 && g.chance(400) {
		p.Voters &^= 1 << g.IntN(p.Nodes)
		p.Voters &^= 1 << g.IntN(p.Nodes)
	}
	if able := p.Voters & p.Eligible; able != 0 && g.chance(30) {
		p.Eligible = able & -able // all others are witnesses
	}
	p.Listed = all
	p.Fresh = g.chance(400)
	if g.theme.tables {
		p.Listed = g.table()
	}
	p.Lease = pick(g, 250*time.Millisecond, 600*time.Millisecond, 2*time.Second, 10*time.Second)
	p.Drift = pick(g, 10, 10, 10, 1, 50, 100)
	p.Renew = p.Lease / pick[time.Duration](g, 4, 4, 8, 6)
	if g.chance(400) {
		p.Grace = g.leases(1.5, 4)
	}
	p.Fallback = p.Seed%5 == 0
	if g.chance(60) {
		p.FlapLimit = 1 + g.IntN(2)
		p.Window = g.leases(3, 8)
	}
	for range p.Nodes {
		boot := g.leases(0, 0.1)
		if g.chance(100) {
			boot = g.leases(0, 4)
		}
		p.Boot = append(p.Boot, boot)
	}
}

// table returns a random node table in which one node can found the cluster.
func (g *generator) table() uint8 {
	able := g.plan.Voters & g.plan.Eligible
	for {
		table := uint8(1 + g.IntN(1<<g.plan.Nodes-1))
		if g.chance(300) {
			table = pick[uint8](g, 1, 1, 3, 7, 7, 1+8+16) & (1<<g.plan.Nodes - 1)
		}
		if table&able != 0 {
			return table
		}
	}
}

// clocks chooses the clock errors, often the maximum.
func (g *generator) clocks() {
	for range g.plan.Nodes {
		g.plan.ClockErrors = append(g.plan.ClockErrors, g.clockError())
	}
}

func (g *generator) clockError() int64 {
	bound := int64(g.plan.Drift) * million / 1000
	switch {
	case g.theme.atLimits || g.chance(300):
		return pick(g, -bound, bound)
	case g.chance(300):
		return 0
	}

	return g.Int64N(2*bound+1) - bound
}

func (g *generator) chooseNetwork() {
	p := &g.plan
	p.Network = NetworkConditions{MinDelay: 1, MaxDelay: p.Lease / pick[time.Duration](g, 5000, 1000, 200, 50)}
	if g.theme.atLimits {
		return
	}
	if g.chance(400) {
		p.Network.MinDelay = p.Network.MaxDelay / 2
	}
	if g.chance(300) {
		p.Network = g.badNetwork()
	}
}

func (g *generator) badNetwork() NetworkConditions {
	networkConditions := NetworkConditions{MinDelay: 1, MaxDelay: g.leases(0.01, 0.3)}
	if g.chance(500) {
		networkConditions.Loss = g.IntN(pick(g, 30, 300, 700))
	}
	if g.chance(500) {
		networkConditions.Duplicate = g.IntN(400)
	}
	if g.chance(500) {
		networkConditions.Delayed = g.IntN(pick(g, 20, 300))
		networkConditions.MaxExtraDelay = g.leases(0.1, 3)
	}

	return networkConditions
}

// fault returns a random fault that ends before end.
func (g *generator) fault(end time.Duration) Fault {
	f := Fault{Kind: pick(g, g.theme.kinds...), Node: g.target(), Other: g.target()}
	first := g.leases(0.3, 2)
	f.At = first + time.Duration(g.Float64()*float64(end-first))
	f.For = g.leases(0.1, pick(g, 1.2, 2.5, 6))
	switch f.Kind {
	case KindCut:
		g.cut(&f)
	case KindNetwork:
		f.Network = g.badNetwork()
	case KindReplay:
		f.Count = 1 + g.IntN(20)
	case KindStall, KindFreeze:
		f.For = g.leases(0.1, pick(g, 1, 2, 5.0))
		f.MidStep = f.Kind == KindStall && g.chance(400)
	case KindKill:
		f.For = g.leases(0.01, pick(g, 0.5, 1, 3.0))
		f.Record = g.chance(700)
		f.MidStep = g.chance(300)
		f.NoState = !f.Record && g.chance(500)
	case KindCrash:
		f.Disk = pick(g, DiskKept, DiskKept, DiskLost)
		f.MidStep = g.chance(300)
	case KindClock:
		f.ClockError = g.clockError()
	case KindHandover:
		if g.chance(700) {
			f.Node = NodeMaster
		}
		if g.chance(200) {
			f.Other = NodeNone
		}
	case KindRestart:
		f.Node = NodeMaster
		f.Record = g.chance(200)
		f.For = g.leases(0.01, 1+3*float64(g.plan.Grace)/float64(2*g.plan.Lease))
	case KindTable:
		f.From = g.table()
		f.For = g.leases(0, pick(g, 0.2, 1, 4.0))
	case KindWipe, KindWreck:
		f.From = uint8(1 + g.IntN(1<<g.plan.Nodes-1))
	case KindReset, KindFence:
		f.Node = g.IntN(g.plan.Nodes)
		f.Careless = g.chance(400)
	case KindRemove:
		f.Node = NodeMaster
		f.Other = g.IntN(g.plan.Nodes)
	case KindDown:
		f.Record = g.chance(500)
	case KindUnknown, KindDrift, KindLock, KindLeave, KindUnsaved, KindUpgrade, KindTiming, KindSlow, KindWrite, KindPause:
	}
	f.For = min(f.For, end-f.At)

	return f
}

// operator adds a statement of an operator after a crash.
func (g *generator) operator(f Fault, end time.Duration) {
	word := Fault{Kind: KindFence, At: f.At + f.For/2, Node: 0, Other: NodeNone, Careless: g.chance(150)}
	if f.Disk == DiskLost || f.Kind == KindWreck {
		word.Kind = KindReset
		word.At = f.At + f.For + g.leases(0, 0.5)
	}
	if (f.Kind == KindCrash || f.Kind == KindWreck) && word.At < end && g.chance(300) {
		word.Node = g.IntN(g.plan.Nodes)
		g.plan.Faults = append(g.plan.Faults, word)
	}
}

// target chooses a node, preferably the master or the vice.
func (g *generator) target() int {
	switch {
	case g.chance(450):
		return NodeMaster
	case g.chance(300):
		return NodeVice
	}

	return g.IntN(g.plan.Nodes)
}

func (g *generator) cut(f *Fault) {
	if g.chance(550) {
		f.Direction = pick(g, DirectionOut, DirectionIn, DirectionIn|DirectionOut)
	} else {
		all := 1<<g.plan.Nodes - 1
		f.From = uint8(1 + g.IntN(all))
		f.To = uint8(all) &^ f.From
		if g.chance(300) {
			f.To = uint8(1 + g.IntN(all))
		}
		f.Direction = pick(g, DirectionOut, DirectionIn|DirectionOut)
	}
	if g.chance(250) {
		f.Every = g.leases(0.05, 0.8)
	}
}

func pick[T any](g *generator, from ...T) T { return from[g.IntN(len(from))] }
