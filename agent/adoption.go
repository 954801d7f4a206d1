package agent

import (
	"context"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// adoptionDelay is the delay before another attempt to write.
	adoptionDelay = time.Second
	// minSettleTime is the least time after the start of the agent in which a silent node may still be reachable.
	minSettleTime = 10 * time.Second
	// byHand is Configuration.By of an adopted text.
	byHand = "loaded by hand on all reachable nodes"

	callAdopt = "adoption of the configuration"
)

// adoptionPart makes the master's own changes to the agreed configuration. It adopts a text that all reachable nodes have loaded, and
// takes the votes of removed nodes.
type adoptionPart struct {
	*common
	election *electionPart
	agreed   *agreedPart
	files    *filePart
	gossip   *gossipPart

	// isDue reports that the last batch has found something to write, not before at.
	isDue bool
	at    levels.Instant
	// settledAt is the time from which this process knows which nodes are away. isUnsettled reports that an adoption waits for it.
	settledAt   levels.Instant
	isUnsettled bool
}

func (p *adoptionPart) deadline() levels.Instant {
	return min(p.writeDeadline(), timers.If(p.isUnsettled, p.settledAt))
}

func (p *adoptionPart) writeDeadline() levels.Instant {
	return timers.If(p.isDue && !p.tasks.IsRunning(callAdopt), p.at)
}

func (p *adoptionPart) follow(now levels.Instant) {
	p.isDue, p.isUnsettled = false, false
	c, state := p.config.Load(), p.agreed.committed
	if p.settledAt == 0 {
		p.settledAt = now.Add(max(minSettleTime, 3*c.Mastership.Lease))
	}
	if state == nil || !p.election.hasLease() && !c.ClusterOfOne() || p.files.isRestarting() {
		return
	}
	write := p.removeVoters(state)
	if write == nil && p.files.loadedDigest() != state.Configuration.Digest {
		write = p.adoption(now, c, state)
	}
	if p.isDue = write != nil; now < p.writeDeadline() {
		return
	}
	p.at = now.Add(adoptionDelay)
	p.tasks.Call(tasks.Call{Name: callAdopt, Timeout: agreedTimeout}, func(ctx context.Context) error {
		write(ctx) // after a failure the next attempt follows

		return nil
	})
}

// removeVoters passes the removed nodes on to the election. It returns the write that deletes those that have no vote any more, or nil.
func (p *adoptionPart) removeVoters(state *agreed.State) func(context.Context) {
	var done []levels.NodeID
	for _, node := range state.Removed {
		if p.election.hasVote(node) {
			_ = p.election.removeVoters([]levels.NodeID{node})
		} else if !isListed(*p.config.Load(), node) { // else the election would give it a vote again
			done = append(done, node)
		}
	}
	if len(done) == 0 {
		return nil
	}

	return func(ctx context.Context) {
		_, _ = p.agent.updateAgreed(ctx, func(next *agreed.State) error {
			if next.Configuration.Generation != state.Configuration.Generation {
				return agreed.ErrUnchanged
			}
			next.Removed = slices.DeleteFunc(next.Removed, func(node levels.NodeID) bool { return slices.Contains(done, node) })

			return nil
		})
	}
}

// removeVoters takes the votes of other nodes, if this one is the master.
func (e *electionPart) removeVoters(nodes []levels.NodeID) error {
	var event election.RemovalRequested
	for _, node := range nodes {
		if node != e.config.Load().Levels.Node {
			event.Nodes = append(event.Nodes, election.NodeID(node))
		}
	}

	return e.step(event)
}

// adoption returns the write that makes the active text the agreed one, or nil if gossip does not call for it.
func (p *adoptionPart) adoption(now levels.Instant, c *config.Config, state *agreed.State) func(context.Context) {
	loaded := agreed.Loaded{Own: p.files.loadedDigest(), IsBehind: p.files.isBehind(&state.Configuration), IsStuck: p.files.err != nil}
	var others []levels.NodeID
	for _, node := range p.gossip.peers.GossipStates() {
		switch {
		case node.Node == c.Levels.Node:
		case node.Alive || p.election.hasHeard(node.Node):
			others, loaded.Others = append(others, node.Node), append(loaded.Others, node.FileDigest)
		case now < p.settledAt: // a restarted master of two has its lease before it has heard anybody
			p.isUnsettled = true

			return nil
		}
	}
	hasLostTable := len(c.Nodes) == 0 && len(state.Configuration.Addresses) > 1 // its file is missing or empty
	if hasLostTable || p.files.isRunning || len(c.Main) > config.MaxSize || !state.MayAdopt(loaded) {
		return nil
	}
	change := agreed.Replacement{Base: state.Configuration.Generation, MinGeneration: p.files.generation()}

	return func(ctx context.Context) { p.agent.adopt(ctx, c, state, others, change) }
}

// adopt writes the text of c, if the other nodes confirm that they have loaded it. Gossip may be outdated.
func (a *Agent) adopt(ctx context.Context, c *config.Config, state *agreed.State, others []levels.NodeID, change agreed.Replacement) {
	change.Next = adopted(c)
	for _, answer := range mapParallel(others, maxConcurrentCalls, func(node levels.NodeID) rolloutResponse {
		answer, _ := callNode[rolloutResponse](ctx, a, outgoingCall{node, methodRollout, rolloutRequest{}, rolloutTimeout})

		return answer
	}) {
		if answer.Digest != change.Next.Digest || answer.IsInstalling {
			return
		}
		change.MinGeneration = max(change.MinGeneration, answer.Generation)
	}
	if state.Configuration.Generation != 0 {
		change.Next.Changes = config.Changes(a.agreedConfig(ctx, state), withoutUnlisted(*c))
	}
	_, _ = a.updateAgreed(ctx, func(next *agreed.State) error {
		if next.Configuration.Generation != change.Base {
			return levels.ErrTryAgain
		}

		return next.Replace(change)
	})
}

// adopted describes an active configuration for the cluster state.
func adopted(c *config.Config) agreed.Configuration {
	described := describeFile(sharedFile(c), c)
	described.By, described.IsAdopted = byHand, true

	return described
}

// describeFile describes a shared text and its configuration for the cluster state.
func describeFile(shared string, c *config.Config) agreed.Configuration {
	addresses := map[levels.NodeID][]string{}
	for _, node := range withoutUnlisted(*c).Nodes {
		addresses[node.Name] = []string{node.Address}
	}

	return agreed.Configuration{Text: shared, Digest: config.SharedDigest(shared), At: time.Now().UTC(), Addresses: addresses}
}

// agreedConfig returns the settings of the agreed text on this node. It returns the active ones if there is no such text, or if it
// cannot be parsed here.
func (a *Agent) agreedConfig(ctx context.Context, state *agreed.State) config.Config {
	active := a.config.Load()
	if c := &state.Configuration; c.Generation != 0 && c.Digest != config.SharedDigest(active.Main) {
		if parsed, _ := a.checkFile(ctx, c.Text); parsed.Hash != "" {
			return parsed
		}
	}

	return withoutUnlisted(*active)
}

func withoutUnlisted(c config.Config) config.Config {
	c.Nodes = slices.DeleteFunc(slices.Clone(c.Nodes), func(node config.Node) bool { return node.Unlisted })

	return c
}

// isListed reports whether the configuration files list the node.
func isListed(c config.Config, name levels.NodeID) bool {
	return slices.ContainsFunc(c.Nodes, func(n config.Node) bool { return n.Name == name && !n.Unlisted })
}
