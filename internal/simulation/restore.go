package simulation

import (
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// diskImage is a group's share of a node's whole disk.
type diskImage struct {
	etc    etcFiles
	state  stateDisk
	writes int
}

func (d diskImage) clone() *diskImage {
	d.etc.keys = slices.Clone(d.etc.keys)
	d.etc.keptEdits = slices.Clone(d.etc.keptEdits)
	d.etc.attached = maps.Clone(d.etc.attached)
	d.state.vote = savedVote(d.state.vote)
	d.state.loseUnsynced()

	return &d
}

// backUp keeps what a power cut would leave on the disk.
func (m *machine) backUp() {
	for _, own := range m.views {
		own.backup = diskImage{own.etc, own.state, own.writes}.clone()
	}
}

// restore reboots a machine with an older disk, from a copy of the files or from a snapshot. A node gets its last backup, if it has one.
func (m *machine) restore(step history.Step) {
	m.powerOff()
	for _, own := range m.views {
		own.world.judge.noteLostFiles(own, true)
		if m.isWitness() {
			own.restoreVotes(step)
		} else if own.backup != nil {
			own.restoreImage(own.backup.clone(), !step.Has("snapshot"))
		}
	}
	m.noteWipe()
	m.powerOn()
}

func (m *machine) restoreImage(image *diskImage, isCopy bool) {
	w := m.world
	old := image.state.vote
	last := m.state.vote
	hasLostVotes := old != nil && (last == nil || last.Record.RecordNumber != old.Record.RecordNumber || last.Term != old.Term)
	if len(m.etc.keys) > 0 { // the manual says to copy the present keyring
		image.etc.keys = m.etc.keys
	}
	m.etc = image.etc
	m.state = image.state
	m.writes = image.writes
	m.own = image.etc.settings.Of(w.group)
	if old == nil {
		return
	}
	old.IsCopy = isCopy
	restoredAt := w.now()
	excuseUnless := func(isNoticeable bool) {
		if w.judge.limit("unnoticed-restore", !isNoticeable) {
			w.judge.forgetClusterState()
			w.judge.ledger.isSetLost = true
			w.operator.hasLied = w.operator.hasLied || hasLostVotes
		}
	}
	knowsBetter := func(other *machine) bool {
		return other.state.vote != nil && slices.ContainsFunc(other.state.vote.Seen, func(seen election.SeenMark) bool {
			return seen.IsAfter(election.Mark{Voter: old.Voter, Saves: old.Saves})
		})
	}
	w.after(bootTime-time.Millisecond, func() {
		excuseUnless(m.offAt == restoredAt && w.find(knowsBetter) != nil)
	})
	w.after(bootTime+time.Second, func() {
		isNoticed := m.state.vote == nil || m.state.vote.Voter != old.Voter
		excuseUnless(isNoticed || m.hasGoodDisk() && w.find(func(other *machine) bool { return knowsBetter(other) && m.talksTo(other) }) != nil)
	})
}
