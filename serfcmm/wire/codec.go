package wire

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// flags has a bit for each boolean that is true and for each optional field that follows.
type flags uint16

const (
	flagQualified flags = 1 << iota
	flagUp
	flagUnproven
	flagStarted
	flagComplete
	flagReady
	flagHash
	flagRefusal
	flagRemaining
	flagMasterTerm
	flagMaster
	flagLease
	flagReleased
	flagSuccessors
	flagReached
	flagChanges
)

const (
	headSize = 1 + 1 + len(Origin{})
	// minDatagram is the size of a message with names of one byte and without optional fields.
	minDatagram = headSize + 1 + 2 + 2 + 2 + 1 + 1 + 1
)

// Append appends the encoded message to dst. It does not allocate if dst has MaxSize bytes of free
// capacity. For a message that Check rejects, or a zero origin, it returns dst unchanged and an error.
func Append(dst []byte, envelope *Envelope) ([]byte, error) {
	m := &envelope.Message
	if err := Check(m); err != nil {
		return dst, err
	}
	if envelope.Origin == (Origin{}) {
		return dst, rangeError("origin", "zero")
	}
	has := flagsOf(m)
	begin := len(dst)
	dst = append(dst, Mark, Version)
	dst = append(dst, envelope.Origin[:]...)
	dst = append(dst, byte(m.Kind))
	dst = binary.BigEndian.AppendUint16(dst, uint16(has))
	dst = appendText(dst, m.From)
	dst = appendText(dst, m.To)
	dst = binary.AppendUvarint(dst, uint64(m.Term))
	dst = binary.AppendUvarint(dst, uint64(m.Round))
	dst = binary.AppendUvarint(dst, m.Serial)
	if has&flagHash != 0 {
		dst = appendText(dst, m.Hash)
	}
	if has&flagRefusal != 0 {
		dst = append(dst, byte(m.Refusal))
	}
	dst = appendNumber(dst, uint64(m.Remaining))
	dst = appendNumber(dst, uint64(m.MasterTerm))
	if has&flagMaster != 0 {
		dst = appendText(dst, m.Master)
	}
	dst = appendNumber(dst, uint64(m.Lease))
	dst = appendNumber(dst, uint64(m.Released))
	if has&flagSuccessors != 0 {
		dst = appendText(dst, m.Target)
		dst = appendText(dst, m.Vice)
	}
	if has&flagReached != 0 {
		dst = binary.AppendVarint(dst, int64(m.Progress.Reached))
	}
	if has&flagChanges != 0 {
		dst = append(dst, byte(len(m.MasterChanges)))
		for _, age := range m.MasterChanges {
			dst = binary.AppendUvarint(dst, uint64(age))
		}
	}
	dst = appendFields(dst, m)
	size := len(appendLaterFields(dst, m)) - begin
	var buffer [maxMarks]byte
	marks := appendMarks(buffer[:0], m, MaxSize-size)
	room := MaxSize - len(marks)
	dst = appendLaterFields(appendSummary(dst, tagSummary, m.Summary, room-size), m)
	dst = append(appendSummary(dst, tagCause, m.SummaryCause, room-(len(dst)-begin)), marks...)

	return dst, nil
}

func flagsOf(m *election.Message) flags {
	var has flags
	set := func(flag flags, holds bool) {
		if holds {
			has |= flag
		}
	}
	set(flagQualified, m.Readiness.Qualified)
	set(flagUp, m.Readiness.Up)
	set(flagUnproven, m.Unproven)
	set(flagStarted, m.Progress.Started)
	set(flagComplete, m.Progress.Complete)
	set(flagReady, m.Progress.Ready)
	set(flagHash, m.Hash != "")
	set(flagRefusal, m.Refusal != 0)
	set(flagRemaining, m.Remaining != 0)
	set(flagMasterTerm, m.MasterTerm != 0)
	set(flagMaster, m.Master != "")
	set(flagLease, m.Lease != 0)
	set(flagReleased, m.Released != 0)
	set(flagSuccessors, m.Target != "" || m.Vice != "")
	set(flagReached, m.Progress.Reached != 0)
	set(flagChanges, len(m.MasterChanges) > 0)

	return has
}

func appendText[T ~string](dst []byte, text T) []byte {
	return append(append(dst, byte(len(text))), text...)
}

// appendNumber omits a zero, which the flags already express.
func appendNumber(dst []byte, number uint64) []byte {
	if number == 0 {
		return dst
	}

	return binary.AppendUvarint(dst, number)
}

