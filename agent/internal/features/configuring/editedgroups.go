package configuring

import (
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/advice"
	"github.com/cssc-ha/cssc/internal/agreed"
	"github.com/cssc-ha/cssc/internal/lists"
	"github.com/cssc-ha/cssc/internal/mastership"
)

// An edit by hand that moves something to another group is refused by a reload and by a restarted agent. After a boot there is no other
// configuration, so that group takes no role here until the agreed text is back.

// ownersElsewhere returns the groups in which the other nodes may have each service, address and disk.
func (f *Feature) ownersElsewhere(state *agreed.State) map[string]string {
	owners := map[string]string{}
	if slices.ContainsFunc(f.Config().Nodes, func(n config.Node) bool { return n.Name != f.Self() && !f.Roster.IsHeard(n.Name) }) {
		maps.Copy(owners, state.Released)
	}
	maps.Copy(owners, state.Configuration.Owners)

	return owners
}

// revertMove begins to replace such an edit. It returns the next value of host.Agreed.Owners.
func (p *filePart) revertMove() map[string]string {
	state, loaded := p.Register.Stored(), p.loadedDigest()
	if loaded == state.Configuration.Digest || loaded == p.installed.Digest || loaded == p.current.Digest {
		return nil
	}
	owners := p.ownersElsewhere(state)
	maps.Copy(owners, p.contestedOwners()) // a node that returns has not stopped it yet
	if movedThing(owners, p.Config().Owners()) == "" {
		return nil
	}
	// The installed text is known to be committed, so this needs no master.
	if last, isKept := lists.Find(state.Configurations(), func(c agreed.Configuration) bool { return c.Digest == p.installed.Digest }); isKept {
		p.fetched, p.installed = &installation{Configuration: last, cluster: p.Election.Machine.State().Cluster}, store.AppliedState{}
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

func (f *Feature) holdMoved() (hold mastership.Hold) {
	owners := f.contestedOwners()
	if owners == nil {
		return hold
	}
	own := f.Config().Owners()
	maps.DeleteFunc(own, func(_, group string) bool { return group != f.Group })
	if thing := movedThing(own, owners); thing != "" {
		hold.Blocks, hold.Problem = mastership.Stand|mastership.Promote|mastership.Serve, problems.Of(advice.EditMoves, thing)
	}

	return hold
}

func (f *Feature) describeMoved(report *host.Report) {
	problem := f.holdMoved().Problem
	report.Found.PutIf(problem.Text != "", "moved by an edit", problem)
}

// releasedByEdit returns agreed.State.Released after the adoption of a configuration.
func releasedByEdit(state *agreed.State, next *config.Config) map[string]string {
	released := map[string]string{}
	maps.Copy(released, state.Released)
	maps.Copy(released, state.Configuration.Owners)

	return withoutOwned(released, next)
}
