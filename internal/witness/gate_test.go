package witness

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	testID                         = "0123456789abcdef"
	testCluster election.ClusterID = 77
	secretState                    = `{"password":"open sesame"}`
)

func newGate(self election.NodeID, ring ...string) *Gate {
	config := election.Config{Self: self, Hash: "own", Lease: 2 * time.Second, Nodes: []election.Node{{ID: "n1"}, {ID: "n2"}, {ID: "w"}}}

	return &Gate{Name: "w", Config: config, Keys: DeriveKeys(ring, "w", testID)}
}

func stateWith(serial uint64) *election.State {
	stamp := election.Stamp{Term: 3, Serial: serial, Digest: election.DigestOf(secretState)}

	return &election.State{Cluster: testCluster, Term: 3, Value: election.Value{Stamp: stamp, Data: secretState}}
}

// honestReport is a report of the witness with the record and the stamp of a node, and their proofs.
func honestReport(g *Gate) Frame {
	return g.Outgoing(election.Message{
		Kind: election.KindReport, From: "w", To: "n2", Voter: 6, Cluster: testCluster, Refusal: election.RefusalRecord,
		Record: election.RecordNumber{Term: 3, Version: 2}, Votes: []election.VoteShare{{ID: 1, Votes: 1}, {ID: 3, Votes: 1}, {ID: 6, Votes: 1}},
		Stamp: stateWith(5).Value.Stamp,
	})
}

func TestGateAdmitsOnlyWhatANodeHasStated(t *testing.T) {
	t.Parallel()
	g := newGate("n2", "the key of the cluster")
	honest := honestReport(g)
	if got, isAdmitted := g.Incoming(&honest, stateWith(1)); !isAdmitted || got.Record != honest.Message.Record ||
		got.Stamp != honest.Message.Stamp || len(got.Votes) != 3 {
		t.Fatalf("an honest report: got %+v, %t", got, isAdmitted)
	}
	for name, forge := range map[string]func(*election.Message){
		"other voters":         func(m *election.Message) { m.Votes = []election.VoteShare{{ID: 6, Votes: 2}} },
		"a newer record":       func(m *election.Message) { m.Record.Term++ },
		"another cluster":      func(m *election.Message) { m.Cluster++ },
		"the voter of a node":  func(m *election.Message) { m.Voter = 3 },
		"services that run":    func(m *election.Message) { m.Refusal = election.RefusalServing },
		"the first version":    func(m *election.Message) { m.IsVersion1 = true },
		"a renewal":            func(m *election.Message) { m.Kind = election.KindRenew },
		"a release":            func(m *election.Message) { m.Kind = election.KindRelease },
		"a request for a vote": func(m *election.Message) { m.Kind = election.KindVote },
		"a pre-vote":           func(m *election.Message) { m.Kind = election.KindPreVote },
	} {
		frame := honestReport(g)
		forge(&frame.Message)
		if got, isAdmitted := g.Incoming(&frame, stateWith(1)); isAdmitted {
			t.Errorf("%s: admitted as %+v", name, got)
		}
	}
}

func TestGateDropsWhatAVoterDoesNotNeed(t *testing.T) {
	t.Parallel()
	g := newGate("n2", "the key of the cluster")
	frame := honestReport(g)
	m := &frame.Message
	m.Kind, m.From, m.Refusal, m.Votes = election.KindVoteReply, "n1", election.RefusalTerm, nil
	m.Record.Version, m.Stamp.Term, m.MasterTerm, m.Master, m.ViceBound = 9, 4, 1<<39, "\x1b[2J", 1000*time.Hour
	m.Committed, m.MasterIsOff, m.Leaving, m.HasViceLease, m.Caretaker, m.Resignation = true, true, true, true, true, election.ResignsUnsaved
	m.Readiness, m.Hash, m.Summary = election.Readiness{Qualified: true}, "other", "text"
	want := election.Message{
		Kind: election.KindVoteReply, From: "w", To: "n2", Voter: 6, Cluster: testCluster, Refusal: election.RefusalTerm,
		MasterTerm: 3 + maxTermLead, ViceBound: time.Hour, Hash: "own", Readiness: election.Readiness{Up: true}, Features: election.FeatureRegister,
	}
	if got, isAdmitted := g.Incoming(&frame, stateWith(1)); !isAdmitted || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %t\nwant %+v", got, isAdmitted, want)
	}
	if sent := g.Outgoing(election.Message{Summary: "db.service has failed", SummaryCause: "db", Hash: "own"}).Message; sent.Summary+sent.SummaryCause+sent.Hash != "" {
		t.Errorf("the witness gets %+v", sent)
	}
}

