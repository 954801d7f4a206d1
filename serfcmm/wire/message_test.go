package wire

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// full returns a message in which no field is zero.
func full() Envelope {
	return Envelope{
		Origin: Origin{1, 2, 3, 4, 5, 6, 7, 8},
		Message: election.Message{
			Kind: election.KindRenew, From: "n1", To: "n2", Term: 7, Round: 300, Serial: 9, Hash: "abcd",
			Readiness: election.Readiness{Qualified: true, Up: true, Faults: 2, InBackoff: true, IsStale: true}, Refusal: election.RefusalPromised,
			Remaining: 1500 * time.Millisecond, MasterTerm: 6, Master: "n1", Unproven: true, Lease: 2 * time.Second,
			Released: 5, Target: "n3", Vice: "n2",
			Progress:      election.Progress{Reached: 3, Started: true, Complete: true, Ready: true, Restarts: 300, RestartRank: 4},
			MasterChanges: []time.Duration{time.Second, time.Minute},
			Voter:         0x11, Cluster: 0x22, Record: election.RecordNumber{Term: 7, Version: 300},
			Votes: []election.VoteShare{{ID: 0x11, Votes: 2}, {ID: 0x33, Votes: 1}}, Leaving: true, MayLeave: true,
			Received: 300, HasViceLease: true, ViceBound: 10 * time.Second, Echo: 7,
			Features: 1, Stamp: election.Stamp{Term: 7, Serial: 300, Digest: 0x44}, Committed: true, Caretaker: true, Summary: "\x01text",
			SummaryCause: "check n1 web", Marks: election.Marks{Saves: 3, Seen: election.Mark{Voter: 4, Saves: 5}, IsCopy: true},
			PauseLeft: time.Hour, MasterIsOff: true, Window: time.Minute, Extends: 299, Right: election.RightHeld,
			Resignation: election.ResignsStuck,
		},
	}
}

// untagged returns the message without its tagged fields.
func untagged(envelope Envelope) Envelope {
	m := &envelope.Message
	m.Voter, m.Cluster, m.Record, m.Votes, m.Leaving, m.MayLeave = 0, 0, election.RecordNumber{}, nil, false, false
	m.Received, m.HasViceLease, m.ViceBound, m.Echo, m.Summary = 0, false, 0, 0, ""
	m.Features, m.Stamp, m.Committed, m.Caretaker, m.Readiness.Faults = 0, election.Stamp{}, false, false, 0
	m.PauseLeft, m.MasterIsOff, m.Window, m.Extends, m.Right = 0, false, 0, 0, 0
	m.Resignation, m.Readiness.InBackoff, m.Readiness.IsStale, m.SummaryCause = 0, false, false, ""
	m.Marks = election.Marks{}
	m.Progress.Restarts = 0
	m.Progress.RestartRank = 0

	return envelope
}

func encode(t *testing.T, envelope Envelope) []byte {
	t.Helper()
	datagram, err := Append(nil, &envelope)
	if err != nil {
		t.Fatalf("Append(%+v) = %v", envelope, err)
	}

	return datagram
}

// Goal: nodes of different releases understand each other.
// Method: the golden bytes of a message with all fields and one with none. Changing them requires a new
// Version.
func TestMessageBytesAreStable(t *testing.T) {
	t.Parallel()
	cases := []struct {
		name     string
		envelope Envelope
		want     string
	}{
		{
			"every untagged field", untagged(full()),
			"c502" + "0102030405060708" + "05" + "ffff" + "026e31" + "026e32" + "07" + "ac02" + "09" +
				"0461626364" + "01" + "80dea0cb05" + "06" + "026e31" + "80a8d6b907" + "05" + "026e33" + "026e32" + "06" +
				"02" + "8094ebdc03" + "80b09dc2df01",
		},
		{
			"no field",
			Envelope{
				Origin: Origin{255}, Message: election.Message{Kind: election.KindProbe, From: "a", To: "b"},
			},
			"c502" + "ff00000000000000" + "08" + "0000" + "0161" + "0162" + "00" + "00" + "00",
		},
		{
			"tagged fields",
			Envelope{
				Origin: Origin{255}, Message: election.Message{
					Kind: election.KindProbe, From: "a", To: "b", Voter: 0x1122, Cluster: 0x3344,
					Record: election.RecordNumber{Term: 7, Version: 300}, Votes: []election.VoteShare{{ID: 0x1122, Votes: 2}},
					Leaving: true, MayLeave: true, Received: 300, HasViceLease: true,
				},
			},
			"c502" + "ff00000000000000" + "08" + "0000" + "0161" + "0162" + "00" + "00" + "00" +
				"01080000000000001122" + "02080000000000003344" + "030307ac02" + "0409000000000000112202" + "0500" + "0600" + "0702ac02" + "0800",
		},
	}
	for _, c := range cases {
		datagram := encode(t, c.envelope)
		if got := hex.EncodeToString(datagram); got != c.want {
			t.Errorf("%s: got\n%s, want\n%s", c.name, got, c.want)
		}
		got, err := Decode(datagram)
		if err != nil || !reflect.DeepEqual(got, c.envelope) {
			t.Errorf("%s: Decode = %+v, %v; want %+v", c.name, got, err, c.envelope)
		}
	}
}

