package simulation

import (
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// The operator states that a node is off, and stays off until it can reach a node of the cluster. That is false if the node has power,
// or runs while no cable leads to a running member. Even then the verdict continues unless that node is elected.

// absence is what the judge knows of a node that was declared off.
type absence struct {
	// record is the one that it had then.
	record election.RecordNumber
	// contactSince is the start of its contact with a member, or 0. cutAt is when it last ran without one.
	contactSince, cutAt time.Duration
}

func (m *machine) savedRecord() election.RecordNumber {
	if m.state.vote == nil {
		return election.RecordNumber{}
	}

	return m.state.vote.Record.RecordNumber
}

// declareOff records the statement on a machine that the named ones are off. It is also true of one that answers, if that has lost its
// state or cannot save it.
func (o *operator) declareOff(by *machine, isNamed func(*machine) bool) {
	j := &o.world.judge
	o.nodes[by.index].absence = nil
	for _, m := range o.world.resolve("all") {
		isSilent := m != by && !m.talksTo(by)
		if !isNamed(m) || !isSilent && j.hasSeen(m, "wiped") {
			continue
		}
		o.nodes[m.index].absence = &absence{record: m.savedRecord()}
		o.hasLied = o.hasLied || m.system != nil && (isSilent || !m.has(faultDiskReadOnly))
		j.noteEvent(m, "declared-off")
	}
	j.forgetClusterState()
}

// followAbsences notes once a second whether the nodes that were declared off can reach a member.
func (o *operator) followAbsences() {
	w, now := o.world, o.world.now()
	for _, m := range w.machines {
		isInReach := func(member *machine) bool {
			return o.nodes[member.index].absence == nil && member.listener() != nil && member.agent() != nil && m.hasClearLink(member) &&
				member.savedRecord().Compare(o.nodes[m.index].absence.record) > 0
		}
		switch a := o.nodes[m.index].absence; {
		case a == nil:
		case m.agent() == nil:
			a.contactSince = 0
		case w.find(isInReach) == nil:
			a.contactSince, a.cutAt = 0, now
		case a.contactSince == 0:
			a.contactSince = now
		case now-a.contactSince > w.judge.calmTime() && m.hasGoodDisk():
			o.nodes[m.index].absence = nil
		}
	}
}

// checkStatements looks for a node that was declared off, and is elected while it can reach no member.
func (o *operator) checkStatements() {
	w := o.world
	for _, m := range w.machines {
		a := o.nodes[m.index].absence
		if a == nil || a.cutAt == 0 || w.now()-a.cutAt > w.judge.calmTime() || o.hasLied {
			continue
		}
		if o.hasLied = m.hasLease() || m.savedRecord().Term > a.record.Term && m.state.vote.Master.Node == election.NodeID(m.name); o.hasLied {
			w.log("%s was declared off, and is elected while it can reach no member", m.name)
		}
	}
}
