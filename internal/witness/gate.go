package witness

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// maxTermLead bounds how far one message of the witness raises a node's next term. A true lead that is higher takes more ballots.
	maxTermLead = 1024
	// maxViceBound is the longest lease of any configuration.
	maxViceBound = time.Hour
)

// IsVoterID reports whether an identity may be that of a witness. Nodes of every release have odd ones.
func IsVoterID(id election.VoterID) bool { return id != 0 && id%2 == 0 }

// Gate translates between a node's election and the frames of its witness.
type Gate struct {
	// Name is that of the witness, and Config the node's.
	Name   election.NodeID
	Config election.Config
	Keys   *Keys
	// Group is that of the election. All groups have the same keys.
	Group string

	// offered is the last value that was sent unasked. It is not sent again before offerAt.
	offered election.Stamp
	offerAt election.Instant
}

// Outgoing returns the frame for a message, without what tells of the services and the configuration.
func (g *Gate) Outgoing(m election.Message) Frame {
	m.Summary = ""
	m.SummaryCause = ""
	m.Hash = ""
	m.Progress = election.Progress{}
	m.MasterChanges = nil
	m.Readiness = election.Readiness{Qualified: m.Readiness.Qualified}
	m.Marks = election.Marks{}
	proofs := Proofs{Number: g.prove(numberClaim(&m)), Stamp: g.prove(stampClaim(m.Cluster, m.Stamp))}
	if len(m.Votes) > 0 {
		proofs.Votes = g.prove(votesClaim(&m))
	}

	return Frame{Kind: KindMessage, Message: m, Proofs: proofs}
}

// Incoming returns what the node's election may learn from a message of the witness. It copies the fields that a voter needs, so a field
// that a later release adds does not pass unchecked. A record or a stamp that no node has stated counts as none.
func (g *Gate) Incoming(f *Frame, own *election.State) (_ election.Message, isAdmitted bool) {
	said := &f.Message
	if said.IsVersion1 || !IsVoterID(said.Voter) || said.Refusal == election.RefusalServing {
		return election.Message{}, false
	}
	m := election.Message{
		Kind: said.Kind, From: g.Name, To: g.Config.Self, Voter: said.Voter, Cluster: said.Cluster,
		Term: said.Term, Round: said.Round, Serial: said.Serial, Hash: g.Config.Hash, Readiness: election.Readiness{Up: true},
		Refusal: said.Refusal, Remaining: said.Remaining, Unproven: said.Unproven, ViceBound: min(said.ViceBound, maxViceBound),
		Echo: said.Echo, Features: max(said.Features, election.FeatureRegister), PauseLeft: said.PauseLeft,
	}
	if slices.ContainsFunc(g.Config.Nodes, func(node election.Node) bool { return node.ID == said.Master }) {
		m.Master = said.Master
	}
	g.copyProven(&m, f)
	highestTerm := max(own.Term, own.Record.Term, m.Record.Term) + maxTermLead
	switch m.Kind {
	case election.KindPreVoteReply, election.KindVoteReply:
		m.MasterTerm = min(said.MasterTerm, highestTerm)
	case election.KindPromise:
		m.MasterTerm = m.Record.Term
	case election.KindProbe, election.KindReport:
		m.Term = min(said.Term, highestTerm)
		m.MasterTerm = m.Record.Term

		return m, m.Refusal != election.RefusalRecord || len(m.Votes) > 0 // else it would count as "no newer record"
	case election.KindUnknown, election.KindPreVote, election.KindVote, election.KindRenew, election.KindRelease:
		return election.Message{}, false
	}

	return m, true
}

func (g *Gate) copyProven(m *election.Message, f *Frame) {
	said := &f.Message
	if g.isProven(numberClaim(said), f.Proofs.Number) {
		m.Record = said.Record
		if len(said.Votes) > 0 && g.isProven(votesClaim(said), f.Proofs.Votes) {
			m.Votes = said.Votes
		}
	}
	if g.isProven(stampClaim(said.Cluster, said.Stamp), f.Proofs.Stamp) {
		m.Stamp = said.Stamp
	}
}

// MustOffer reports whether a message shows that the witness lacks this node's value. The witness never asks for it.
func (g *Gate) MustOffer(now election.Instant, said *election.Message, own *election.State) bool {
	stamp := own.Value.Stamp
	if said.Cluster != own.Cluster || said.Stamp.Compare(stamp) >= 0 || said.Stamp.IsSameWrite(stamp) ||
		stamp == g.offered && now < g.offerAt {
		return false
	}
	g.offered = stamp
	g.offerAt = now.Add(g.Config.Lease / 4)

	return true
}

// Seal returns the frame with this node's value, whose pause is given.
func (g *Gate) Seal(own *election.State, pause election.Pause, pauseLeft time.Duration) Frame {
	stamp := own.Value.Stamp
	head, _ := json.Marshal(pause) // has only numbers and texts
	data := g.Keys.seals[0].Seal(append(head, '\n'), nil, []byte(own.Value.Data), g.bind(writeClaim(own.Cluster, stamp)))

	return Frame{Kind: KindValue, Value: &Value{
		Cluster: own.Cluster, Stamp: stamp, Proof: g.prove(stampClaim(own.Cluster, stamp)), PauseLeft: pauseLeft, Data: data,
	}}
}

// Open returns a value that a node has sealed with that stamp.
func (g *Gate) Open(v *Value) (_ election.ValueFetched, isAuthentic bool) {
	if !g.isProven(stampClaim(v.Cluster, v.Stamp), v.Proof) {
		return election.ValueFetched{}, false
	}
	_, sealed, _ := bytes.Cut(v.Data, []byte{'\n'})
	for _, key := range g.Keys.seals {
		if data, err := key.Open(nil, nil, sealed, g.bind(writeClaim(v.Cluster, v.Stamp))); err == nil {
			value := election.Value{Stamp: v.Stamp, Data: string(data)}

			return election.ValueFetched{Cluster: v.Cluster, Value: value, PauseLeft: v.PauseLeft}, true
		}
	}

	return election.ValueFetched{}, false
}

// clausesOf is election.Options.Decode for Value.Data. The other clauses bind only candidates.
func clausesOf(data string) (clauses election.Clauses) {
	head, _, _ := bytes.Cut([]byte(data), []byte{'\n'})
	_ = json.Unmarshal(head, &clauses.Pause) // a damaged value has no clauses

	return clauses
}