// Goal: the election learns of a master that sends version 1. Method: a renewal without tagged fields, in that version.
func TestVersion1IsMarked(t *testing.T) {
	t.Parallel()
	want := untagged(full())
	datagram := encode(t, want)
	datagram[1], want.Message.IsVersion1 = 1, true
	if got, err := Decode(datagram); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("Decode = %+v, %v; want %+v", got, err, want)
	}
}

// Goal: a new field of election.Message must be encoded here. Method: reflection over the result of full.
func TestEveryFieldIsEncoded(t *testing.T) {
	t.Parallel()
	message := reflect.ValueOf(full().Message)
	for i := range message.NumField() {
		if message.Field(i).IsZero() && message.Type().Field(i).Name != "IsVersion1" {
			t.Errorf("Message.%s: teach it to Append, Decode and full()", message.Type().Field(i).Name)
		}
	}
	for _, part := range []reflect.Value{reflect.ValueOf(full().Message.Progress), reflect.ValueOf(full().Message.Readiness)} {
		for i := range part.NumField() {
			if part.Field(i).IsZero() {
				t.Errorf("%s.%s: teach it to Append, Decode and full()", part.Type(), part.Type().Field(i).Name)
			}
		}
	}
}

func drawName(t *rapid.T, label string, least int) election.NodeID {
	return election.NodeID(rapid.StringN(least, -1, election.MaxName).Draw(t, label))
}

func drawEnvelope(t *rapid.T) Envelope {
	age := rapid.Int64Range(0, int64(election.Endless))
	term := rapid.Uint64Range(0, uint64(MaxTerm))
	flag := rapid.Bool()
	envelope := Envelope{Message: election.Message{
		Kind:       election.Kind(rapid.IntRange(1, int(election.KindReport)).Draw(t, "kind")),
		From:       drawName(t, "from", 1),
		To:         drawName(t, "to", 1),
		Term:       election.Term(term.Draw(t, "term")),
		Round:      election.Round(rapid.Uint64Range(0, uint64(maxRound)).Draw(t, "round")),
		Serial:     rapid.Uint64Range(0, maxSerial).Draw(t, "serial"),
		Hash:       rapid.StringN(0, -1, election.MaxHash).Draw(t, "hash"),
		Readiness:  election.Readiness{Qualified: flag.Draw(t, "qualified"), Up: flag.Draw(t, "up")},
		Refusal:    election.Refusal(rapid.IntRange(0, int(election.RefusalUnsaved)).Draw(t, "refusal")),
		Remaining:  time.Duration(age.Draw(t, "remaining")),
		MasterTerm: election.Term(term.Draw(t, "master term")),
		Master:     drawName(t, "master", 0),
		Unproven:   flag.Draw(t, "fresh"),
		Lease:      time.Duration(age.Draw(t, "lease")),
		Released:   election.Term(term.Draw(t, "released")),
		Target:     drawName(t, "target", 0),
		Vice:       drawName(t, "vice", 0),
		Progress: election.Progress{
			Reached: rapid.Int16Range(lastLevel, MaxLevel).Draw(t, "reached"),
			Started: flag.Draw(t, "started"), Complete: flag.Draw(t, "complete"), Ready: flag.Draw(t, "ready"),
		},
	}}
	for i := range rapid.IntRange(0, election.MaxChanges).Draw(t, "changes") {
		envelope.Message.MasterChanges = append(envelope.Message.MasterChanges, time.Duration(age.Draw(t, "age"))*time.Duration(i%2))
	}
	if m := &envelope.Message; flag.Draw(t, "tagged") {
		m.Leaving, m.MayLeave = flag.Draw(t, "leaving"), flag.Draw(t, "may leave")
		m.Received, m.HasViceLease = rapid.Uint64Range(0, maxSerial).Draw(t, "received"), flag.Draw(t, "vice lease")
		m.ViceBound, m.Echo = time.Duration(rapid.Int64Min(0).Draw(t, "vice bound")), rapid.Uint64().Draw(t, "echo")
		m.Voter, m.Cluster = election.VoterID(rapid.Uint64().Draw(t, "voter")), election.ClusterID(rapid.Uint64().Draw(t, "cluster"))
		m.Record = election.RecordNumber{Term: election.Term(term.Draw(t, "record")), Version: rapid.Uint32().Draw(t, "version")}
		for i := range rapid.IntRange(0, election.MaxVoters).Draw(t, "voters") {
			m.Votes = append(m.Votes, election.VoteShare{ID: election.VoterID(i + 1), Votes: uint8(rapid.IntRange(1, 2).Draw(t, "votes"))})
		}
	}
	copy(envelope.Origin[:], rapid.SliceOfN(rapid.Byte(), 8, 8).Draw(t, "origin"))
	envelope.Origin[7] |= 1

	return envelope
}

