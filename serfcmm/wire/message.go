package wire

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// Mark is the first byte of every election datagram. Serf's message types begin at 0.
	Mark = 0xC5
	// Version is the version of the format that Append writes.
	Version = 2
	// version1 lacks the tagged fields. Decode reads it, so that the election notices a master that sends it.
	version1 = 1
	// MaxSize limits a datagram, so that it fits one unfragmented packet with encryption. The largest
	// message is shorter.
	MaxSize = 1200
	// MaxTerm limits a term, so that a forged message cannot exhaust the numbers. A new master every
	// millisecond would reach it after 8900 years.
	MaxTerm election.Term = 1 << 48
	// MaxLevel limits Progress.Reached. The lowest value is -1, the last level.
	MaxLevel = 999

	lastLevel = -1
	maxRound  = election.Round(1<<63 - 1)
	maxSerial = 1<<63 - 1
)

// Origin identifies a machine by a digest of its machine ID, independent of the node name. No datagram has
// the zero value.
type Origin [8]byte

// Envelope is an election message with the machine that sent it.
type Envelope struct {
	Origin  Origin
	Message election.Message
}

// Check returns ErrRange with the field and its value if the message has an unknown kind, a text over its
// limit, or a number out of range.
func Check(m *election.Message) error {
	switch {
	case m.Kind <= election.KindUnknown || m.Kind > election.KindReport:
		return rangeError("kind", m.Kind)
	case m.Refusal > election.RefusalRecord:
		return rangeError("refusal", m.Refusal)
	case m.From == "" || len(m.From) > election.MaxName:
		return rangeError("sender name length", len(m.From))
	case m.To == "" || len(m.To) > election.MaxName:
		return rangeError("receiver name length", len(m.To))
	case len(m.Hash) > election.MaxHash:
		return rangeError("hash length", len(m.Hash))
	case len(m.Master) > election.MaxName, len(m.Target) > election.MaxName, len(m.Vice) > election.MaxName:
		return rangeError("name length", max(len(m.Master), len(m.Target), len(m.Vice)))
	case m.Term > MaxTerm, m.MasterTerm > MaxTerm, m.Released > MaxTerm:
		return rangeError("term", max(m.Term, m.MasterTerm, m.Released))
	case m.Round > maxRound:
		return rangeError("round", m.Round)
	case m.Serial > maxSerial, m.Received > maxSerial, m.Extends > maxSerial:
		return rangeError("serial", max(m.Serial, m.Received, m.Extends))
	case m.Remaining < 0, m.PauseLeft < 0:
		return rangeError("remaining time", min(m.Remaining, m.PauseLeft))
	case m.Lease < 0, m.ViceBound < 0, m.Window < 0:
		return rangeError("lease", min(m.Lease, m.ViceBound, m.Window))
	case m.Progress.Reached < lastLevel || m.Progress.Reached > MaxLevel:
		return rangeError("level", m.Progress.Reached)
	case len(m.MasterChanges) > election.MaxChanges:
		return rangeError("number of master changes", len(m.MasterChanges))
	case len(m.MasterChanges) > 0 && slices.Min(m.MasterChanges) < 0:
		return rangeError("age of a master change", slices.Min(m.MasterChanges))
	}

	return checkVotes(m)
}

func checkVotes(m *election.Message) error {
	switch {
	case m.Record.Term > MaxTerm:
		return rangeError("record term", m.Record.Term)
	case m.Stamp.Term > MaxTerm, m.Stamp.Serial > maxSerial, m.Stamp.Serial == 0 && m.Stamp != election.Stamp{}:
		return rangeError("stamp", m.Stamp)
	case len(m.Votes) > election.MaxVoters:
		return rangeError("number of voters", len(m.Votes))
	}
	for i, vote := range m.Votes {
		isRepeated := slices.ContainsFunc(m.Votes[:i], func(v election.VoteShare) bool { return v.ID == vote.ID })
		if vote.ID == 0 || vote.Votes < 1 || vote.Votes > 2 || isRepeated {
			return rangeError("voter", vote)
		}
	}

	return nil
}

func rangeError(what string, value any) error {
	return fmt.Errorf("%w: %s %v", ErrRange, what, value)
}
