package election

// FastMachine is a machine as agent and witness run it, with a disk on which each save succeeds at once.
type FastMachine struct{ *Machine }

// NewFast is New for a FastMachine.
func NewFast(options Options) FastMachine { return FastMachine{New(options)} }

// Step applies the event and the ends of the saves that follow. The result has all their actions, and the last state.
func (m FastMachine) Step(now Instant, ev Event) Result {
	all := m.Machine.Step(now, ev)
	for next := all; next.Persist != nil; {
		all.Persist = next.Persist
		next = m.Machine.Step(now, Persisted{})
		all.Actions, all.Wake = append(all.Actions, next.Actions...), next.Wake
	}

	return all
}