// Goal: Decode inverts Append, and rejects a datagram that is cut short or has extra bytes.
// Method: random messages, each cut at a random place.
func TestDecodeInvertsAppend(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		envelope := drawEnvelope(t)
		datagram, err := Append([]byte("before"), &envelope)
		if err != nil || !bytes.HasPrefix(datagram, []byte("before")) {
			t.Fatalf("Append(%+v) = %q, %v", envelope, datagram, err)
		}
		datagram = datagram[len("before"):]
		got, err := Decode(datagram)
		if err != nil || !reflect.DeepEqual(got, envelope) {
			t.Fatalf("Decode = %+v, %v; want %+v", got, err, envelope)
		}
		cut := rapid.IntRange(0, len(datagram)-1).Draw(t, "cut")
		if got, err := Decode(datagram[:cut]); err == nil && reflect.DeepEqual(got, envelope) {
			t.Fatalf("cut to %d of %d bytes: Decode = %+v, want an error", cut, len(datagram), got)
		}
		if got, err := Decode(append(datagram, 0)); err == nil {
			t.Fatalf("with a byte more: Decode = %+v, want an error", got)
		}
	})
}

// Goal: the largest possible message fits one datagram. Method: every field at its limit.
func TestLargestMessageFits(t *testing.T) {
	t.Parallel()
	name := election.NodeID(strings.Repeat("n", election.MaxName))
	envelope := full()
	m := &envelope.Message
	m.From, m.To, m.Master, m.Target, m.Vice = name, name, name, "", name // only a release has a target, and none of the longer fields
	m.Hash = strings.Repeat("h", election.MaxHash)
	m.Term, m.MasterTerm, m.Released, m.Round = MaxTerm, MaxTerm, MaxTerm, maxRound
	m.Serial, m.Received = maxSerial, maxSerial
	m.ViceBound, m.Echo, m.Readiness.Faults = election.Endless, 1<<64-1, 255
	m.Features, m.Committed, m.Caretaker, m.Stamp = 255, true, true, election.Stamp{Term: MaxTerm, Serial: maxSerial, Digest: 1<<64 - 1}
	m.Lease, m.Remaining, m.Progress.Reached = election.Endless, election.Endless, MaxLevel
	m.Voter, m.Cluster, m.Record = 1<<64-1, 1<<64-1, election.RecordNumber{Term: MaxTerm, Version: 1<<32 - 1}
	m.Votes = nil
	for i := range election.MaxVoters {
		m.Votes = append(m.Votes, election.VoteShare{ID: election.VoterID(i + 1), Votes: 2})
	}
	m.MasterChanges = nil
	for range election.MaxChanges {
		m.MasterChanges = append(m.MasterChanges, election.Endless)
	}
	m.Summary, m.SummaryCause = strings.Repeat("s", 300), strings.Repeat("c", 300) // which are left out
	datagram := encode(t, envelope)
	m.Summary, m.SummaryCause = "", ""
	if len(datagram) > MaxSize {
		t.Errorf("the largest message has %d bytes, want at most %d", len(datagram), MaxSize)
	}
	if got, err := Decode(datagram); err != nil || !reflect.DeepEqual(got, envelope) {
		t.Errorf("Decode = %+v, %v", got, err)
	}
}

