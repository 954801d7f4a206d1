package election

import (
	"encoding/binary"
	"testing"
	"time"
)

// choiceReader converts bytes to choices. After the last byte every choice is 0.
type choiceReader struct{ rest []byte }

func (c *choiceReader) byte() byte {
	if len(c.rest) == 0 {
		return 0
	}
	b := c.rest[0]
	c.rest = c.rest[1:]

	return b
}

// number returns mostly small numbers and sometimes extreme ones.
func (c *choiceReader) number() uint64 {
	switch b := c.byte(); b % 8 {
	case 0:
		var wide [8]byte
		copy(wide[:], c.rest)
		c.rest = c.rest[min(8, len(c.rest)):]

		return binary.LittleEndian.Uint64(wide[:])
	default:
		return uint64(b / 8)
	}
}

func (c *choiceReader) node() NodeID {
	return []NodeID{"n1", "n2", "n3", "w", "stranger", ""}[c.byte()%6]
}

func (c *choiceReader) message(now Instant) Message {
	flags := c.byte()
	message := Message{
		Kind: Kind(c.byte() % 12), From: c.node(), To: "n1", Term: Term(c.number()), Round: Round(c.number()),
		Serial: c.number(), Hash: []string{"h", "other", ""}[c.byte()%3],
		Readiness: Readiness{Qualified: flags&1 == 0, Up: flags&2 == 0}, Refusal: Refusal(c.byte() % 12),
		Remaining: time.Duration(c.number()), MasterTerm: Term(c.number()), Master: c.node(), Unproven: flags&4 != 0,
		Lease: time.Duration(c.number()) * 100 * time.Millisecond, Released: Term(c.number()), Target: c.node(), Vice: c.node(),
	}
	if flags&8 != 0 {
		message.To = c.node()
	}
	message.IsVersion1, message.Voter, message.Cluster = c.byte()%3 == 1, VoterID(c.byte()%8), ClusterID(c.byte()%8/7+1)
	message.Record = RecordNumber{Term: message.Term, Version: uint32(c.byte() % 8)}
	if flags&32 != 0 {
		message.Record.Term = Term(c.number())
	}
	for range c.byte() % 5 {
		message.Votes = append(message.Votes, VoteShare{ID: VoterID(c.byte() % 8), Votes: c.byte() % 4})
	}
	for range c.byte() % 4 {
		message.MasterChanges = append(message.MasterChanges, time.Duration(c.number()))
	}
	if flags&16 != 0 && now > 0 { // a reply to the last request
		message.Round = Round(now)
	}

	return message
}

// FuzzReceived: no sequence of messages violates an invariant or causes a loop, the record never gets
// older, and the node is elected only with the votes of a quorum. The test counts these votes
// independently.
func FuzzReceived(f *testing.F) {
	f.Add([]byte{})
	f.Add([]byte("a start that waits, then a renewal, then silence"))
	f.Add([]byte{0, 5, 1, 9, 9, 9, 0, 0, 0, 0, 0, 0, 17, 0, 0, 0, 0, 0, 3, 3, 3})
	nodes := []Node{{"n1", true, true}, {"n2", true, true}, {"n3", true, true}, {"w", true, false}, {"late", false, true}}
	config := Config{
		Self: "n1", Nodes: nodes, Hash: "h", Lease: 2 * time.Second, DriftPermille: 10,
		RestartGrace: 10 * time.Second, FlapLimit: 3, FlapWindow: 10 * time.Minute,
	}.DefaultTimes()
	f.Fuzz(func(t *testing.T, data []byte) {
		choices := choiceReader{data}
		m := NewFast(Options{
			Config: config, State: Formed{config, 3, "n2"}.State(),
			Readiness: Readiness{Qualified: true, Up: true}, Now: 1, FirstRound: 100,
		})
		now, asked := Instant(1), map[Term]bool{}
		granted := map[Term]map[Identity]bool{}
		for range 48 {
			if len(choices.rest) == 0 {
				break
			}
			now += Instant(choices.byte()) * Instant(20*time.Millisecond)
			message := choices.message(Instant(m.round))
			if message.Kind == KindVoteReply && message.Refusal == RefusalNone {
				if granted[message.Term] == nil {
					granted[message.Term] = map[Identity]bool{}
				}
				granted[message.Term][Identity{Voter: message.Voter}] = true
				granted[message.Term][Identity{Node: message.From}] = true // a voter of the node table has only a name
			}
			before, led := m.state.Record, m.lease.Term
			result := m.Step(now, Received{Message: message})
			for _, action := range result.Actions {
				if sent, ok := action.(Send); ok && sent.Message.Kind == KindVote {
					asked[sent.Message.Term] = true
				}
			}
			if err := m.Check(); err != nil {
				t.Fatalf("%v after %+v\n%s", err, message, m.Describe())
			}
			if wake := result.Wake; wake != 0 && wake < now {
				t.Fatalf("wake %d before now %d\n%s", wake, now, m.Describe())
			}
			if m.state.Record.Compare(before.RecordNumber) < 0 {
				t.Fatalf("record %v after %v\n%s", m.state.Record.RecordNumber, before.RecordNumber, m.Describe())
			}
			// A newer record may name this node alone, which then takes it and is elected in the same step.
			if message.Record.Compare(before.RecordNumber) > 0 && len(message.Votes) == 1 && message.Votes[0].ID == 1 &&
				len(m.state.Record.Voters) == 1 {
				before = m.state.Record
			}
			term := m.lease.Term
			votes, all := 0, 0
			for _, v := range before.Voters {
				all += v.Votes
				id := Identity{Voter: v.ID}
				if v.ID == 0 {
					id.Node = v.Node
				}
				if v.ID == 1 || id.Node == "n1" || granted[term][id] {
					votes += v.Votes
				}
			}
			if term != led && m.MayAct(now) && (!asked[term] || 2*votes <= all || len(granted[term]) == 0 && len(before.Voters) > 1) {
				t.Fatalf("elected in term %d with %d votes of %d, asked %v\n%s", term, votes, all, asked[term], m.Describe())
			}
		}
	})
}
