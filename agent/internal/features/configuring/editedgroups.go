package configuring

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/install"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/internal/decide/ownership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// An edit by hand that moves something to another group is refused by a reload and by a restarted agent. After a boot there is no other
// configuration, so that group takes no role here until the agreed text is back.

// refuseEditedMove takes the result of ownership.Possible.
func refuseEditedMove(owners map[string]string, next *config.Config) error {
	if thing := ownership.Moved(owners, next.Owners()); thing != "" {
		return fmt.Errorf(advice.MoveNeedsApply, levels.ErrRefused, thing, config.DescribeGroup(owners[thing]))
	}

	return nil
}

// refuseMoveAtRestart compares the files with the configuration of the last agent, and with the saved cluster state. vote can be nil.
func refuseMoveAtRestart(before, next *config.Config, vote *election.State) error {
	if before.Digest == next.Digest {
		return nil
	}
	state, _ := agreed.Decode(cmp.Or(vote, &election.State{}).Value) // the register reports damage

	return cmp.Or(refuseMove(before.Owners(), next.Owners()), refuseEditedMove(ownership.Possible(&state), next))
}

// revertMove begins to replace such an edit. It returns the next value of host.Agreed.Owners.
func (p *filePart) revertMove() map[string]string {
	state := p.Register.Stored()
	loaded := p.loadedDigest()
	if loaded == state.Configuration.Digest || loaded == p.installed.Digest || loaded == p.current.Digest {
		return nil
	}
	owners := ownership.Possible(state)
	if ownership.Moved(owners, p.Config().Owners()) == "" {
		return nil
	}
	// The installed text is known to be committed, so this needs no master.
	last, isKept := lists.Find(state.Configurations(), func(c agreed.Configuration) bool { return c.Digest == p.installed.Digest })
	if isKept {
		p.fetched = &installation{Configuration: last, cluster: p.Election.Machine.State().Cluster}
		p.installed = store.AppliedState{}
	}

	return owners
}

// contestedOwners is nil unless this node has loaded such an edit. Tasks may call it.
func (f *Feature) contestedOwners() map[string]string {
	if state := f.Family.Agreed.Load(); state != nil {
		return state.Owners
	}

	return nil
}

// movedHere returns what such an edit gives this group, or "".
func (f *Feature) movedHere() string {
	owners := f.contestedOwners()
	if owners == nil {
		return ""
	}

	return ownership.MovedInto(f.Group, owners, f.Config().Owners())
}

// isDisputed is for a cluster that an operator has founded with different files, so that no agreed text says which group has a service. The
// file of the default group's master counts then, and until there is one, none does.
func (f *Feature) isDisputed() bool {
	master := f.Election.Master()

	return slices.ContainsFunc(f.GossipStates(), func(other levels.GossipState) bool {
		differs := other.Alive && other.Node != f.Self() && other.ConfigHash != "" && other.ConfigHash != f.Config().Hash

		return differs && (master == "" || master == other.Node)
	})
}

func (f *Feature) holdMoved() (hold mastership.Hold) {
	if f.movedHere() != "" {
		hold = install.Moved.Hold()
	} else if state := f.Family.Agreed.Load(); f.Group != "" && state != nil && state.IsDisputed {
		hold = install.Disputed.Hold()
	}

	return hold
}

func (f *Feature) describeMoved(report *host.Report) {
	if thing := f.movedHere(); thing != "" {
		report.Found.Advise("moved by an edit", advice.EditMoves, thing)
	}
}

// checkOwners refuses a configuration that gives a group what another one still has on this node.
func (f *Feature) checkOwners(next *config.Config) error {
	loaded := []*config.Config{f.Config(), f.Outgoing.Load()}
	for _, m := range f.Family.Members() {
		if m.Host != nil {
			loaded = append(loaded, m.Host.Config(), m.Host.Outgoing.Load())
		}
	}
	wanted := next.Owners()
	for thing, group := range f.contestedOwners() { // holdMoved has kept it there
		if wanted[thing] == group {
			delete(wanted, thing)
		}
	}
	for _, c := range slices.DeleteFunc(loaded, func(c *config.Config) bool { return c == nil }) {
		if err := refuseMove(c.Owners(), wanted); err != nil {
			return err
		}
	}

	return nil
}

func refuseMove(from, to map[string]string) error {
	if thing := ownership.Moved(from, to); thing != "" {
		return fmt.Errorf("%w: %s is still in %s, so two nodes could have it at once; "+
			"remove it with one change, and when it has stopped, apply one that adds it to %s", levels.ErrRefused,
			thing, config.DescribeGroup(from[thing]), config.DescribeGroup(to[thing]))
	}

	return nil
}
