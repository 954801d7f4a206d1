package election

import (
	"slices"
)

// rareStates are the states that an exploration must reach. Otherwise it tests too little.
func rareStates() map[string]*int {
	states := map[string]*int{}
	for _, name := range []string{
		"vote after the campaign was given up",
		"vote counted when part of the lease is gone",
		"vote granted after the old lease has run out unnoticed",
		"vote granted for a released term whose release was missed",
		"vote refused because of a running promise",
		"vote asked for twice",
		"two candidates of one term",
		"two candidates, each with a vote for itself, both give up",
		"candidate yields to a master",
		"candidate is cut and releases its term",
		"renewal refused because of a vote",
		"renewal that comes twice",
		"voter of a higher term promises the living master",
		"promise after the mastership is over",
		"step after the end of the lease loses first",
		"ceasing taken back",
		"no way back after demote has acted",
		"members killed in time",
		"agent back within the lease",
		"agent back after the lease",
		"voter restarts under a promise",
		"master cut and its term released",
		"release of an older term does not void a newer promise",
		"release overtaken by the next master",
		"handover to the named node",
		"old master elected again after a handover",
		"planned restart granted",
		"planned restart not granted",
		"long promise given back",
		"late renewal leaves the long promise",
		"three have a vote each after one had all",
		"one has all votes after three had one each",
		"master with two votes acts without an answer",
		"lease ends earlier after a change of the record",
		"renewal with an older record is refused",
		"candidate with an older record is refused",
		"candidate takes the newer record of a voter",
		"record of a mastership that is over is stored",
		"newer record is not stored while promised to another",
		"record that follows from an older one than the newest is overtaken",
		"agent dies between the record and the lease",
		"record in memory that could not be written",
		"state file that was replaced gets a vote",
		"message of a replaced state file comes late",
		"vote of a lost state file is taken away",
		"operator's statement reaches a node with the old record",
		"node leaves when the others can elect",
		"node that has left gets its vote back",
		"vote waits for the disk",
		"master renews while it saves other voters",
		"node restarts during a save",
	} {
		states[name] = new(int)
	}

	return states
}

// stateSummary is the part of a state that the table compares before and after a move.
type stateSummary struct {
	phases   []Phase
	promises []promise
	leases   []Lease
	states   []State
	released []Term
	acted    []bool
	now      Instant
	holders  int
	long     []bool
	torn     []bool
	writing  []bool
}

func (e *exploredState) look() stateSummary {
	g := stateSummary{now: e.now, holders: len(e.holders)}
	for _, s := range e.sites {
		m := s.machine
		g.phases = append(g.phases, m.phase())
		g.promises = append(g.promises, m.promise)
		g.leases = append(g.leases, m.lease)
		g.states = append(g.states, m.state)
		g.released = append(g.released, m.released)
		g.torn = append(g.torn, s.nextSave == saveTorn)
		g.writing = append(g.writing, s.writing != nil)
		g.acted = append(g.acted, m.demoteStarted)
		g.long = append(g.long, m.promise.until != Forever && m.promise.until.Sub(e.now) > m.config.promiseLength(m.config.Lease))
	}

	return g
}

// meet counts the rare states that a move has reached.
func (e *exploredState) meet(sometimes map[string]*int, before stateSummary, next move) {
	note := func(name string, met bool) {
		if met {
			*sometimes[name]++
		}
	}
	i := next.node
	m, phase := e.sites[i].machine, before.phases[i]
	led := phase == PhaseLeading || phase == PhaseCeasing
	lost := led && !m.isMaster()
	held := before.promises[i].to.Node != "" && before.promises[i].until > before.now
	e.meetMessage(note, before, next, held)
	e.meetRecord(note, before, next)
	campaigns := 0
	for _, s := range e.sites {
		if s.machine.phase() == PhaseCampaigning {
			campaigns++
		}
	}
	note("two candidates of one term", campaigns > 1)
	note("two candidates, each with a vote for itself, both give up", phase == PhaseCampaigning && m.phase() != PhaseCampaigning && !m.isMaster() && e.rival(before, i))
	note("step after the end of the lease loses first", lost && before.now >= before.leases[i].Until)
	note("vote waits for the disk", slices.ContainsFunc(m.held, Message.grantsVote))
	note("master renews while it saves other voters", next.kind == "tick" && before.writing[i] && m.hasDraft() && e.says(KindRenew, m.config.Self, m.lease.Term))
	note("node restarts during a save", (next.kind == "kill" || next.kind == "power") && before.writing[i])
	note("ceasing taken back", phase == PhaseCeasing && m.phase() == PhaseLeading)
	note("no way back after demote has acted", before.acted[i] && m.demoteStarted && m.lease.Until > before.leases[i].Until)
	note("members killed in time", m.killIssued && m.isMaster())
	note("agent back within the lease", next.kind == "kill" && led && m.isMaster())
	note("agent back after the lease", next.kind == "kill" && lost)
	note("voter restarts under a promise", (next.kind == "kill" || next.kind == "power") && !led && held && before.promises[i].to.Node != m.config.Self)
	note("master cut and its term released", next.kind == "power" && led && e.says(KindRelease, m.config.Self, before.leases[i].Term))
	note("candidate is cut and releases its term", next.kind == "power" && phase == PhaseCampaigning && e.says(KindRelease, m.config.Self, before.states[i].Term))
	note("old master elected again after a handover", len(e.holders) > before.holders && m.isMaster() && e.ledBefore(m))
	note("planned restart granted", led && m.isMaster() && before.leases[i].Until.Sub(before.now) <= m.config.Lease && m.lease.Until != Forever && m.lease.Until.Sub(e.now) > m.config.Lease)
	note("planned restart not granted", lost && m.state.PromiseLength > m.config.promiseLength(m.config.Lease) && before.leases[i].Until.Sub(before.now) <= m.config.Lease)
}

