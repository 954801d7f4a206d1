package operations

import (
	"context"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/clusterops"
)

// presencePart lets the master record which nodes have left, and release the permit of a node that is gone.
type presencePart struct {
	*Feature

	// nodes holds the voters and the eligible nodes, absent the listed nodes that are not alive.
	nodes  map[levels.NodeID]agreed.Presence
	absent []levels.NodeID
	// checkAt is the time of the next look at the nodes that no change causes, or 0.
	checkAt levels.Instant
	writer  *register.Keeper
}

// observe records the state of the listed nodes.
func (p *presencePart) observe(nodes []clusterops.Node) {
	p.nodes = map[levels.NodeID]agreed.Presence{}
	p.absent = nil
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

func (p *presencePart) deadline() levels.Instant { return timers.IfSet(p.checkAt) }

// recordPresence also notices that the owner of the permit has fallen silent, which is no event.
func (f *Feature) recordPresence(now levels.Instant) {
	if now >= f.presence.deadline() {
		f.sendClusterState(now)
	}
	f.presence.record(now)
}

// record writes what has changed. It waits while this node starts its services, so that a takeover has the disks to itself.
func (p *presencePart) record(now levels.Instant) {
	if now >= p.checkAt {
		p.checkAt = 0
		if p.Election.HasLease() && p.Register.Stored().Operation.Owner != "" {
			p.checkAt = now.Add(register.RetryInterval)
		}
	}
	mayWrite := p.Election.HasLease() && p.View.Run == nil && p.Register.Exists()
	if !mayWrite || p.nodes == nil || now < p.writer.Deadline(true) {
		return
	}
	state := p.Register.Stored()
	nodes := p.nodes
	orphan := agreed.Operation{}
	if owner := state.Operation.Owner; owner != "" && (slices.Contains(p.absent, owner) || !p.Lists(owner)) {
		orphan = state.Operation
	}
	if orphan.Owner == "" && slices.Equal(state.NextLeft(nodes), state.Left) {
		return
	}
	var err error
	p.writer.Run(func(ctx context.Context) {
		_, err = p.Register.Update(ctx, func(next *agreed.State) error {
			before := next.Left
			if next.Left = next.NextLeft(nodes); !next.End(orphan) && slices.Equal(before, next.Left) {
				return agreed.ErrUnchanged
			}

			return nil
		})
	}, func() { p.endWrite(err, orphan, nodes[orphan.Owner].HasLeft) })
}

func (p *presencePart) endWrite(err error, orphan agreed.Operation, hasOwnerLeft bool) {
	if err != nil {
		p.writer.Delay()
		p.checkAt = p.writer.Deadline(true)

		return
	}
	p.writer.Allow()
	if orphan.Owner != "" && !hasOwnerLeft {
		text := fmt.Sprintf("the permit of %[1]s for %[2]v has ended: %[1]s is lost", orphan.Owner, orphan.Kind)
		p.Journal.Log(journal.ClusterOperation, "topic", "turn", "text", text)
	}
}
