package witness

import (
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// While a node is connected, the voter saves at least every markInterval. That tests the disk, and makes every older backup detectable.
// After a fault of the disk it does so every retryInterval.
const (
	markInterval  = time.Minute
	retryInterval = 5 * time.Second
)

// saver runs one save at a time.
type saver struct {
	// newest is the last state that the machine has asked to save. isAwaited reports that no save of it has begun.
	newest       election.State
	newestProofs Proofs
	isAwaited    bool
	// saving is the voter of the running save, or 0 if that is forgotten. isForMachine reports that the machine waits for it.
	isSaving, isForMachine bool
	saving                 election.VoterID
	savingSince, saveAt    election.Instant
	// savedVoter and saves are on the disk.
	savedVoter election.VoterID
	saves      uint64
	disk       Disk
	// candidate is the last node that has asked for a pre-vote. It counts as waiting until candidateUntil.
	candidate      election.NodeID
	candidateUntil election.Instant
}

// watchCandidate tests the disk once a lease while a master lives beside a candidate that does not hear it. That master may let go, and
// nobody would be elected again with a failed disk. An ordinary takeover has no such renewals, so no test delays its vote.
func (v *Voter) watchCandidate(m *election.Message) {
	const leases = 3 // a refused candidate asks again when the promise to the master would end
	isContested := m.From != v.candidate && v.now < v.candidateUntil
	switch {
	case m.Kind == election.KindPreVote:
		v.candidate = m.From
		v.candidateUntil = v.now.Add(leases * v.config.Lease)
	case m.Kind == election.KindRenew && isContested && v.disk == DiskWorks:
		v.saveAt = min(v.saveAt, v.savingSince.Add(v.config.Lease))
	}
}

// slowAt is when the running save has taken so long that an election may fail.
func (v *Voter) slowAt() election.Instant { return v.savingSince.Add(v.config.CeaseAfter / 2) }

func (v *Voter) saveDeadline() election.Instant {
	switch {
	case v.isSaving && v.disk == DiskWorks:
		return v.slowAt()
	case v.isSaving || len(v.sessions) == 0 || v.newest.Voter == 0:
		return election.Forever
	default:
		return v.saveAt
	}
}

func (v *Voter) maintainSaves() {
	switch isDue := v.now >= v.saveDeadline(); {
	case v.isSaving && isDue:
		v.setDisk(DiskSlow)
	case !v.isSaving && (isDue || v.isAwaited):
		v.isSaving = true
		v.isForMachine = v.isAwaited
		v.isAwaited = false
		v.saving = v.newest.Voter
		v.savingSince = v.now
		if state := v.machine.State(); state.Record.RecordNumber == v.newest.Record.RecordNumber && state.Value.Stamp == v.newest.Value.Stamp {
			v.newestProofs = v.proofs // a rotation of the keys changes them
		}
		v.out.Save = &Saved{State: v.newest, Data: []byte(v.newest.Value.Data), Proofs: v.newestProofs, Saves: v.saves + 1}
		v.out.Save.State.Value.Data = ""
	}
}

// SaveEnded reports the end of Output.Save, with DiskWorks if it has succeeded.
func (v *Voter) SaveEnded(now election.Instant, result Disk) *Output {
	v.begin(now)
	var event election.Event = election.PersistFailed{}
	if result == DiskWorks {
		event = election.Persisted{}
		if v.saving != 0 {
			v.savedVoter = v.saving
			v.saves++
		}
		if v.now >= v.slowAt() {
			result = DiskSlow
		}
	}
	v.setDisk(result)
	v.isSaving = false
	v.saveAt = v.now.Add(markInterval)
	if result != DiskWorks {
		v.saveAt = v.now.Add(retryInterval)
	}
	if v.isForMachine {
		v.perform(v.machine.Step(v.now, event))
	}

	return v.end()
}

func (v *Voter) setDisk(disk Disk) {
	if disk != v.disk {
		v.disk = disk
		v.out.Notes = append(v.out.Notes, "the disk "+disk.String())
	}
}