// Goal: invalid values are neither sent nor accepted. Method: one field out of range at a time.
func TestValuesOutOfRangeAreRejected(t *testing.T) {
	t.Parallel()
	long := election.NodeID(strings.Repeat("n", election.MaxName+1))
	spoil := map[string]func(*Envelope){
		"no kind":           func(e *Envelope) { e.Message.Kind = 0 },
		"unknown kind":      func(e *Envelope) { e.Message.Kind = election.KindReport + 1 },
		"unknown refusal":   func(e *Envelope) { e.Message.Refusal = election.RefusalRecord + 1 },
		"absurd record":     func(e *Envelope) { e.Message.Record.Term = MaxTerm + 1 },
		"a voter twice":     func(e *Envelope) { e.Message.Votes[1] = e.Message.Votes[0] },
		"a voter of zeros":  func(e *Envelope) { e.Message.Votes[0].ID = 0 },
		"three votes":       func(e *Envelope) { e.Message.Votes[0].Votes = 3 },
		"too many voters":   func(e *Envelope) { e.Message.Votes = make([]election.VoteShare, election.MaxVoters+1) },
		"no sender":         func(e *Envelope) { e.Message.From = "" },
		"no receiver":       func(e *Envelope) { e.Message.To = "" },
		"long sender":       func(e *Envelope) { e.Message.From = long },
		"long receiver":     func(e *Envelope) { e.Message.To = long },
		"long master":       func(e *Envelope) { e.Message.Master = long },
		"long target":       func(e *Envelope) { e.Message.Target = long },
		"long vice":         func(e *Envelope) { e.Message.Vice = long },
		"long hash":         func(e *Envelope) { e.Message.Hash = strings.Repeat("h", election.MaxHash+1) },
		"absurd term":       func(e *Envelope) { e.Message.Term = MaxTerm + 1 },
		"absurd master":     func(e *Envelope) { e.Message.MasterTerm = 1<<64 - 1 },
		"absurd release":    func(e *Envelope) { e.Message.Released = MaxTerm + 1 },
		"absurd round":      func(e *Envelope) { e.Message.Round = 1 << 63 },
		"absurd serial":     func(e *Envelope) { e.Message.Serial = 1 << 63 },
		"negative rest":     func(e *Envelope) { e.Message.Remaining = -1 },
		"negative lease":    func(e *Envelope) { e.Message.Lease = -time.Hour },
		"negative age":      func(e *Envelope) { e.Message.MasterChanges = []time.Duration{1, -1} },
		"too many changes":  func(e *Envelope) { e.Message.MasterChanges = make([]time.Duration, election.MaxChanges+1) },
		"level too high":    func(e *Envelope) { e.Message.Progress.Reached = MaxLevel + 1 },
		"level too low":     func(e *Envelope) { e.Message.Progress.Reached = lastLevel - 1 },
		"origin of no node": func(e *Envelope) { e.Origin = Origin{} },
	}
	for name, spoil := range spoil {
		envelope := full()
		spoil(&envelope)
		if datagram, err := Append(nil, &envelope); !errors.Is(err, ErrRange) || datagram != nil {
			t.Errorf("%s: Append = %x, %v; want nothing and ErrRange", name, datagram, err)
		}
	}
}