// meetMessage counts the rare states that concern messages.
func (e *exploredState) meetMessage(note func(string, bool), before stateSummary, next move, held bool) {
	if next.message == nil {
		return
	}
	i, message := next.node, *next.message
	m, phase, promise := e.sites[i].machine, before.phases[i], before.promises[i]
	granted := m.state.Term == message.Term && m.state.Vote.Node == message.From && m.promise.to.Node == message.From && m.promise.term == message.Term
	fresh := granted && before.states[i].Term < message.Term
	led := phase == PhaseLeading || phase == PhaseCeasing
	switch message.Kind {
	case KindVote:
		note("vote granted for a released term whose release was missed", fresh && message.Released != 0 && held && promise.to.Node != message.From && promise.term == message.Released)
		note("vote granted after the old lease has run out unnoticed", fresh && e.unnoticed())
		note("vote refused because of a running promise", !granted && held && promise.to.Node != message.From && message.Term > before.states[i].Term)
		note("vote asked for twice", granted && !fresh && next.kind == "again")
	case KindVoteReply:
		note("vote after the campaign was given up", message.Refusal == RefusalNone && !led && (phase != PhaseCampaigning || before.states[i].Term != message.Term))
		note("vote counted when part of the lease is gone", m.isMaster() && !led && m.lease.From < before.now)
	case KindRenew:
		follows := m.masterID == message.From
		note("candidate yields to a master", (phase == PhaseCampaigning || phase == PhasePreVoting) && m.phase() == PhaseFollowing && follows)
		note("renewal refused because of a vote", follows && held && promise.to.Node != message.From && m.promise == promise)
		note("renewal that comes twice", next.kind == "again" && m.lastRound == message.Round)
		note("voter of a higher term promises the living master", m.promise.to.Node == message.From && m.state.Term > message.Term && m.promise.term == message.Term)
		note("long promise given back", before.long[i] && promise.to.Node == message.From && m.promise.until < promise.until)
		note("late renewal leaves the long promise", before.long[i] && promise.to.Node == message.From && message.Released != 0 && m.promise.until == promise.until)
	case KindPromise:
		note("promise after the mastership is over", !led && message.Refusal == RefusalNone)
	case KindRelease:
		note("release of an older term does not void a newer promise", held && promise.to.Node == message.From && promise.term > message.Term && m.promise == promise)
		note("release overtaken by the next master", m.state.Record.Term > message.Term)
		note("handover to the named node", message.Target == m.config.Self && m.phase() == PhaseCampaigning)
	case KindUnknown, KindPreVote, KindPreVoteReply, KindProbe, KindReport:
	}
}

// rival reports whether another node was a candidate in the same term.
func (e *exploredState) rival(before stateSummary, i int) bool {
	for k, phase := range before.phases {
		if k != i && before.states[k].Term == before.states[i].Term && before.states[k].Vote.Node == e.sites[k].machine.config.Self && phase != PhaseLeading {
			return true
		}
	}

	return false
}

// says reports whether such a message is in flight.
func (e *exploredState) says(kind Kind, from NodeID, term Term) bool {
	return slices.ContainsFunc(e.air, func(m *Message) bool { return m.Kind == kind && m.From == from && m.Term == term })
}

// unnoticed reports whether the lease of a master has ended before its next step.
func (e *exploredState) unnoticed() bool {
	return slices.ContainsFunc(e.sites, func(s *exploredNode) bool { return s.machine.isMaster() && !s.machine.MayAct(e.now) })
}

// ledBefore reports whether the master held an older term, with another master in between.
func (e *exploredState) ledBefore(m *Machine) bool {
	mine, others := Term(0), Term(0)
	for term, holder := range e.holders {
		if term == m.lease.Term {
			continue
		}
		if holder == m.config.Self {
			mine = max(mine, term)
		} else {
			others = max(others, term)
		}
	}

	return mine != 0 && others > mine
}
