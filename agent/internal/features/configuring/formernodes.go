package configuring

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/advice"
	"github.com/cssc-ha/cssc/internal/mastership"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// formerWait is how long a silent former node delays the candidacy, like a listed one. Most are gone for good.
	formerWait = 2 * time.Second
	// formerTimeout ends the questions to such a node. It outlasts a switch port with spanning tree.
	formerTimeout = election.DoubtDelay
	// formerInterval separates two questions to one node.
	formerInterval = 500 * time.Millisecond
)

// formerPart asks the removed nodes whether one of them has taken over while this node was off. They still list it, so an operator can
// truly state there that it is off. The election asks only listed nodes.
type formerPart struct {
	*Feature

	// open are the nodes that have not answered, or have taken over.
	open []*formerNode
	// waitUntil is 0 once silence no longer delays the candidacy.
	waitUntil, askUntil levels.Instant
}

type formerNode struct {
	name    levels.NodeID
	address string
	// askAt is timers.Never during a question.
	askAt levels.Instant
	// answer is the last one, or nil.
	answer *votersResponse
}

func (p *formerPart) start() {
	if !p.Peers.CanCallAt() || p.Election.HasLease() {
		return
	}
	now, addresses := p.Clock(), p.Register.Stored().FormerAddresses
	for _, name := range slices.Sorted(maps.Keys(addresses)) {
		if !p.Lists(name) {
			p.open = append(p.open, &formerNode{name: name, address: addresses[name], askAt: now})
		}
	}
	p.waitUntil, p.askUntil = now.Add(formerWait), now.Add(formerTimeout)
}

func (p *formerPart) deadline() levels.Instant {
	at := timers.If(len(p.open) > 0 && p.waitUntil != 0, p.waitUntil)
	for _, node := range p.open {
		at = min(at, node.askAt)
	}

	return at
}

func (p *formerPart) follow(now levels.Instant) {
	if len(p.open) == 0 {
		return
	}
	if now >= p.waitUntil || p.Election.Master() != "" {
		p.waitUntil = 0
	}
	p.open = slices.DeleteFunc(p.open, func(node *formerNode) bool { return !p.hasTakenOver(node) && (node.answer != nil || now >= p.askUntil) })
	for _, node := range p.open {
		if now >= node.askAt {
			p.ask(node)
		}
	}
}

// ask keeps the last answer of a node that has fallen silent, since it may only reboot.
func (p *formerPart) ask(node *formerNode) {
	keyring := p.Config().Security.Keyring
	node.askAt = timers.Never
	p.Tasks.Run(formerWait, func(ctx context.Context) tasks.Result {
		answer, err := p.calls.voters.CallAt(ctx, keyring, node.address, struct{}{})

		return func() {
			if node.askAt = p.Clock().Add(formerInterval); err == nil {
				node.answer = &answer
				p.Publisher.NoteChange(true)
			}
		}
	})
}

// hasTakenOver reports whether the node votes in a later term of this cluster.
func (p *formerPart) hasTakenOver(node *formerNode) bool {
	own, told := p.Election.Machine.State(), node.answer

	return told != nil && told.IsVoter && election.ClusterID(told.Cluster) == own.Cluster && told.Term > own.Record.Term
}

func (p *formerPart) hold() mastership.Hold {
	switch i := slices.IndexFunc(p.open, p.hasTakenOver); {
	case i >= 0:
		return mastership.Hold{
			Blocks:  mastership.Stand | mastership.Promote | mastership.Serve,
			Problem: levels.NewProblem(levels.ProblemOtherCluster, levels.TakesNoRole+"a removed node has taken over"),
		}
	case len(p.open) > 0 && p.waitUntil != 0:
		return mastership.Hold{Blocks: mastership.Stand, Keeps: mastership.KeepsMasterOrVice}
	default:
		return mastership.Hold{}
	}
}

func (p *formerPart) describe(report *host.Report) {
	if i := slices.IndexFunc(p.open, p.hasTakenOver); i >= 0 {
		node := p.open[i]
		report.Found.Put("former node", problems.Of(advice.FormerNodeLeads, node.name, shell.Quote(string(node.name)+"="+node.address)))
	}
}
