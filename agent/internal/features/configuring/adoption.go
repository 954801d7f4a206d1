package configuring

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/ownership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// minSettleTime is the least time after the start of the agent in which a silent node may still be reachable.
	minSettleTime = 10 * time.Second
)

// adoptionPart makes the master's own changes to the agreed configuration. It adopts a text that all reachable nodes have loaded, and
// takes the votes of removed nodes. Any node restores a configuration that a takeover has missed.
type adoptionPart struct {
	*Feature

	// isDue reports that the last batch has found something to write.
	isDue  bool
	writer *register.Keeper
	// settledAt is the time from which this process knows which nodes are away. isUnsettled reports that an adoption waits for it.
	settledAt   levels.Instant
	isUnsettled bool
}

func (p *adoptionPart) deadline() levels.Instant {
	return min(p.writer.Deadline(p.isDue), timers.If(p.isUnsettled, p.settledAt))
}

func (p *adoptionPart) follow(now levels.Instant) {
	p.isDue = false
	p.isUnsettled = false
	c := p.Config()
	state := p.Register.Committed()
	if p.settledAt == 0 {
		p.settledAt = now.Add(max(minSettleTime, 3*c.Mastership.Lease))
	}
	var write func(context.Context)
	switch {
	case state == nil || p.Restart.IsPlanned():
	case p.files.node().IsAheadOf(&state.Configuration):
		write = p.restore(c, state)
	case p.Election.HasLease() || c.ClusterOfOne():
		if write = p.removeVoters(state); write == nil && p.files.loadedDigest() != state.Configuration.Digest {
			write = p.propose(now, c, state)
		}
	}
	if p.isDue = write != nil; now >= p.writer.Deadline(p.isDue) {
		p.writer.Run(write, nil)
	}
}

// restore returns the write that brings back this node's configuration, which the other one of two has lacked when it took over. It
// is nil while this copy of the state may be outdated.
func (p *adoptionPart) restore(c *config.Config, state *agreed.State) func(context.Context) {
	if !p.files.hasMaster() || !p.Election.Machine.IsCurrent() {
		return nil
	}
	change := agreed.Replacement{Next: configchange.DescribeFile(configchange.SharedFile(c), c), Base: state.Configuration.Generation}
	change.MinGeneration = p.files.generation()
	change.Next.By = string(p.Self())
	change.Next.Reason = fmt.Sprintf("a takeover had missed generation %d", change.MinGeneration)

	return func(ctx context.Context) {
		change.Next.Changes = config.Changes(p.AgreedConfig(ctx, state), configchange.WithoutUnlisted(*c))
		_, _ = p.Register.Update(ctx, func(next *agreed.State) error { return next.Replace(change) })
	}
}

// removeVoters passes the removed nodes on to the election. It returns the write that deletes those that have no vote any more, or nil.
func (p *adoptionPart) removeVoters(state *agreed.State) func(context.Context) {
	var done []levels.NodeID
	for _, node := range state.Removed {
		if p.Election.HasVote(node) {
			_ = p.Election.RemoveVoters([]levels.NodeID{node})
		} else if !p.Lists(node) { // else the election would give it a vote again
			done = append(done, node)
		}
	}
	if len(done) == 0 {
		return nil
	}

	return func(ctx context.Context) {
		_, _ = p.Register.Update(ctx, func(next *agreed.State) error {
			if next.Configuration.Generation != state.Configuration.Generation {
				return agreed.ErrUnchanged
			}
			next.Removed = slices.DeleteFunc(next.Removed, func(node levels.NodeID) bool { return slices.Contains(done, node) })

			return nil
		})
	}
}

// propose returns the write that makes the active text the agreed one, or nil if gossip does not call for it.
func (p *adoptionPart) propose(now levels.Instant, c *config.Config, state *agreed.State) func(context.Context) {
	loaded := agreed.Loaded{Own: p.files.loadedDigest(), IsBehind: p.files.isBehind(&state.Configuration), IsStuck: p.files.err != nil}
	var others []levels.NodeID
	for _, node := range p.GossipStates() {
		switch {
		case node.Node == c.Levels.Node:
		case node.Alive || p.Roster.IsHeard(node.Node):
			others = append(others, node.Node)
			loaded.Others = append(loaded.Others, node.FileDigest)
		case now < p.settledAt: // a restarted master of two has its lease before it has heard anybody
			p.isUnsettled = true

			return nil
		}
	}
	hasLostTable := len(c.Nodes) == 0 && len(state.Configuration.Addresses) > 1 // its file is missing or empty
	isMove := ownership.Moved(ownership.Possible(state), c.Owners()) != ""
	if hasLostTable || isMove || p.files.isRunning || len(c.Main) > config.MaxSize || !state.MayAdopt(loaded) {
		return nil
	}
	change := agreed.Replacement{Base: state.Configuration.Generation, MinGeneration: p.files.generation()}

	return func(ctx context.Context) { p.adopt(ctx, c, state, others, change) }
}

// adopt writes the text of c, if the other nodes confirm that they have loaded it. Gossip may be outdated.
func (f *Feature) adopt(ctx context.Context, c *config.Config, state *agreed.State, others []levels.NodeID, change agreed.Replacement) {
	change.Next = configchange.Adopted(c)
	for _, result := range f.calls.rollout.All(ctx, others, rolloutRequest{}) {
		answer := result.Answer
		if answer.Digest != change.Next.Digest || answer.IsInstalling {
			return
		}
		change.MinGeneration = max(change.MinGeneration, answer.Generation)
	}
	if state.Configuration.Generation != 0 {
		change.Next.Changes = config.Changes(f.AgreedConfig(ctx, state), configchange.WithoutUnlisted(*c))
	}
	var voters []election.Voter
	if len(state.Configuration.Groups) > 0 {
		cluster, err := f.Roster.Fetch(ctx)
		if err != nil {
			return
		}
		voters = cluster.Election.Record.Voters
	}
	_, _ = f.Register.UpdateForGood(ctx, func(next *agreed.State) error {
		if next.Configuration.Generation != change.Base {
			return levels.ErrTryAgain
		}
		owners := ownership.Change{Earlier: next.Released, Now: next.Configuration.Owners, Next: c.Owners(), HasGroups: len(c.Groups) > 0}
		next.Released = owners.Released()
		next.Dormant = configchange.DormantAfter(next, c, voters)
		_ = next.SetAvailable(c.IsAvailable()) // the text is active already, and an in-sync set prevents every takeover by a probe

		return next.Replace(change)
	})
}

// AgreedConfig returns the settings of the agreed text on this node. It returns the active ones if there is no such text, or if it
// cannot be parsed here.
func (f *Feature) AgreedConfig(ctx context.Context, state *agreed.State) config.Config {
	active := f.Config()
	if c := &state.Configuration; c.Generation != 0 && c.Digest != config.SharedDigest(active.Main) {
		if parsed, _ := f.CheckFile(ctx, c.Text); parsed.Hash != "" {
			return parsed
		}
	}

	return configchange.WithoutUnlisted(*active)
}