func TestSealedValues(t *testing.T) {
	t.Parallel()
	sealer, opener := newGate("n1", "the old key of the cluster"), newGate("n2", "the new key of the cluster", "the old key of the cluster")
	pause := election.Pause{ID: 4, Master: election.Identity{Node: "n1", Voter: 1}, Length: time.Hour}
	value := sealer.Seal(stateWith(5), pause, time.Minute).Value
	if bytes.Contains(value.Data, []byte("sesame")) || clausesOf(string(value.Data)).Pause != pause {
		t.Errorf("the witness must read the pause and nothing else: %q", value.Data)
	}
	if got, isAuthentic := opener.Open(value); !isAuthentic || got.Value != stateWith(5).Value || got.PauseLeft != time.Minute {
		t.Errorf("got %+v, %t", got, isAuthentic)
	}
	for name, forge := range map[string]func(*Value){
		"a later term":          func(v *Value) { v.Stamp.Term++ },
		"another cluster":       func(v *Value) { v.Cluster++ },
		"changed data":          func(v *Value) { v.Data[len(v.Data)-20] ^= 1 },
		"the data of a former":  func(v *Value) { v.Data = sealer.Seal(stateWith(4), pause, 0).Value.Data },
		"the seal of a foreign": func(v *Value) { *v = *newGate("n1", "the key of another cluster").Seal(stateWith(5), pause, 0).Value },
	} {
		forged := sealer.Seal(stateWith(5), pause, 0).Value
		forge(forged)
		if got, isAuthentic := opener.Open(forged); isAuthentic {
			t.Errorf("%s: opened as %+v", name, got)
		}
	}
}

func TestTokens(t *testing.T) {
	t.Parallel()
	want := Token{Credential: newGate("n1", "the key of the cluster").Keys.Secrets[0].Credential(), ID: testID, Cluster: "Web"}
	text := want.Text()
	for _, typed := range []string{text, "cssc-witness add --token '" + strings.ToUpper(text[:50]) + "\\\n  " + text[50:] + "'\n"} {
		if got, err := ParseToken(typed); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, %v", typed, got, err)
		}
	}
	for typed, want := range map[string]error{
		"": ErrNoToken, "cssc1_abcdefgh": ErrJoinToken, text[:60]: ErrBadToken, text[:len(text)-1]: ErrBadToken,
		text[:20] + text[21:] + "a": ErrBadToken,
	} {
		if _, err := ParseToken(typed); !errors.Is(err, want) {
			t.Errorf("%q: got %v, want %v", typed, err, want)
		}
	}
}

func TestMemoryKeepsFormerSecretsUntilANewOneWorks(t *testing.T) {
	t.Parallel()
	first, next := newGate("n1", "the first key of the cluster").Keys, newGate("n1", "the second key of the cluster").Keys
	var m Memory
	m.Follow(testID, first)
	m.Follow(testID, next)
	m.Confirm(next, first.Secrets[0], &Status{Mark: Mark{Voter: 6, Saves: 9}})
	m.Confirm(next, first.Secrets[0], &Status{Mark: Mark{Voter: 6, Saves: 2}})
	m.Confirm(next, first.Secrets[0], &Status{})
	if len(m.Secrets) != 2 || m.Seen != (Mark{Voter: 6, Saves: 9}) {
		t.Errorf("under the former secret: got %d secrets and %+v", len(m.Secrets), m.Seen)
	}
	if !m.Confirm(next, next.Secrets[0], &Status{}) || !reflect.DeepEqual(m.Secrets, next.Secrets) {
		t.Errorf("under the new secret: got %d secrets", len(m.Secrets))
	}
}

// FuzzFrames passes any bytes to both sides. No frame may make a node learn of a record or a value that no node has stated.
func FuzzFrames(f *testing.F) {
	g := newGate("n2", "the key of the cluster")
	honest := honestReport(g)
	for _, frame := range []Frame{honest, g.Seal(stateWith(5), election.Pause{}, 0), hello("n1", Mark{}), g.Keys.Rekey(), renewal(g, 1)} {
		data, err := frame.Append(nil)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		frame, err := Decode(data)
		if err != nil {
			return
		}
		if frame.Kind == KindMessage {
			m, _ := g.Incoming(&frame, stateWith(1))
			if len(m.Votes) > 0 && !reflect.DeepEqual(m.Votes, honest.Message.Votes) || m.Record.Term > 3 || m.Stamp.Serial > 5 {
				t.Errorf("admitted: %+v", m)
			}
		}
		if frame.Kind == KindValue {
			if got, isAuthentic := g.Open(frame.Value); isAuthentic && got.Value != stateWith(5).Value {
				t.Errorf("opened: %+v", got)
			}
		}
		r := newRig(t, nil)
		r.send(1, hello("n1", Mark{}))
		r.voter.Receive(r.now, 1, &frame)
	})
}

func TestProofsAndSealsCountOnlyInTheirGroup(t *testing.T) {
	t.Parallel()
	from, to, groups := newGate("n1", "the key of the cluster"), newGate("n2", "the key of the cluster"), []string{"", "db", "dbs"}
	for _, from.Group = range groups {
		for _, to.Group = range groups {
			m, _ := to.Incoming(new(honestReport(from)), &election.State{})
			value := from.Seal(stateWith(5), election.Pause{}, 0).Value
			value.Proof = honestReport(to).Proofs.Stamp // so that only the seal decides
			_, opens := to.Open(value)
			if want := from.Group == to.Group; opens != want || (m.Record.Term != 0) != want || (m.Stamp.Serial != 0) != want {
				t.Errorf("from %q to %q: got %+v; the value opens: %t", from.Group, to.Group, m, opens)
			}
		}
	}
}
