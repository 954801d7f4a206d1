// Package liveness finds out from the messages of the election which nodes are alive, much sooner than gossip does. A node
// that leaves requests unanswered is silent. Followers send each other no requests, so the master adds a summary of its
// verdicts to each renewal, together with the state of its services.
//
// Package roster passes the verdicts on; no role depends on them. The package is pure: it has no clock and sends nothing.
package liveness

import (
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Verdict is what the messages say about a node. Its values are sent to other nodes.
type Verdict uint8

// The verdicts.
const (
	Unknown   Verdict = iota // there is no recent evidence
	Silent                   // the node does not answer
	Answering                // the node answers, and its init is not complete
	Up                       // the node answers, and its init is complete
)

const (
	// A node is silent only after so many unanswered renewals or probes, so that lost messages and a stall of the sender do
	// not count against it.
	minRenewals = 3
	minProbes   = 2
	// verdictLeases is the number of leases for which a verdict holds without new evidence.
	verdictLeases = 2
)

// Tracker holds the verdicts of one node. The zero value has none.
type Tracker struct {
	peers map[election.NodeID]*peer
	// outage is that of this node's services, which its renewals report.
	outage levels.Outage
	// sent is the summary for the renewals of sentRound.
	sent, sentCause string
	sentRound       election.Round
	// received is the summary of the newest renewal, which master has sent with serial. hasSummary is false if it had none.
	received   summary
	hasSummary bool
	master     election.NodeID
	serial     uint64
}

type peer struct {
	verdict  Verdict
	judgedAt election.Instant
	// heardAt is the time of its last message, wasRenewal reports that this was a renewal.
	heardAt    election.Instant
	wasRenewal bool
	// reportedAt is the time of the last renewal in which the master has said that it answers.
	reportedAt election.Instant
	// unanswered counts the requests since that message. The first was sent at firstAskedAt, the last at askedAt.
	unanswered            int
	firstAskedAt, askedAt election.Instant
}

func (t *Tracker) peer(node election.NodeID) *peer {
	if t.peers == nil {
		t.peers = map[election.NodeID]*peer{}
	}
	if t.peers[node] == nil {
		t.peers[node] = &peer{}
	}

	return t.peers[node]
}

// current returns the verdict unless it has expired.
func (p *peer) current(now election.Instant, c *config.Config) Verdict {
	if p == nil || now.Sub(p.judgedAt) > verdictLeases*c.Mastership.Lease {
		return Unknown
	}

	return p.verdict
}

// judge sets the verdict, and reports whether it is another one.
func (p *peer) judge(now election.Instant, c *config.Config, verdict Verdict) (hasChanged bool) {
	hasChanged = p.current(now, c) != verdict
	p.verdict = verdict
	p.judgedAt = now

	return hasChanged
}

// silenceTimeout is so much shorter than a lease that the next renewal reports the verdict within one.
func silenceTimeout(c *config.Config) time.Duration {
	m := &c.Mastership

	return m.Lease - election.AnsweredInterval(m.RenewEvery, m.CeaseAfter)
}

// isSilent reports whether the node counts as silent when it is about to get another request.
func (p *peer) isSilent(now election.Instant, c *config.Config, minRequests int) bool {
	lease := c.Mastership.Lease
	if p.wasRenewal && minRequests == minProbes && now.Sub(p.heardAt) >= lease && now.Sub(p.judgedAt) >= lease {
		return true // the master, whose renewals have ended
	}

	return p.verdict == Silent && p.current(now, c) == Silent ||
		p.unanswered >= minRequests && now.Sub(p.firstAskedAt) >= lease/2 && now.Sub(p.heardAt) >= silenceTimeout(c)
}

// Verdict returns the verdict on another node.
func (t *Tracker) Verdict(now election.Instant, c *config.Config, node election.NodeID) Verdict {
	return t.peers[node].current(now, c)
}

// ReportedAt returns when the master last said that a node answers, or 0.
func (t *Tracker) ReportedAt(node election.NodeID) election.Instant { return t.peer(node).reportedAt }

// MastersVerdict returns the verdict of another node, the master, on a third one, whatever this node hears itself.
func (t *Tracker) MastersVerdict(now election.Instant, c *config.Config, master, node election.NodeID) Verdict {
	if t.master != master || !t.hasSummary || now.Sub(t.peer(master).heardAt) > verdictLeases*c.Mastership.Lease {
		return Unknown
	}

	return t.received.verdict(node)
}

// SetOutage sets why the services of this node cannot be used.
func (t *Tracker) SetOutage(outage levels.Outage) { t.outage = outage }

// Outage returns why the services of another node, the master, cannot be used. isKnown is false if it has not said.
func (t *Tracker) Outage(master election.NodeID) (outage levels.Outage, isKnown bool) {
	if t.master != master || !t.hasSummary {
		return levels.Outage{}, false
	}

	return t.received.outage, true
}

// NoteSent records a message that is about to be sent, and adds the summary to a renewal. It reports whether a verdict
// has changed.
func (t *Tracker) NoteSent(now election.Instant, c *config.Config, message *election.Message) (hasChanged bool) {
	switch message.Kind { //nolint:exhaustive // the others need no answer, or are sent together with probes
	case election.KindRenew:
		if t.sent == "" || t.sentRound != message.Round {
			hasChanged = t.summarize(now, c)
			t.sentRound = message.Round
		}
		message.Summary = t.sent
		message.SummaryCause = t.sentCause
	case election.KindProbe:
		if p := t.peer(message.To); p.isSilent(now, c, minProbes) && p.isAsked(now, c) {
			hasChanged = p.judge(now, c, Silent)
		}
	default:
		return false
	}
	p := t.peer(message.To)
	if p.unanswered == 0 || !p.isAsked(now, c) {
		p.unanswered = 0
		p.firstAskedAt = now
	}
	p.unanswered++
	p.askedAt = now

	return hasChanged
}

// isAsked reports whether the unanswered requests, if there are any, are recent.
func (p *peer) isAsked(now election.Instant, c *config.Config) bool {
	return p.unanswered == 0 || now.Sub(p.askedAt) <= verdictLeases*c.Mastership.Lease
}

// summarize judges all nodes for a round of renewals. Voters and eligible nodes come first, because the entries are limited.
func (t *Tracker) summarize(now election.Instant, c *config.Config) (hasChanged bool) {
	next := summary{isComplete: true, outage: t.outage}
	nodes := c.NodesAndWitness()
	for _, isObserver := range []bool{false, true} {
		for i := range nodes {
			node := &nodes[i]
			if node.Name == c.Levels.Node || isObserver == (node.Vote || node.Eligible) {
				continue
			}
			p := t.peer(election.NodeID(node.Name))
			if p.isSilent(now, c, minRenewals) && p.isAsked(now, c) {
				hasChanged = p.judge(now, c, Silent) || hasChanged
			}
			next.add(election.NodeID(node.Name), p.current(now, c))
		}
	}
	t.sent, t.sentCause = next.encode()

	return hasChanged
}

// NoteReceived records a message of a listed node. master is the master that this node follows. It reports whether a verdict
// or the outage has changed.
func (t *Tracker) NoteReceived(now election.Instant, c *config.Config, message *election.Message, master election.NodeID) bool {
	p := t.peer(message.From)
	verdict := Answering
	if message.Readiness.Up {
		verdict = Up
	}
	p.heardAt = now
	p.unanswered = 0
	p.wasRenewal = message.From == master && (p.wasRenewal || message.Kind == election.KindRenew)
	hasChanged := p.judge(now, c, verdict)
	if message.Kind != election.KindRenew || message.From != master || master == t.master && isLate(message.Serial, t.serial) {
		return hasChanged
	}
	before := t.received.outage
	hadSummary := t.hasSummary && t.master == master
	witness := election.NodeID(c.Witness.Name)
	previous := t.received
	t.master = master
	t.serial = message.Serial
	t.received, t.hasSummary = decodeSummary(message.Summary, message.SummaryCause)
	t.received.isComplete = t.received.isComplete && message.Hash == c.Hash // else the master may not know a node
	hasChanged = hasChanged || witness != "" && t.received.verdict(witness) != previous.verdict(witness)

	return t.adoptVerdicts(now, c) || hasChanged || t.received.outage != before || t.hasSummary != hadSummary
}

// isLate reports whether a message was overtaken by a newer one. A serial that is far lower is that of a restarted agent
// whose clock was set back.
func isLate(serial, newest uint64) bool {
	const maxOvertaken = 1 << 16

	return serial < newest && newest-serial < maxOvertaken
}

// adoptVerdicts applies the verdicts of the master to the nodes from which this one has no recent message.
func (t *Tracker) adoptVerdicts(now election.Instant, c *config.Config) (hasChanged bool) {
	nodes := c.NodesAndWitness()
	for i := range nodes {
		node := election.NodeID(nodes[i].Name)
		verdict := t.received.verdict(node)
		if verdict == Unknown || node == t.master || nodes[i].Name == c.Levels.Node {
			continue
		}
		p := t.peer(node)
		if verdict != Silent {
			p.reportedAt = now
		}
		if verdict != Silent || p.heardAt == 0 || now.Sub(p.heardAt) >= silenceTimeout(c) {
			p.unanswered = 0
			p.wasRenewal = false
			hasChanged = p.judge(now, c, verdict) || hasChanged
		}
	}

	return hasChanged
}
