package wire

import (
	"encoding/binary"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Version 2 adds fields after those of version 1. Each has a tag, the length of its value, and the value.
// Tags rise, and fields that are zero are omitted. A reader skips unknown tags.
//
// A new field needs a new tag. Older nodes ignore it, so their behavior must be safe without it. Otherwise
// it needs a new version: nodes then send the newest version that the receiver reads, and use the field
// when all nodes read it (serfcmm/election/upgrade.go).
const (
	tagVoter     = 1  // 8 bytes
	tagCluster   = 2  // 8 bytes
	tagRecord    = 3  // term and version, as varints
	tagVotes     = 4  // 9 bytes for each voter: its ID and its number of votes
	tagLeaving   = 5  // empty
	tagMayLeave  = 6  // empty
	tagReceived  = 7  // a serial, as varint
	tagViceLease = 8  // empty
	tagViceBound = 9  // nanoseconds, as varint
	tagEcho      = 10 // 8 bytes
	tagFeatures  = 11 // a number from 1 to 255, as varint
	tagStamp     = 12 // term and serial, as varints, and 8 bytes of the digest
	tagCommitted = 13 // empty
	tagCaretaker = 14 // empty
	tagFaults    = 15 // a number from 1 to 255, as varint
	tagSummary   = 16 // bytes
	tagPauseLeft = 17 // nanoseconds, as varint
	tagMasterOff = 18 // empty
	tagWindow    = 19 // nanoseconds, as varint
	tagExtends   = 20 // a serial, as varint
	tagRight     = 21 // a number from 1 to 255, as varint
	tagResigns   = 22 // a number from 1 to 255, as varint
	tagBackoff   = 23 // empty
	tagStale     = 24 // empty

	newestTag = tagStale
	voteSize  = 9
)

func appendFields(dst []byte, m *election.Message) []byte {
	if m.Voter != 0 {
		dst = binary.BigEndian.AppendUint64(append(dst, tagVoter, 8), uint64(m.Voter))
	}
	if m.Cluster != 0 {
		dst = binary.BigEndian.AppendUint64(append(dst, tagCluster, 8), uint64(m.Cluster))
	}
	if m.Record != (election.RecordNumber{}) {
		dst = append(dst, tagRecord, 0)
		begin := len(dst)
		dst = binary.AppendUvarint(dst, uint64(m.Record.Term))
		dst = binary.AppendUvarint(dst, uint64(m.Record.Version))
		dst[begin-1] = byte(len(dst) - begin)
	}
	if len(m.Votes) > 0 {
		dst = append(dst, tagVotes)
		dst = binary.AppendUvarint(dst, uint64(len(m.Votes)*voteSize))
		for _, vote := range m.Votes {
			dst = append(binary.BigEndian.AppendUint64(dst, uint64(vote.ID)), vote.Votes)
		}
	}
	if m.Leaving {
		dst = append(dst, tagLeaving, 0)
	}
	if m.MayLeave {
		dst = append(dst, tagMayLeave, 0)
	}
	dst = appendNumberField(dst, tagReceived, m.Received)
	if m.HasViceLease {
		dst = append(dst, tagViceLease, 0)
	}
	dst = appendNumberField(dst, tagViceBound, uint64(m.ViceBound))
	if m.Echo != 0 {
		dst = binary.BigEndian.AppendUint64(append(dst, tagEcho, 8), m.Echo)
	}

	return appendNumberField(appendRegisterFields(dst, m), tagFaults, uint64(m.Readiness.Faults))
}

// appendSummary appends the summary if it fits into room bytes.
func appendSummary(dst []byte, summary string, room int) []byte {
	const head = 3 // the tag and the length
	if summary == "" || head+len(summary) > room {
		return dst
	}

	return append(binary.AppendUvarint(append(dst, tagSummary), uint64(len(summary))), summary...)
}

// appendLaterFields appends the fields that follow the summary.
func appendLaterFields(dst []byte, m *election.Message) []byte {
	dst = appendNumberField(dst, tagPauseLeft, uint64(m.PauseLeft))
	if m.MasterIsOff {
		dst = append(dst, tagMasterOff, 0)
	}
	dst = appendNumberField(dst, tagWindow, uint64(m.Window))
	dst = appendNumberField(dst, tagExtends, m.Extends)
	dst = appendNumberField(dst, tagRight, uint64(m.Right))
	dst = appendNumberField(dst, tagResigns, uint64(m.Resignation))
	if m.Readiness.InBackoff {
		dst = append(dst, tagBackoff, 0)
	}
	if m.Readiness.IsStale {
		dst = append(dst, tagStale, 0)
	}

	return dst
}

func appendRegisterFields(dst []byte, m *election.Message) []byte {
	dst = appendNumberField(dst, tagFeatures, uint64(m.Features))
	if m.Stamp != (election.Stamp{}) {
		dst = append(dst, tagStamp, 0)
		begin := len(dst)
		dst = binary.AppendUvarint(dst, uint64(m.Stamp.Term))
		dst = binary.AppendUvarint(dst, m.Stamp.Serial)
		dst = binary.BigEndian.AppendUint64(dst, m.Stamp.Digest)
		dst[begin-1] = byte(len(dst) - begin)
	}
	if m.Committed {
		dst = append(dst, tagCommitted, 0)
	}
	if m.Caretaker {
		dst = append(dst, tagCaretaker, 0)
	}

	return dst
}

// appendNumberField appends a field with a varint, unless that is zero.
func appendNumberField(dst []byte, tag byte, number uint64) []byte {
	if number == 0 {
		return dst
	}
	dst = append(dst, tag, 0)
	begin := len(dst)
	dst = binary.AppendUvarint(dst, number)
	dst[begin-1] = byte(len(dst) - begin)

	return dst
}

func readFields(r *reader, m *election.Message) {
	for last := byte(0); r.rest != ""; {
		tag := r.byte()
		value := r.bytes(r.uvarint())
		if r.broken != "" {
			return
		}
		if tag <= last {
			r.fail("a field is out of order")

			return
		}
		last = tag
		known := reader{rest: value}
		readField(&known, tag, m)
		if known.broken == "" && tag <= newestTag && known.rest != "" {
			known.fail("a field is too long")
		}
		if known.broken != "" {
			r.fail(known.broken)
		}
	}
}

func readField(r *reader, tag byte, m *election.Message) {
	switch tag {
	case tagVoter:
		m.Voter = election.VoterID(r.fixed())
	case tagCluster:
		m.Cluster = election.ClusterID(r.fixed())
	case tagRecord:
		term, version := r.uvarint(), r.uvarint()
		if version > 1<<32-1 || term == 0 && version == 0 {
			r.fail("an invalid record number")
		}
		m.Record = election.RecordNumber{Term: election.Term(term), Version: uint32(version)}
	case tagVotes:
		count := len(r.rest) / voteSize
		if count == 0 || count > election.MaxVoters {
			r.fail("no voters or too many")

			return
		}
		m.Votes = make([]election.VoteShare, count)
		for i := range m.Votes {
			m.Votes[i] = election.VoteShare{ID: election.VoterID(r.fixed()), Votes: r.byte()}
		}
	case tagLeaving:
		m.Leaving = true
	case tagMayLeave:
		m.MayLeave = true
	case tagReceived:
		if m.Received = r.uvarint(); m.Received == 0 {
			r.fail("a zero serial")
		}
	case tagViceLease:
		m.HasViceLease = true
	case tagViceBound:
		if m.ViceBound = time.Duration(r.uvarint()); m.ViceBound <= 0 {
			r.fail("an invalid bound for the lease of the vice")
		}
	case tagEcho:
		m.Echo = r.fixed()
	case tagSummary:
		m.Summary = r.bytes(uint64(len(r.rest)))
	case tagFaults:
		faults := r.uvarint()
		if faults == 0 || faults > 1<<8-1 {
			r.fail("an invalid number of faults")
		}
		m.Readiness.Faults = uint8(faults)
	default:
		readRegisterField(r, tag, m)
	}
}

func readRegisterField(r *reader, tag byte, m *election.Message) {
	switch tag {
	case tagFeatures:
		features := r.uvarint()
		if features == 0 || features > 1<<8-1 {
			r.fail("invalid features")
		}
		m.Features = uint8(features)
	case tagStamp:
		m.Stamp = election.Stamp{Term: election.Term(r.uvarint()), Serial: r.uvarint()}
		if digest := r.bytes(8); len(digest) == 8 {
			m.Stamp.Digest = binary.BigEndian.Uint64([]byte(digest))
		}
		if m.Stamp.Serial == 0 {
			r.fail("a stamp without a serial")
		}
	case tagCommitted:
		m.Committed = true
	case tagCaretaker:
		m.Caretaker = true
	case tagPauseLeft:
		if m.PauseLeft = time.Duration(r.uvarint()); m.PauseLeft <= 0 {
			r.fail("an invalid rest of a pause")
		}
	case tagMasterOff:
		m.MasterIsOff = true
	default:
		readRightField(r, tag, m)
	}
}

func readRightField(r *reader, tag byte, m *election.Message) {
	switch tag {
	case tagWindow:
		if m.Window = time.Duration(r.uvarint()); m.Window <= 0 {
			r.fail("an invalid window")
		}
	case tagExtends:
		if m.Extends = r.uvarint(); m.Extends == 0 {
			r.fail("a zero serial")
		}
	case tagRight:
		right := r.uvarint()
		if right == 0 || right > 1<<8-1 {
			r.fail("an invalid state of a right")
		}
		m.Right = election.RightState(right)
	case tagResigns:
		resignation := r.uvarint()
		if resignation == 0 || resignation > 1<<8-1 {
			r.fail("an invalid resignation")
		}
		m.Resignation = election.Resignation(resignation)
	case tagBackoff:
		m.Readiness.InBackoff = true
	case tagStale:
		m.Readiness.IsStale = true
	}
}

// bytes returns the next length bytes.
func (r *reader) bytes(length uint64) string {
	if length > uint64(len(r.rest)) {
		r.fail("a field is cut short")

		return ""
	}
	text := r.rest[:length]
	r.rest = r.rest[length:]

	return text
}

// fixed decodes an ID of 8 bytes and rejects zero.
func (r *reader) fixed() uint64 {
	text := r.bytes(8)
	if len(text) < 8 {
		return 0
	}
	number := binary.BigEndian.Uint64([]byte(text))
	if number == 0 {
		r.fail("a zero ID")
	}

	return number
}
