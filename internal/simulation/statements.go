package simulation

import (
	"bytes"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// The operator states that a node is off, and stays off until it can reach a node of the cluster. That is false if the node has power,
// or runs while no cable leads to a running member. Even then the verdict continues unless that node is elected, or its old tool
// takes the address.

// absence is what the judge knows of a node that was declared off.
type absence struct {
	// by has got the statement.
	by *machine
	// record is the one that it had then.
	record election.RecordNumber
	// cutAt is when it last ran without a member in reach, or 0.
	cutAt time.Duration
}

func (h *hardware) isDeclaredOff() bool {
	return slices.ContainsFunc(h.views, func(m *machine) bool { return m.absence != nil })
}

func (m *machine) savedRecord() election.RecordNumber {
	if m.state.vote == nil {
		return election.RecordNumber{}
	}

	return m.state.vote.Record.RecordNumber
}

// mustAcceptStatement reports whether the named node is the other one of a pair without data and has been off for a lease and a probe,
// while this one could be master and is not. Without a cluster state it cannot know that there are no data.
func (o *operator) mustAcceptStatement(m *machine, named levels.NodeID) bool {
	j := &o.world.judge
	s := m.settings()
	other := o.world.machine(string(named))
	if other == nil || other.system != nil || len(s.Nodes()) != 2 || !s.Lists(other.name) || s.Has("cssc_witness") || m.agent() == nil {
		return false
	}
	isFree := o.nodes[m.index].lock == lockClear && !o.nodes[m.index].mayHaveLeft() && !m.system.isPreparing && !m.system.process.hasLeft() &&
		!m.isKeptOut() && o.world.now() > j.node(m).keptOutAt+3*time.Second // its check must have passed again

	isInBackoff := j.countServices(m.hasLatentFault) > 0 && m.agent().agent.Status() != nil && m.agent().agent.Status().Barred != nil
	isFree = isFree && !j.mayBeHeldBack(m) && (!isInBackoff || !j.isBeyondPromise())

	return isFree && !m.hasLease() && !j.ever[database] && s.IsEligible(m.name) && s["no_vote"] != m.name && j.reference().Lists(m.name) &&
		m.savedRecord().Version > 0 && m.state.vote.Value.Serial > 0 &&
		(m.hasGoodDisk() || m.servesUnsaved()) && !m.has(faultNoBus) && !m.hasStuckWork() && !m.knowsItsRemoval() && !j.knowsOfHeir(m) &&
		o.world.now() > other.offAt+2*j.longestLease+time.Second
}

// knowsOfHeir reports whether the machine was declared off, and has saved that a node which it has removed has taken over.
func (j *judge) knowsOfHeir(m *machine) bool {
	return j.hasSeen(m, "declared-off") && bytes.Contains(m.cluster().state.durable, []byte(`"taken_over_by"`))
}

// declareOff records the statement on a machine that the named ones are off. It is also true of one that answers, if that has lost its
// state or cannot save it.
func (o *operator) declareOff(by *machine, isNamed func(*machine) bool) {
	j := &o.world.judge
	if !by.hasAbsentMajority() {
		by.absence = nil
	}
	for _, m := range o.world.resolve("all") {
		isSilent := m != by && !m.talksTo(by)
		if !isNamed(m) || !isSilent && j.hasSeen(m, "wiped") {
			continue
		}
		m.absence = &absence{by: by, record: m.savedRecord()}
		o.hasLied = o.hasLied || m.system != nil && (isSilent || !m.has(faultDiskReadOnly))
		j.noteEvent(m, "declared-off")
	}
	j.forgetClusterState()
}

// hasAbsentMajority reports whether the machine talks to a majority of its voters that were all declared off. A statement there founds
// nothing, so it does not replace the earlier one.
func (m *machine) hasAbsentMajority() bool {
	if m.state.vote == nil {
		return false
	}
	reached := 0
	all := 0
	for _, voter := range m.state.vote.Record.Voters {
		if other := m.world.machine(string(voter.Node)); other != nil && other.absence != nil && m.talksTo(other) {
			reached++
		}
		all += voter.Votes
	}

	return reached > 1 && 2*reached > all
}

// checkStatement notes whether a node that was declared off takes over while it can reach no member, or has got their record.
func (o *operator) checkStatement(m *machine) {
	w := o.world
	a := m.absence
	if a == nil || m.agent() == nil || o.hasLied {
		return
	}
	member := w.find(func(other *machine) bool {
		isListed := other == a.by || other.isWitness() || a.by.settings().Lists(other.name) || w.judge.reference().Lists(other.name)

		return isListed && other.absence == nil && other.listener() != nil && other.agent() != nil && m.hasClearLink(other) &&
			other.savedRecord().Compare(a.record) > 0
	})
	if member == nil || m.system.process.peers == nil { // a cluster of one that remembers no other node has no network
		a.cutAt = w.now()
	}
	isElected := m.hasLease() || m.savedRecord().Term > a.record.Term && m.state.vote.Master.Node == election.NodeID(m.name)
	if o.hasLied = (isElected || m.holdsByOldTool()) && a.cutAt != 0 && w.now()-a.cutAt <= w.judge.calmTime(); o.hasLied {
		w.log("%s was declared off, and takes over while it can reach no member", m.name)
	} else if member != nil && m.savedRecord() == member.savedRecord() {
		m.absence = nil
	}
}