// Decode decodes one datagram. The result shares no memory with it. The error is ErrSize, ErrForeign,
// ErrVersion, ErrMalformed or ErrRange.
func Decode(datagram []byte) (Envelope, error) {
	switch {
	case len(datagram) > 0 && datagram[0] != Mark:
		return Envelope{}, ErrForeign
	case len(datagram) > 1 && (datagram[1] < version1 || datagram[1] > Version):
		return Envelope{}, fmt.Errorf("%w: %d, this node reads versions %d to %d", ErrVersion, datagram[1], version1, Version)
	case len(datagram) < minDatagram || len(datagram) > MaxSize:
		return Envelope{}, fmt.Errorf("%w: %d bytes, want %d to %d", ErrSize, len(datagram), minDatagram, MaxSize)
	}
	var envelope Envelope
	copy(envelope.Origin[:], datagram[2:headSize])
	// Copy the datagram once. All names are substrings of the copy.
	r := reader{rest: string(datagram[headSize:])}
	envelope.Message.IsVersion1 = datagram[1] == version1
	readMessage(&r, &envelope.Message)
	readFields(&r, &envelope.Message)
	switch {
	case r.broken != "":
		return Envelope{}, fmt.Errorf("%w: %s", ErrMalformed, r.broken)
	case r.rest != "":
		return Envelope{}, fmt.Errorf("%w: %d extra bytes", ErrMalformed, len(r.rest))
	case envelope.Origin == (Origin{}):
		return Envelope{}, rangeError("origin", "zero")
	}
	if err := Check(&envelope.Message); err != nil {
		return Envelope{}, err
	}

	return envelope, nil
}

func readMessage(r *reader, m *election.Message) {
	m.Kind = election.Kind(r.byte())
	has := flags(r.byte())<<8 | flags(r.byte())
	is := func(flag flags) bool { return has&flag != 0 }
	m.From = election.NodeID(r.text(election.MaxName))
	m.To = election.NodeID(r.text(election.MaxName))
	m.Term = election.Term(r.uvarint())
	m.Round = election.Round(r.uvarint())
	m.Serial = r.uvarint()
	m.Readiness = election.Readiness{Qualified: is(flagQualified), Up: is(flagUp)}
	m.Unproven = is(flagUnproven)
	m.Progress = election.Progress{Started: is(flagStarted), Complete: is(flagComplete), Ready: is(flagReady)}
	if is(flagHash) {
		m.Hash = r.text(election.MaxHash)
	}
	if is(flagRefusal) {
		m.Refusal = election.Refusal(r.byte())
	}
	if is(flagRemaining) {
		m.Remaining = r.duration()
	}
	if is(flagMasterTerm) {
		m.MasterTerm = election.Term(r.uvarint())
	}
	if is(flagMaster) {
		m.Master = election.NodeID(r.text(election.MaxName))
	}
	if is(flagLease) {
		m.Lease = r.duration()
	}
	if is(flagReleased) {
		m.Released = election.Term(r.uvarint())
	}
	if is(flagSuccessors) {
		m.Target = election.NodeID(r.text(election.MaxName))
		m.Vice = election.NodeID(r.text(election.MaxName))
	}
	if is(flagReached) {
		m.Progress.Reached = r.level()
	}
	if is(flagChanges) {
		m.MasterChanges = r.durations()
	}
	if r.broken == "" && flagsOf(m) != has {
		r.fail("a flagged field is empty")
	}
}

// reader decodes a message. After the first error all methods return zero values.
type reader struct {
	rest   string
	broken string
}

func (r *reader) fail(why string) {
	if r.broken == "" {
		r.broken = why
		r.rest = ""
	}
}

func (r *reader) byte() byte {
	if r.rest == "" {
		r.fail("cut short")

		return 0
	}
	b := r.rest[0]
	r.rest = r.rest[1:]

	return b
}

func (r *reader) text(limit int) string {
	length := int(r.byte())
	if length > limit || length > len(r.rest) {
		r.fail("a text is too long")

		return ""
	}

	return r.bytes(uint64(length))
}

// uvarint decodes a number and rejects any but its shortest encoding.
func (r *reader) uvarint() uint64 {
	var number uint64
	for shift := 0; shift < 64; shift += 7 {
		b := r.byte()
		if shift == 63 && b > 1 || shift > 0 && b == 0 {
			break
		}
		number |= uint64(b&0x7f) << shift
		if b < 0x80 {
			return number
		}
	}
	r.fail("a number is too long")

	return 0
}

func (r *reader) duration() time.Duration {
	number := r.uvarint()
	if number > uint64(election.Endless) {
		r.fail("a duration is too long")

		return 0
	}

	return time.Duration(number)
}

func (r *reader) level() int16 {
	number := r.uvarint()
	if number > 1<<16-1 {
		r.fail("a level is too high")

		return 0
	}

	return int16(number>>1) ^ -int16(number&1)
}

func (r *reader) durations() []time.Duration {
	count := int(r.byte())
	if count > election.MaxChanges || count > len(r.rest) {
		r.fail("too many changes")

		return nil
	}
	all := make([]time.Duration, 0, count)
	for range count {
		all = append(all, r.duration())
	}

	return all
}
