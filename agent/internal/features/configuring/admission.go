package configuring

import (
	"context"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/internal/peerwire"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// minAdmissionDelay and maxAdmissionDelay bound the delay before a round of questions. It doubles while the same nodes are silent.
	minAdmissionDelay = 2 * time.Second
	maxAdmissionDelay = 16 * time.Second
	// maxAdmissionQuestions limits the nodes that are asked in a round.
	maxAdmissionQuestions = 8
)

// admissionPart finds out whether silent nodes reject this one as unlisted, for the status alone. They drop its messages without an
// answer. But every release answers the first request of "cssc join", which changes nothing.
type admissionPart struct {
	*Feature

	// silent are the targets of the next round, at the time at.
	silent   []config.Node
	at       levels.Instant
	delay    time.Duration
	isAsking bool
	// rejectedBy are those that do not list this node. It is empty if one of the others does.
	rejectedBy []levels.NodeID
}

func (p *admissionPart) deadline() levels.Instant {
	return timers.If(len(p.silent) > 0 && !p.isAsking, p.at)
}

func (p *admissionPart) follow(now levels.Instant) {
	silent := p.silentNodes()
	if !slices.Equal(silent, p.silent) {
		p.silent, p.delay, p.at = silent, minAdmissionDelay, now.Add(minAdmissionDelay)
		p.setRejectedBy(nil)
	}
	if now < p.deadline() {
		return
	}
	p.delay = min(2*p.delay, maxAdmissionDelay)
	p.at, p.isAsking = now.Add(p.delay), true
	keyring := p.Config().Security.Keyring
	p.Tasks.Run(2*fileTimeout, func(ctx context.Context) tasks.Result {
		answers := tasks.MapParallel(silent, maxAdmissionQuestions, func(node config.Node) error {
			_, err := p.calls.file.CallAt(ctx, keyring, node.Address, peerwire.FileRequest{Joining: true})

			return err
		})

		return func() {
			if p.isAsking = false; slices.Equal(silent, p.silent) {
				p.setRejectedBy(rejecters(silent, answers))
			}
		}
	})
}

// silentNodes returns the nodes to ask. A node that has a master is admitted.
func (p *admissionPart) silentNodes() (silent []config.Node) {
	c := p.Config()
	if c.ClusterOfOne() || !p.Peers.CanCallAt() || p.Facts.HasLeft || p.View.Master != "" {
		return nil
	}
	unheard := p.Roster.Unheard()
	for _, node := range c.Nodes {
		if slices.Contains(unheard, node.Name) && len(silent) < maxAdmissionQuestions {
			silent = append(silent, node)
		}
	}

	return silent
}

func rejecters(asked []config.Node, answers []error) (names []levels.NodeID) {
	for i, err := range answers {
		if err == nil {
			return nil
		}
		if obstacles := levels.ObstaclesOf(err); len(obstacles) > 0 && obstacles[0].Kind == levels.ProblemNotListed {
			names = append(names, asked[i].Name)
		}
	}

	return names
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
