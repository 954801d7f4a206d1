package lease

import (
	"errors"
	"fmt"
	"hash/fnv"

	"github.com/cssc-ha/cssc/internal/base/names"
)

// Path is the file that the agent and its guard share.
const Path = names.LeaseFile

// VicePath is the file with the lease of the vice, which cssc-address reads. Its KillAt is the end of the lease.
const VicePath = names.ViceLeaseFile

// FenceRightPath is the record of the right to power off the master of two voters. Only the next agent reads it.
const FenceRightPath = names.FenceRightFile

// PausePath is the file whose record is held until the end of a pause. cssc-address reads it.
const PausePath = names.PauseFile

// Forever is the end of a lease that does not end.
const Forever = int64(1<<63 - 1)

var (
	// ErrNone says that the file contains no record yet.
	ErrNone = errors.New("no lease was ever recorded")
	// ErrDamaged says that the content of the file is not valid. It proves neither a lease nor the
	// end of one.
	ErrDamaged = errors.New("the lease record is damaged")
	// ErrInUse says that another process has opened the file for writing.
	ErrInUse = errors.New("another process writes the lease record")
)

// Record describes the mastership of this node. Times are nanoseconds of the lease clock, see
// [Clock]. The zero value stands for a node that is not master.
type Record struct {
	// Boot is BootOf the incarnation that wrote the record. A lease of another boot is not valid.
	Boot uint64
	// Term is the term of the mastership.
	Term uint64
	// Held reports that this node is master, or that members of its mastership may still run.
	Held bool
	// SelfFence makes the guard reboot the node if the members cannot be killed in time.
	SelfFence bool
	// From is when the renewal was sent that a majority has answered. Until is the end of the
	// lease. If the lease is not held, Until - From is the length of the next one, or 0 if unknown.
	From, Until int64
	// KillAt is when the guard kills the remaining members. It lies within the kill margin before
	// Until, so that the agent can do it first. A value of 0 or Forever means never. With an Until of Forever, it is how
	// long the members may run without an agent.
	KillAt int64
	// StopAt is when the guard asks systemd to stop the members, or 0. Only an agent that exits sets it. With MayOutlast, the kill waits
	// for that stop, and only the addresses end at KillAt.
	StopAt     int64
	MayOutlast bool

	// Seq numbers the records of one file, and PID is the process that wrote this one. Write sets
	// both.
	Seq uint64
	PID int
}

// BootOf returns the hash of an incarnation that a record contains.
func BootOf(incarnation string) uint64 {
	sum := fnv.New64a()
	_, _ = sum.Write([]byte(incarnation)) // never fails

	return sum.Sum64()
}

// Due reports whether the guard must act at the given time.
func (r Record) Due(now int64) bool {
	return r.Held && r.KillAt != 0 && r.KillAt != Forever && now >= r.KillAt
}

// These are the words of a slot. The stamp is the sequence number, or 0 while the slot is written.
const (
	wordStamp = iota
	wordBoot
	wordTerm
	wordFlags
	wordFrom
	wordUntil
	wordKillAt
	wordPID
	wordSum
	slotWords
)

const (
	flagHeld = 1 << iota
	flagSelfFence
	flagsKnown = flagHeld | flagSelfFence
)

// words returns the content of a slot for the record.
func (r Record) words() [slotWords]uint64 {
	flags := uint64(0)
	if r.Held {
		flags |= flagHeld
	}
	if r.SelfFence {
		flags |= flagSelfFence
	}
	w := [slotWords]uint64{
		wordStamp: r.Seq, wordBoot: r.Boot, wordTerm: r.Term, wordFlags: flags,
		wordFrom: uint64(r.From), wordUntil: uint64(r.Until), wordKillAt: uint64(r.KillAt),
		wordPID: uint64(r.PID),
	}
	w[wordSum] = checksum(&w)

	return w
}

// parseRecord is the inverse of words.
func parseRecord(w *[slotWords]uint64) (Record, error) {
	switch {
	case w[wordSum] != checksum(w):
		return Record{}, fmt.Errorf("%w: its checksum is wrong", ErrDamaged)
	case w[wordFlags]&^flagsKnown != 0:
		return Record{}, fmt.Errorf("%w: unknown flags %#x", ErrDamaged, w[wordFlags])
	}

	return Record{
		Boot: w[wordBoot], Term: w[wordTerm],
		Held: w[wordFlags]&flagHeld != 0, SelfFence: w[wordFlags]&flagSelfFence != 0,
		From: int64(w[wordFrom]), Until: int64(w[wordUntil]), KillAt: int64(w[wordKillAt]),
		Seq: w[wordStamp], PID: int(w[wordPID]),
	}, nil
}

// checksum covers all words before it. Every step is reversible, so a change of a single word
// always changes the sum.
func checksum(w *[slotWords]uint64) uint64 {
	sum := uint64(0x9e3779b97f4a7c15)
	for _, word := range w[:wordSum] {
		sum = (sum ^ word) * 0xff51afd7ed558ccd
		sum ^= sum >> 29
	}

	return sum
}

// The trailer follows a slot. It counts only if its seal matches the slot.
const (
	wordStopAt = iota
	wordMayOutlast
	wordSeal
	trailerWords
)

// trailer returns the trailer for the slot with the given checksum.
func (r Record) trailer(sum uint64) (w [trailerWords]uint64) {
	w[wordStopAt] = uint64(r.StopAt)
	if r.MayOutlast {
		w[wordMayOutlast] = 1
	}
	w[wordSeal] = sum ^ w[wordStopAt] ^ w[wordMayOutlast]

	return w
}

// withTrailer is the inverse of trailer.
func (r Record) withTrailer(w [trailerWords]uint64, sum uint64) Record {
	if w[wordSeal] == sum^w[wordStopAt]^w[wordMayOutlast] {
		r.StopAt = int64(w[wordStopAt])
		r.MayOutlast = w[wordMayOutlast] != 0
	}

	return r
}
