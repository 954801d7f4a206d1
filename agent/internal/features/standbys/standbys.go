// Package standbys finds closed ports and lagging cluster states before a takeover depends on them. The master watches the voters and the
// eligible nodes, and the voters watch the master's port. Gossip carries the findings to all nodes.
package standbys

import (
	"context"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/decide/standby"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

type feature struct {
	*host.Host

	watch standby.Watch
	// askAt is the earliest time of the next request that tests this node's own port.
	askAt levels.Instant
}

// Add adds the feature.
func Add(h *host.Host) {
	f := &feature{Host: h}
	h.Add(host.Hooks{
		Follow: f.follow, Deadline: f.deadline,
		Gossip:   func(state *levels.GossipState) { state.Findings = f.watch.Findings() + state.Findings },
		Describe: func(report *host.Report) { report.PortUnconfirmed = f.isUnconfirmed(report.Master) },
	})
}

func (f *feature) deadline() levels.Instant {
	at, isNeeded := f.watch.Deadline()

	return timers.If(isNeeded, at)
}

// isUnconfirmed reports whether this node follows a master, and no stream has arrived at its port yet.
func (f *feature) isUnconfirmed(master levels.NodeID) bool {
	network := f.Network()

	return network != nil && master != "" && master != f.Self() && !network.HasAccepted()
}

func (f *feature) follow(now levels.Instant) {
	seen := f.Election.Machine.Summary()
	if master := levels.NodeID(seen.Master); f.isUnconfirmed(master) && now >= f.askAt {
		f.askAt = now.Add(peer.RequestTimeout)
		f.Register.Fetch(master) // the master dials this node for its response, even for a refusal
	}
	network := f.Network()
	due := f.watch.Observe(now, f.subjects(&seen, network != nil))
	if len(due) == 0 {
		return
	}
	f.Tasks.Run(peer.ResponseTimeout, func(ctx context.Context) tasks.Result {
		probes := async.MapParallel(due, peer.MaxConcurrentCalls, func(node levels.NodeID) standby.Probe {
			isOpen, isKnown := network.ProbePort(ctx, node)

			return standby.Probe{Node: node, IsOpen: isOpen, IsKnown: isKnown}
		})

		return func() {
			for _, probe := range probes {
				f.watch.NoteProbe(f.Clock(), probe)
			}
		}
	})
}

// subjects returns the nodes that this one watches. A follower also watches its own state.
func (f *feature) subjects(seen *election.View, canProbe bool) (list []standby.Subject) {
	c := f.Config()
	isWatched := map[levels.NodeID]bool{}
	for i := range c.Nodes {
		isWatched[c.Nodes[i].Name] = c.Nodes[i].Vote || c.Nodes[i].Eligible
	}
	for i := range seen.Peers {
		other := &seen.Peers[i]
		switch name := levels.NodeID(other.Node); {
		case !other.Alive || other.OtherCluster:
		case seen.Role == election.RoleMaster && isWatched[name]:
			list = append(list, standby.Subject{
				Node: name, NeedsProbe: canProbe, Serial: other.Stamp.Serial, IsBehind: !other.Outdated && isBehind(other.Stamp, seen.Stamp),
			})
		case other.Node == seen.Master && isWatched[f.Self()]:
			list = append(list, standby.Subject{Node: name, NeedsProbe: canProbe && seen.MayVote},
				standby.Subject{Node: f.Self(), Serial: seen.Stamp.Serial, IsBehind: isBehind(seen.Stamp, other.Stamp)})
		}
	}

	return list
}

func isBehind(stamp, master election.Stamp) bool {
	return stamp.Compare(master) < 0 && !stamp.IsSameWrite(master)
}
