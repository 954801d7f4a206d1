package agent

import (
	"context"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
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
	*common
	election *electionPart
	gossip   *gossipPart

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
	keyring := p.config.Load().Security.Keyring
	p.tasks.Run(2*fileTimeout, func(ctx context.Context) tasks.Result {
		answers := mapParallel(silent, maxAdmissionQuestions, func(node config.Node) error {
			_, err := askAddress[struct{}](ctx, p.agent, addressCall{keyring, node.Address, methodFile, fileRequest{Joining: true}})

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
	c := p.config.Load()
	if c.ClusterOfOne() || p.ports.AskAt == nil || p.gossip.left || p.view.Master != "" {
		return nil
	}
	peers := p.election.machine.View().Peers
	for _, node := range c.Nodes {
		isSilent := slices.ContainsFunc(peers, func(peer election.PeerView) bool { return levels.NodeID(peer.Node) == node.Name && !peer.Alive })
		if isSilent && len(silent) < maxAdmissionQuestions {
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
		p.publisher.NoteChange(true)
	}
}

// complete replaces the reasons that the election gives for the silence.
func (p *admissionPart) complete(status *levels.Status) {
	if len(p.rejectedBy) > 0 && status.Master == "" {
		diagnose.MarkNotListed(status, p.rejectedBy)
	}
}
