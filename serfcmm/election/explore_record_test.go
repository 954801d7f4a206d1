package election

import (
	"fmt"
	"maps"
)

// exploredRecords contains all records of an exploration.
type exploredRecords struct {
	// voters are the voters of each record.
	voters map[RecordNumber]string
	// bases are the records by which the masters were elected.
	bases map[Term]RecordNumber
	// committed is the newest record that a quorum has saved.
	committed RecordNumber
}

func (r *exploredRecords) fork() exploredRecords {
	return exploredRecords{maps.Clone(r.voters), maps.Clone(r.bases), r.committed}
}

// note checks that each number identifies one record.
func (r *exploredRecords) note(record Record) error {
	if r.voters == nil {
		r.voters, r.bases = map[RecordNumber]string{}, map[Term]RecordNumber{}
	}
	if record.Version == 0 {
		return nil
	}
	text := fmt.Sprint(record.shares())
	if before, known := r.voters[record.RecordNumber]; known && before != text {
		return fmt.Errorf("record %v is %s and %s", record.RecordNumber, before, text)
	}
	r.voters[record.RecordNumber] = text

	return nil
}

// checkCommitted requires that each committed record follows from the previous one.
func (e *exploredState) checkCommitted() {
	for _, s := range e.sites {
		m := s.machine
		if s.off || !m.isMaster() || m.state.Record.RecordNumber == e.records.committed || !m.isQuorum(e.storedVotes(m)) {
			continue
		}
		now, from := m.state.Record.RecordNumber, m.state.Record.RecordNumber
		for from.Term > e.records.committed.Term {
			base, known := e.records.bases[from.Term]
			if !known {
				break
			}
			from = base
		}
		if from.Compare(e.records.committed) < 0 || from.Term != e.records.committed.Term {
			e.t.Fatalf("record %v is committed, and does not follow from %v\n%s", now, e.records.committed, e.describe())
		}
		if now.Compare(e.records.committed) > 0 {
			e.records.committed = now
		}
	}
}

// storedVotes returns the votes of the voters that have saved the master's record.
func (e *exploredState) storedVotes(m *Machine) int {
	sum := 0
	for _, v := range m.state.Record.Voters {
		for _, s := range e.sites {
			if s.disk != nil && s.disk.Voter == v.ID && s.disk.Record.RecordNumber == m.state.Record.RecordNumber {
				sum += v.Votes
			}
		}
	}

	return sum
}

// meetRecord counts the rare states that concern records.
func (e *exploredState) meetRecord(note func(string, bool), before stateSummary, next move) {
	i := next.node
	s := e.sites[i]
	m, was, now := s.machine, before.states[i].Record, s.machine.state.Record
	led := before.leases[i].Term != 0
	changed := was.RecordNumber != now.RecordNumber
	note("three have a vote each after one had all", m.isMaster() && changed && len(now.Voters) == 3 && m.allVotes() == 3 && len(e.plot.votes) > 0 && e.plot.votes[1] == 0)
	note("one has all votes after three had one each", m.isMaster() && changed && len(now.Voters) == 1 && e.spent["remove"] > 0)
	note("master with two votes acts without an answer", m.MayAct(e.now) && m.lease.Until == Forever && len(now.Voters) > 1)
	note("lease ends earlier after a change of the record", led && m.isMaster() && changed && m.lease.Until < before.leases[i].Until)
	note("agent dies between the record and the lease", e.spent["torn"] > 0 && s.nextSave != saveTorn && before.torn[i] && m.isMaster() && changed)
	note("record in memory that could not be written", m.isMaster() && s.disk != nil && now.Compare(s.disk.Record.RecordNumber) > 0)
	note("state file that was replaced gets a vote", m.isMaster() && changed && e.replacedVotes(now) > e.replacedVotes(was))
	note("vote of a lost state file is taken away", m.isMaster() && changed && e.spent["wipe"] > 0 && len(now.Voters) < len(was.Voters))
	note("operator's statement reaches a node with the old record", now.Term >= 100 && was.Term < 100 && next.kind == "back")
	note("node leaves when the others can elect", next.kind == "leaves" && m.phase() == PhaseAway && len(now.Voters) == 3)
	note("node that has left gets its vote back", m.isMaster() && changed && e.spent["join"] > 0 && len(now.Voters) > len(was.Voters))
	if next.message == nil {
		return
	}
	message := *next.message
	newer := message.Record.Compare(was.RecordNumber) > 0
	note("message of a replaced state file comes late", message.Voter != 0 && message.Voter != e.sites[e.index(message.From)].machine.state.Voter)
	note("renewal with an older record is refused", message.Kind == KindRenew && message.Record.Compare(was.RecordNumber) < 0 && message.Record.Version > 0 && !changed)
	note("candidate with an older record is refused", message.Kind == KindVote && message.Record.Compare(was.RecordNumber) < 0 && message.Record.Version > 0 && message.Term > before.states[i].Term)
	note("candidate takes the newer record of a voter", message.Refusal == RefusalRecord && newer && changed && !led)
	note("record of a mastership that is over is stored", message.Kind == KindRenew && changed && !e.sites[e.index(message.From)].machine.isMaster())
	note("newer record is not stored while promised to another", message.Kind == KindRenew && newer && !changed)
	note("record that follows from an older one than the newest is overtaken", message.Kind == KindRenew && changed && message.Term > was.Term && was.Version > 1 && e.records.bases[message.Term].Compare(was.RecordNumber) < 0)
}

// replacedVotes counts the votes of state files that were created during the exploration.
func (e *exploredState) replacedVotes(record Record) (count int) {
	for _, v := range record.Voters {
		if v.ID > VoterID(len(e.sites)) {
			count += v.Votes
		}
	}

	return count
}
