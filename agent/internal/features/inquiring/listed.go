package inquiring

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// minAdmissionDelay and maxAdmissionDelay bound the delay before a round of questions. It doubles while the same nodes are silent.
	// The first round must end within the inquiry of the election.
	minAdmissionDelay = 500 * time.Millisecond
	maxAdmissionDelay = 16 * time.Second
	// maxAdmissionQuestions limits the nodes that are asked in a round.
	maxAdmissionQuestions = 8
	// rejecterTimeout bounds the question before an operator's statement, which a dead node thus delays.
	rejecterTimeout = 500 * time.Millisecond
)

// admissionPart finds out whether silent nodes reject this one, which may have been removed while it was away. They drop its messages
// without an answer. But every node answers the first request of "cssc join", which changes nothing.
type admissionPart struct {
	*Feature

	// silent are the targets of the next round, at the time at.
	silent   []config.Node
	at       levels.Instant
	delay    time.Duration
	isAsking bool
	// round changes with silent. Questions that still wait for dead nodes must not delay the next ones beyond the inquiry.
	round int
	// rejectedBy are those that do not list this node. It is empty if one of the others does.
	rejectedBy []levels.NodeID
}

func (p *admissionPart) deadline() levels.Instant {
	return timers.If(len(p.silent) > 0 && !p.isAsking, p.at)
}

func (p *admissionPart) follow(now levels.Instant) {
	silent := p.silentNodes()
	if !slices.Equal(silent, p.silent) {
		p.silent = silent
		p.delay = minAdmissionDelay
		p.at = now.Add(minAdmissionDelay)
		p.isAsking = false
		if len(silent) == 0 {
			p.machine().SetUnlisted(false)
		}
		p.round++
		p.setRejectedBy(nil)
	}
	if now < p.deadline() {
		return
	}
	p.delay = min(2*p.delay, maxAdmissionDelay)
	p.at = now.Add(p.delay)
	p.isAsking = true
	round := p.round
	p.Tasks.Run(2*questionTimeout, func(ctx context.Context) tasks.Result {
		answers := async.MapParallel(silent, maxAdmissionQuestions, func(node config.Node) error { return p.ask(ctx, node) })

		return func() {
			if round == p.round {
				p.isAsking = false
				if slices.ContainsFunc(answers, isNotListed) {
					p.machine().SetUnlisted(true)
				}
				p.setRejectedBy(rejecters(silent, answers))
			}
		}
	})
}

// ask tells the election at once of a node that runs and rejects this one, by its table or by its keys.
func (p *admissionPart) ask(ctx context.Context, node config.Node) error {
	err := p.ports.TryJoin(ctx, node.Address)
	if !errors.Is(err, levels.ErrRefused) {
		return err
	}
	told, hasOtherKeys, failure := withNotice(votersResponse{}, err)
	if !hasOtherKeys {
		told, hasOtherKeys, failure = p.askRecord(ctx, node.Address)
	}
	event := election.Rejected{By: election.NodeID(node.Name)}
	if failure == nil {
		self, _ := core.FindNode(p.Config(), p.Config().Levels.Node)
		event = told.rejection(node.Name)
		event.IsUnknown = told.Known.Lacks(self.Address)
	}
	event.IsUnlisted = isNotListed(err)
	event.HasOtherKeys = hasOtherKeys
	p.Tasks.Send(ctx, func() { _ = p.Election.Step(event) })

	return err
}

// RequireNoRejecter refuses the statement that the silent nodes are off while one of them rejects this node. The election does not hear
// such a node, and the last round may have missed it.
func (f *Feature) RequireNoRejecter(ctx context.Context) error {
	p := &f.admission
	nodes, err := tasks.Get(ctx, f.Tasks, p.silentNodes)
	if len(nodes) == 0 {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, rejecterTimeout)
	defer cancel()
	answers := async.MapParallel(nodes, maxAdmissionQuestions, func(node config.Node) error { return p.ask(ctx, node) })
	if at := slices.IndexFunc(answers, isNotListed); at >= 0 {
		return fmt.Errorf("%w: %s has power and may be serving: it answers that it does not list this node; switch it off first",
			levels.ErrRefused, nodes[at].Name)
	}

	return nil
}

func (r votersResponse) rejection(by levels.NodeID) election.Rejected {
	event := election.Rejected{
		By: election.NodeID(by), Cluster: election.ClusterID(r.Cluster), Record: election.RecordNumber{Term: r.Term, Version: r.Version},
		HasNoRecord: r.Term == 0 && r.Version == 0,
	}
	for _, id := range slices.Sorted(maps.Keys(r.Votes)) {
		event.Votes = append(event.Votes, election.VoteShare{ID: election.VoterID(id), Votes: r.Votes[id]})
	}

	return event
}

// silentNodes returns the nodes to ask. A node that follows a master is admitted, but a master may be one of the past.
func (p *admissionPart) silentNodes() []config.Node {
	c := p.Config()
	if c.ClusterOfOne() || !p.Peers.CanCallAt() || p.Facts.HasLeft || p.View.Master != "" && p.View.Master != p.Self() {
		return nil
	}
	unheard := p.Roster.Unheard()
	silent := lists.Filter(c.Nodes, func(node config.Node) bool {
		return (node.Vote || node.Eligible || p.View.Master == "") && slices.Contains(unheard, node.Name)
	})

	return lists.Head(silent, maxAdmissionQuestions)
}

func rejecters(asked []config.Node, answers []error) (names []levels.NodeID) {
	for i, err := range answers {
		if err == nil {
			return nil
		}
		if isNotListed(err) {
			names = append(names, asked[i].Name)
		}
	}

	return names
}

// isNotListed tells a refusal by the node table from the others, which may only mean that no answer has come.
func isNotListed(refusal error) bool {
	obstacles := levels.ObstaclesOf(refusal)

	return len(obstacles) > 0 && obstacles[0].Kind == levels.ProblemNotListed
}

func (p *admissionPart) setRejectedBy(names []levels.NodeID) {
	if !slices.Equal(names, p.rejectedBy) {
		p.rejectedBy = names
		p.Publisher.NoteChange(true)
	}
}

// describe replaces the reasons that the election gives for the silence.
func (p *admissionPart) describe(report *host.Report) {
	if len(p.rejectedBy) > 0 && report.Master == "" {
		diagnose.MarkNotListed(report.Status, p.rejectedBy)
	}
}
