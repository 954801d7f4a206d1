package sim

import "slices"

// Shrink returns a smaller plan that violates the same invariant. It removes faults, network errors, clock
// errors and the time after the violation, as long as that succeeds.
func Shrink(plan Plan, violation *ViolationError) Plan {
	var r Runner
	again := func(smaller Plan) bool {
		got := r.Run(smaller).Violation

		return got != nil && got.Name == violation.Name
	}
	for {
		smaller := shrinkOnce(plan, again)
		if smaller.String() == plan.String() {
			return plan
		}
		plan = smaller
	}
}

func shrinkOnce(plan Plan, again func(Plan) bool) Plan {
	plan = fewerFaults(plan, again)
	for _, change := range simplifications() {
		smaller := plan
		smaller.ClockErrors = slices.Clone(plan.ClockErrors)
		smaller.Boot = slices.Clone(plan.Boot)
		smaller.Faults = slices.Clone(plan.Faults)
		change(&smaller)
		smaller.Network.MinDelay = min(smaller.Network.MinDelay, smaller.Network.MaxDelay)
		if again(smaller) {
			plan = smaller
		}
	}
	for i := range plan.Faults {
		for _, change := range faultSimplifications() {
			smaller := plan
			smaller.Faults = slices.Clone(plan.Faults)
			change(&smaller.Faults[i])
			if again(smaller) {
				plan = smaller
			}
		}
	}

	return plan
}

// fewerFaults removes halves of the faults, then quarters, down to single ones.
func fewerFaults(plan Plan, again func(Plan) bool) Plan {
	for size := max(1, len(plan.Faults)/2); size > 0; size /= 2 {
		for at := 0; at < len(plan.Faults); {
			smaller := plan
			smaller.Faults = slices.Delete(slices.Clone(plan.Faults), at, min(at+size, len(plan.Faults)))
			if again(smaller) {
				plan = smaller
			} else {
				at += size
			}
		}
	}

	return plan
}

// simplifications returns the simplifications of a whole plan. Each is idempotent.
func simplifications() []func(*Plan) {
	return []func(*Plan){
		func(p *Plan) {
			p.Network.Loss = 0
			p.Network.Duplicate = 0
			p.Network.Delayed = 0
		},
		func(p *Plan) { p.Network.Loss = 0 },
		func(p *Plan) { p.Network.Duplicate = 0 },
		func(p *Plan) {
			p.Network.Delayed = 0
			p.Network.MaxExtraDelay = 0
		},
		func(p *Plan) { p.Network.MaxDelay = min(p.Network.MaxDelay, p.Lease/1000) },
		func(p *Plan) { p.Network.MaxDelay = min(p.Network.MaxDelay, p.Lease/100) },
		func(p *Plan) { clear(p.ClockErrors) },
		func(p *Plan) { p.Grace = 0 },
		func(p *Plan) {
			p.FlapLimit = 0
			p.Window = 0
		},
		func(p *Plan) { p.Settle = min(p.Settle, p.Lease) },
		func(p *Plan) { p.Settle = 0 },
		func(p *Plan) { p.Fresh = false },
		func(p *Plan) { p.Release2 = 0 },
		func(p *Plan) { p.Saves = nil },
		func(p *Plan) { p.Calm = CalmNone },
		func(p *Plan) { p.Listed = 1<<p.Nodes - 1 },
		func(p *Plan) { p.Voters = 1<<p.Nodes - 1 },
		func(p *Plan) { p.Eligible = 1<<p.Nodes - 1 },
		func(p *Plan) {
			for i := range p.Boot {
				p.Boot[i] = min(p.Boot[i], p.Lease/100)
			}
		},
		dropLastNode,
		func(p *Plan) { p.Heal = max(p.Lease, p.Heal*8/10) },
		func(p *Plan) { p.Heal = max(p.Lease, p.Heal*98/100) },
	}
}

// dropLastNode removes the last node.
func dropLastNode(p *Plan) {
	if p.Nodes <= 2 {
		return
	}
	p.Nodes--
	all := uint8(1<<p.Nodes - 1)
	p.ClockErrors = p.ClockErrors[:p.Nodes]
	p.Boot = p.Boot[:p.Nodes]
	p.Voters = p.Voters & all
	p.Eligible = p.Eligible & all
	p.Listed = p.Listed & all
	if p.Voters == 0 {
		p.Voters = all
	}
	if p.Listed == 0 {
		p.Listed = all
	}
	for i := range p.Faults {
		if f := &p.Faults[i]; f.Kind == KindTable && f.From&all == 0 {
			f.From = all
		}
	}
}

func faultSimplifications() []func(*Fault) {
	return []func(*Fault){
		func(f *Fault) { f.MidStep = false },
		func(f *Fault) { f.Every = 0 },
		func(f *Fault) { f.Count = min(f.Count, 1) },
		func(f *Fault) {
			f.Network.Loss = 0
			f.Network.Duplicate = 0
			f.Network.Delayed = 0
		},
		func(f *Fault) { f.Disk = DiskKept },
		func(f *Fault) { f.NoState = false },
		func(f *Fault) { f.For /= 2 },
	}
}
