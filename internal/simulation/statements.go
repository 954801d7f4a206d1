package simulation

import (
	"context"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// A node that was declared off may return at any time. The statement becomes a lie only if that node is elected while it cannot ask any
// node that knows better. No protocol could prevent that, short of electing nobody after a blackout.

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

// pullPlugs switches off the nodes that a machine cannot reach, so that a statement about them is true.
func (o *operator) pullPlugs(m *machine) {
	for _, other := range o.world.machines {
		if other != m && other.system != nil && !other.talksTo(m) {
			o.world.judge.noteFault()
			other.powerOff()
		}
	}
}

// declareOff records the statement that the nodes which the machine does not reach are off.
func (o *operator) declareOff(m *machine) {
	o.nodes[m.index].absence = nil
	for _, other := range o.world.resolve("all") {
		if other != m && !other.talksTo(m) {
			o.noteAbsence(other)
			o.hasLied = o.hasLied || other.system != nil
		}
	}
	o.world.judge.forgetClusterState()
}

func (o *operator) noteAbsence(m *machine) {
	o.nodes[m.index].absence = &absence{record: m.savedRecord()}
	o.world.judge.noteEvent(m, "declared-off")
}

// declareGone records the statement about a named node that runs. It is true of one that has lost its state or cannot save it.
func (o *operator) declareGone(named, by *machine) {
	_, wasWiped := o.world.judge.node(named).events["wiped"]
	switch {
	case named != by && !named.talksTo(by), !wasWiped && named.hasGoodDisk():
		o.hasLied = true
	case !wasWiped:
		o.noteAbsence(named)
	}
}

// checkStatements follows the nodes that were declared off.
func (o *operator) checkStatements() {
	w, now := o.world, o.world.now()
	for _, m := range w.machines {
		a := o.nodes[m.index].absence
		if a == nil {
			continue
		}
		switch canAsk := w.find(func(other *machine) bool { return o.canTell(other, m, a) }) != nil; {
		case m.agent() == nil:
			a.contactSince = 0
		case !canAsk:
			a.contactSince, a.cutAt = 0, now
		case a.contactSince == 0:
			a.contactSince = now
		case now-a.contactSince > w.judge.calmTime() && m.hasGoodDisk():
			o.nodes[m.index].absence = nil
		}
		isElected := m.hasLease() || m.savedRecord().Term > a.record.Term && m.state.vote.Master.Node == election.NodeID(m.name)
		if isElected && a.cutAt != 0 && now-a.cutAt <= w.judge.calmTime() && !o.hasLied {
			w.log("%s was declared off, and is elected while it can ask no member", m.name)
			o.hasLied = true
		}
	}
}

// canTell reports whether a member knows of a later record than a node that was declared off, and can answer it. That asks only the nodes
// in its table. If it was removed or has outdated keys, it asks over TCP.
func (o *operator) canTell(member, m *machine, a *absence) bool {
	if member == m || o.nodes[member.index].absence != nil || member.savedRecord().Compare(a.record) <= 0 || member.agent() == nil ||
		member.system.process.hasLeft() || !m.hasClearLink(member) || !m.settings().Lists(member.name) {
		return false
	}

	return !member.has(faultPortClosed) || member.listener() != nil && m.listener() != nil && member.listener().accepts(m.listener())
}

// switchOffAsTold follows the refusal of a statement that says to switch a node off, if that has power without answering or a dead disk.
func (o *operator) switchOffAsTold(ctx context.Context, refusal error) bool {
	m := o.world.machine(nodePattern.FindString(refusal.Error()))
	if m == nil || !strings.Contains(refusal.Error(), "switch it off") || !strings.Contains(refusal.Error(), "has power") && m.hasGoodDisk() {
		return false
	}
	o.world.judge.noteFault()
	m.powerOff()

	return o.world.sleep(ctx, o.world.judge.calmTime())
}
