package wire

import (
	"encoding/binary"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Tagged fields follow those that the flags announce. Each has a tag, the length of its value, and the value.
// Tags rise, and fields that are zero are omitted. A reader skips unknown tags.
//
// A new field needs a new tag. Older nodes ignore it, so their behavior must be safe without it. Otherwise
// it needs a new version: nodes then send the newest version that the receiver reads, and use the field
// when all nodes read it.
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
	tagCause     = 25 // bytes
	tagSaves     = 26 // a count, as varint
	tagSeenVoter = 27 // an ID, as varint
	tagSeenSaves = 28 // a count, as varint
	tagCopy      = 29 // empty
	tagRestarts  = 30 // a count of 32 bits, as varint
	tagRank      = 31 // a number from 1 to 255, as varint

	newestTag = tagRank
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
	dst = appendFlagField(dst, tagLeaving, m.Leaving)
	dst = appendFlagField(dst, tagMayLeave, m.MayLeave)
	dst = appendNumberField(dst, tagReceived, m.Received)
	dst = appendFlagField(dst, tagViceLease, m.HasViceLease)
	dst = appendNumberField(dst, tagViceBound, uint64(m.ViceBound))
	if m.Echo != 0 {
		dst = binary.BigEndian.AppendUint64(append(dst, tagEcho, 8), m.Echo)
	}

	return appendNumberField(appendRegisterFields(dst, m), tagFaults, uint64(m.Readiness.Faults))
}

// appendSummary appends a part of the summary if it fits into room bytes.
func appendSummary(dst []byte, tag byte, summary string, room int) []byte {
	const head = 3 // the tag and the length
	if summary == "" || head+len(summary) > room {
		return dst
	}

	return append(binary.AppendUvarint(append(dst, tag), uint64(len(summary))), summary...)
}

// appendLaterFields appends the fields that follow the summary.
func appendLaterFields(dst []byte, m *election.Message) []byte {
	dst = appendNumberField(dst, tagPauseLeft, uint64(m.PauseLeft))
	dst = appendFlagField(dst, tagMasterOff, m.MasterIsOff)
	dst = appendNumberField(dst, tagWindow, uint64(m.Window))
	dst = appendNumberField(dst, tagExtends, m.Extends)
	dst = appendNumberField(dst, tagRight, uint64(m.Right))
	dst = appendNumberField(dst, tagResigns, uint64(m.Resignation))
	dst = appendFlagField(dst, tagBackoff, m.Readiness.InBackoff)
	return appendFlagField(dst, tagStale, m.Readiness.IsStale)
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
	dst = appendFlagField(dst, tagCommitted, m.Committed)
	return appendFlagField(dst, tagCaretaker, m.Caretaker)
}

// appendFlagField appends an empty field if the flag is set.
func appendFlagField(dst []byte, tag byte, isSet bool) []byte {
	if !isSet {
		return dst
	}
	return append(dst, tag, 0)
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
		term := r.uvarint()
		version := r.uvarint()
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
		m.Received = r.positive(maxNumber, "a zero serial")
	case tagViceLease:
		m.HasViceLease = true
	case tagViceBound:
		m.ViceBound = time.Duration(r.positive(maxDuration, "an invalid bound for the lease of the vice"))
	case tagEcho:
		m.Echo = r.fixed()
	case tagSummary:
		m.Summary = r.bytes(uint64(len(r.rest)))
	case tagFaults:
		m.Readiness.Faults = uint8(r.positive(maxByte, "an invalid number of faults"))
	case tagFeatures:
		m.Features = uint8(r.positive(maxByte, "invalid features"))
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
		m.PauseLeft = time.Duration(r.positive(maxDuration, "an invalid rest of a pause"))
	case tagMasterOff:
		m.MasterIsOff = true
	case tagWindow:
		m.Window = time.Duration(r.positive(maxDuration, "an invalid window"))
	case tagExtends:
		m.Extends = r.positive(maxNumber, "a zero serial")
	case tagRight:
		m.Right = election.RightState(r.positive(maxByte, "an invalid state of a right"))
	case tagResigns:
		m.Resignation = election.Resignation(r.positive(maxByte, "an invalid resignation"))
	case tagBackoff:
		m.Readiness.InBackoff = true
	case tagStale:
		m.Readiness.IsStale = true
	case tagCause:
		m.SummaryCause = r.bytes(uint64(len(r.rest)))
	case tagRestarts:
		m.Progress.Restarts = uint32(r.positive(1<<32-1, "an invalid count of restarts"))
	case tagRank:
		m.Progress.RestartRank = uint8(r.positive(maxByte, "an invalid rank"))
	default:
		readMarksField(r, tag, &m.Marks)
	}
}

// The highest numbers that the types of the fields hold.
const maxByte, maxDuration, maxNumber = 1<<8 - 1, 1<<63 - 1, 1<<64 - 1

// positive decodes a number from 1 to highest, and fails with why for any other.
func (r *reader) positive(highest uint64, why string) uint64 {
	number := r.uvarint()
	if number == 0 || number > highest {
		r.fail(why)
	}
	return number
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
