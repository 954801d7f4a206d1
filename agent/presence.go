package agent

import (
	"context"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
)

const callPresence = "left nodes"

// presencePart lets the master record which nodes have left, and release the permit of a node that is gone.
type presencePart struct {
	*common

	election *electionPart
	agreed   *agreedPart

	// nodes holds the voters and the eligible nodes, absent the listed nodes that are not alive.
	nodes  map[levels.NodeID]agreed.Presence
	absent []levels.NodeID
	// checkAt is the time of the next look at the nodes that no change causes, or 0.
	checkAt, retryAt levels.Instant
}

// observe records the state of the listed nodes.
func (p *presencePart) observe(nodes []clusterops.Node) {
	p.nodes, p.absent = map[levels.NodeID]agreed.Presence{}, nil
	for i := range nodes {
		node := &nodes[i]
		if node.Vote || node.Eligible { // hundreds of other nodes would cause as many writes
			p.nodes[node.Node] = agreed.Presence{IsAlive: node.Alive, HasLeft: node.Left}
		}
		if !node.Alive {
			p.absent = append(p.absent, node.Node)
		}
	}
}

func (p *presencePart) deadline() levels.Instant { return timers.If(p.checkAt != 0, p.checkAt) }

// recordPresence also notices that the owner of the permit has fallen silent, which is no event.
func (l *loop) recordPresence(now levels.Instant) {
	if now >= l.presence.deadline() {
		l.sendClusterState(now)
	}
	l.presence.record(now)
}

// record writes what has changed. It waits while this node starts its services, so that a takeover has the disks to itself.
func (p *presencePart) record(now levels.Instant) {
	if now >= p.checkAt {
		p.checkAt = 0
		if p.election.hasLease() && p.agreed.stored().Operation.Owner != "" {
			p.checkAt = now.Add(reconcileInterval)
		}
	}
	mayWrite := p.election.hasLease() && p.view.Run == nil && p.agreed.exists()
	if !mayWrite || p.nodes == nil || now < p.retryAt || p.tasks.IsRunning(callPresence) {
		return
	}
	state, nodes, orphan := p.agreed.stored(), p.nodes, agreed.Operation{}
	if owner := state.Operation.Owner; owner != "" && (slices.Contains(p.absent, owner) || !isListed(*p.config.Load(), owner)) {
		orphan = state.Operation
	}
	if orphan.Owner == "" && slices.Equal(state.NextLeft(nodes), state.Left) {
		return
	}
	var err error
	p.tasks.Call(tasks.Call{Name: callPresence, Timeout: agreedTimeout, Then: func(error) {
		if err != nil {
			p.retryAt = p.ports.Clock().Add(reconcileInterval)
			p.checkAt = p.retryAt
		} else if orphan.Owner != "" && !nodes[orphan.Owner].HasLeft {
			text := fmt.Sprintf("the permit of %[1]s for %[2]v has ended: %[1]s is lost", orphan.Owner, orphan.Kind)
			p.journal.Log(journal.ClusterOperation, "topic", "turn", "text", text)
		}
	}}, func(ctx context.Context) error {
		_, err = p.agent.updateAgreed(ctx, func(next *agreed.State) error {
			before := next.Left
			if next.Left = next.NextLeft(nodes); !next.End(orphan) && slices.Equal(before, next.Left) {
				return agreed.ErrUnchanged
			}

			return nil
		})

		return nil
	})
}