// Goal: each kind of invalid datagram has its error, also a second encoding of the same message.
// Method: one modification at a time.
func TestInvalidDatagramsAreRejected(t *testing.T) {
	t.Parallel()
	good := encode(t, Envelope{Origin: Origin{9}, Message: election.Message{Kind: election.KindProbe, From: "a", To: "b"}})
	flagged := func(high, low byte, more ...byte) []byte {
		bad := bytes.Clone(good)
		bad[11], bad[12] = high, low

		return append(bad, more...)
	}
	with := func(at int, value byte) []byte {
		bad := bytes.Clone(good)
		bad[at] = value

		return bad
	}
	cases := map[string]struct {
		datagram []byte
		want     error
	}{
		"nothing":             {nil, ErrSize},
		"one byte":            {[]byte{Mark}, ErrSize},
		"too long":            {append(bytes.Clone(good), make([]byte, MaxSize)...), ErrSize},
		"serf's":              {with(0, 3), ErrForeign},
		"no version":          {with(1, 0), ErrVersion},
		"a later version":     {with(1, Version+1), ErrVersion},
		"kind 0":              {with(10, 0), ErrRange},
		"kind 255":            {with(10, 255), ErrRange},
		"no origin":           {with(2, 0), ErrRange},
		"name past the end":   {with(13, 100), ErrMalformed},
		"name over the limit": {with(13, 200), ErrMalformed},
		"empty name":          {with(13, 0), ErrMalformed},
		"long form of zero":   {append(bytes.Clone(good[:len(good)-1]), 0x80, 0), ErrMalformed},
		"number of 11 bytes":  {append(bytes.Clone(good[:len(good)-1]), bytes.Repeat([]byte{0xff}, 11)...), ErrMalformed},
		"a byte to spare":     {append(bytes.Clone(good), 0), ErrMalformed},
		"empty hash":          {flagged(0, byte(flagHash), 0), ErrMalformed},
		"refusal of none":     {flagged(0, byte(flagRefusal), 0), ErrMalformed},
		"no remaining time":   {flagged(1, 0, 0), ErrMalformed},
		"endless and more":    {flagged(1, 0, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 1), ErrMalformed},
		"no heirs":            {flagged(byte(flagSuccessors>>8), 0, 0, 0), ErrMalformed},
		"no changes":          {flagged(byte(flagChanges>>8), 0, 0), ErrMalformed},
		"17 changes":          {flagged(byte(flagChanges>>8), 0, append([]byte{17}, make([]byte, 17)...)...), ErrMalformed},
		"level 20000":         {flagged(byte(flagReached>>8), 0, 0xc0, 0xb8, 0x02), ErrRange},
		"level 100000":        {flagged(byte(flagReached>>8), 0, 0xc0, 0x9a, 0x0c), ErrMalformed},
	}
	later := append(bytes.Clone(good), 1, 8, 0, 0, 0, 0, 0, 0, 0, 9)
	more := func(fields ...byte) []byte { return append(bytes.Clone(later), fields...) }
	for name, datagram := range map[string][]byte{
		"a field twice": more(1, 0), "a field past the end": more(3, 9, 1), "a record of zeros": more(3, 2, 0, 0), "no votes": more(4, 0),
		"half a vote": more(4, 5, 1, 2, 3, 4, 5), "a long flag": more(5, 1, 1), "an identity of zeros": more(2, 8, 0, 0, 0, 0, 0, 0, 0, 0),
	} {
		cases[name] = struct {
			datagram []byte
			want     error
		}{datagram, ErrMalformed}
	}
	for name, c := range cases {
		if got, err := Decode(c.datagram); !errors.Is(err, c.want) || !reflect.DeepEqual(got, Envelope{}) {
			t.Errorf("%s: Decode = %+v, %v; want nothing and %v", name, got, err, c.want)
		}
	}
}

// Goal: fields of later releases are skipped. Method: a field with an unknown tag.
func TestUnknownFieldsAreSkipped(t *testing.T) {
	t.Parallel()
	want := full()
	got, err := Decode(append(encode(t, want), 200, 3, 1, 2, 3))
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("Decode = %+v, %v; want %+v", got, err, want)
	}
}

// Goal: encoding and decoding a renewal hardly allocates. Method: the number of allocations.
func TestCodecAllocations(t *testing.T) {
	envelope := full()
	buffer := make([]byte, 0, MaxSize)
	datagram := encode(t, envelope)
	if got := testing.AllocsPerRun(100, func() { _, _ = Append(buffer, &envelope) }); got != 0 {
		t.Errorf("Append allocates %v times, want never", got)
	}
	if got := testing.AllocsPerRun(100, func() { _, _ = Decode(datagram) }); got > 3 {
		t.Errorf("Decode allocates %v times, want at most for the texts, the changes and the votes", got)
	}
}

func BenchmarkAppend(b *testing.B) {
	envelope := full()
	buffer := make([]byte, 0, MaxSize)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := Append(buffer, &envelope); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkDecode(b *testing.B) {
	envelope := full()
	datagram, err := Append(nil, &envelope)
	if err != nil {
		b.Fatal(err)
	}
	b.ReportAllocs()
	for b.Loop() {
		if _, err := Decode(datagram); err != nil {
			b.Fatal(err)
		}
	}
}

// Goal: the marks arrive, also beside a summary that would fill the datagram.
func TestMarksGoBeforeTheSummary(t *testing.T) {
	t.Parallel()
	envelope := full()
	envelope.Message.Marks = election.Marks{Saves: 1 << 41, Seen: election.Mark{Voter: 1<<64 - 1, Saves: 7}, IsCopy: true}
	for length := range MaxSize {
		envelope.Message.Summary = strings.Repeat("s", length)
		if got, err := Decode(encode(t, envelope)); err != nil || got.Message.Marks != envelope.Message.Marks {
			t.Fatalf("with a summary of %d bytes: %+v, %v", length, got.Message.Marks, err)
		}
	}
}
