package election

import "slices"

// elected checks I2: a term has one master, and the terms of masterships rise.
func (e *exploredState) elected(term Term, before *Machine) {
	id := before.config.Self
	if holder, held := e.holders[term]; held && holder != id {
		e.t.Fatalf("I2: term %d is held by %s and %s\n%s", term, holder, id, e.describe())
	}
	for other := range e.holders {
		if other > term {
			e.t.Fatalf("I2: %s is elected in term %d after term %d\n%s", id, term, other, e.describe())
		}
	}
	if e.holders[term] == "" {
		e.holders[term] = id
		e.records.bases[term] = before.state.Record.RecordNumber
	}
}

// saved checks I8: what a message depends on is on disk.
func (e *exploredState) saved(s *exploredNode, m Message) {
	d := s.disk
	me := s.machine.me()
	good := m.Voter == d.Voter
	switch {
	case m.Kind == KindRenew: // a new master derives the first record of its term from the one on its disk
		good = good && d.Term >= m.Term && (m.Record.Version <= 1 || m.Record.Compare(d.Record.RecordNumber) <= 0)
	case m.Kind == KindVote:
		good = good && d.Term == m.Term && d.Vote == me && d.Promised.is(me)
	case m.Kind == KindVoteReply && m.Refusal == RefusalNone:
		good = good && d.Term == m.Term && d.Vote.Node == m.To && d.Promised.Node == m.To && d.PromisedTerm >= m.Term
	case m.Kind == KindPromise && m.Refusal == RefusalNone:
		good = good && d.Promised.Node == m.To && d.PromisedTerm >= m.Term && d.PromiseLength >= s.machine.promise.until.Sub(e.now) &&
			m.Record == d.Record.RecordNumber
	}
	if !good {
		e.t.Fatalf("I8: %s sends %s %v %d, on disk is %+v\n%s", m.From, m.To, m.Kind, m.Term, *d, e.describe())
	}
}

// check checks I1 and I6, then the records: at most one node acts, and only while a quorum supports it. As vice, too, at most
// one node acts.
func (e *exploredState) check() {
	acting, vices := 0, 0
	for _, s := range e.sites {
		if !s.off && e.now < s.viceEnd {
			vices++
		}
		if s.off || !s.machine.MayAct(e.now) {
			continue
		}
		acting++
		if bound := e.boundVotes(s); !s.machine.isQuorum(bound) {
			e.t.Fatalf("I6: %s acts with %d votes bound to it\n%s", s.machine.config.Self, bound, e.describe())
		}
	}
	if vices > 1 {
		e.t.Fatalf("V1: %d nodes have the lease of the vice at once\n%s", vices, e.describe())
	}
	if acting > 1 {
		e.t.Fatalf("I1: %d masters at once\n%s", acting, e.describe())
	}
	e.checkCommitted()
}

// boundVotes returns the votes of the voters that can support no other node. They have promised this one,
// or have lost their state.
func (e *exploredState) boundVotes(master *exploredNode) int {
	bound := 0
	for _, v := range master.machine.state.Record.Voters {
		i := slices.IndexFunc(e.sites, func(s *exploredNode) bool { return s.machine.me().is(Identity{v.Node, v.ID}) })
		if i < 0 || e.sites[i] == master || e.sites[i].off || !e.sites[i].machine.hasRecord() ||
			e.sites[i].machine.promise.to.is(master.machine.me()) && e.sites[i].machine.promise.until > e.now {
			bound += v.Votes
		}
	}

	return bound
}
