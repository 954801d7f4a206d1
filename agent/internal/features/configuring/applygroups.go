package configuring

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/ownership"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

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

// hasLaggingGroup reports whether a group on this node may have something that the active configuration has taken from it.
func (f *Feature) hasLaggingGroup() bool {
	return slices.ContainsFunc(f.Family.Members(), func(m host.Member) bool {
		wanted, _ := f.Config().OfGroup(m.Name)

		return m.Status() == nil || wanted.Digest != m.Host.Config().Digest || m.Host.Outgoing.Load() != nil
	})
}

// groupHashes returns nil without groups.
func groupHashes(c *config.Config) (hashes map[string]string) {
	if len(c.Groups) > 0 {
		hashes = map[string]string{}
	}
	for i := range c.Groups {
		hashes[c.Groups[i].Group] = c.Groups[i].Hash
	}

	return hashes
}

func (r *applyRun) checkGroups(ctx context.Context) error {
	return cmp.Or(r.checkFollowers(ctx), r.checkNewGroups(), r.checkGroupData(ctx))
}

// checkFollowers refuses what an absent node or the master of a group could not follow.
func (r *applyRun) checkFollowers(ctx context.Context) error {
	sorted := func(c *config.Config) []string { return slices.Sorted(slices.Values(c.GroupNames())) }
	changesGroups := !slices.Equal(sorted(&r.now), sorted(&r.next))
	switch thing := ownership.Moved(r.state.Released, r.next.Owners()); {
	case changesGroups && len(r.away) > 0:
		return fmt.Errorf(advice.GroupsNeedAllNodes, levels.ErrRefused, problems.Names(r.away))
	case thing != "" && len(r.away) > 0:
		return fmt.Errorf(advice.AbsentNodeMayHave, levels.ErrRefused, problems.Names(r.away), thing,
			config.DescribeGroup(r.state.Released[thing]))
	case changesGroups && r.state.IsPaused():
		return r.Election.RefuseInPause(ctx)
	case len(r.removed)+len(r.running) == 0 && slices.Equal(r.now.Election().Nodes, r.next.Election().Nodes):
		return nil
	}
	for _, m := range r.Family.Members() {
		if err := r.checkVotersOf(ctx, m); err != nil {
			return problems.InGroup(m.Name, err)
		}
	}

	return nil
}

// checkNewGroups refuses a group that would get no master.
func (r *applyRun) checkNewGroups() error {
	voters := voterIDs(r.cluster.Election.Record.Voters)
	for i := range r.next.Groups {
		c := &r.next.Groups[i]
		switch {
		case slices.Contains(r.now.GroupNames(), c.Group):
		case r.state.Locks[founderOf(c)].IsLocked:
			return fmt.Errorf(advice.FounderLocked, levels.ErrRefused, founderOf(c), c.Group)
		case slices.ContainsFunc(r.state.Dormant[c.Group], func(id election.VoterID) bool { return !slices.Contains(voters, id) }):
			return fmt.Errorf("%w: the removed group %s cannot resume, because one of its voters has left or was replaced since; "+
				"choose another name", levels.ErrRefused, c.Group)
		}
	}

	return nil
}

// founderOf returns "" without a node table.
func founderOf(c *config.Config) levels.NodeID {
	founder, _ := lists.Find(c.Nodes, func(node config.Node) bool { return node.Eligible && node.Vote })

	return founder.Name
}

// voterIDs identifies the state disks that the voters have.
func voterIDs(voters []election.Voter) []election.VoterID {
	return lists.Map(voters, func(voter election.Voter) election.VoterID { return voter.ID })
}

// dormantAfter returns the next value of agreed.State.Dormant.
func dormantAfter(state *agreed.State, next *config.Config, voters []election.Voter) map[string][]election.VoterID {
	dormant := map[string][]election.VoterID{}
	maps.Copy(dormant, state.Dormant)
	for group := range state.Configuration.Groups {
		dormant[group] = voterIDs(voters)
	}
	for _, group := range next.GroupNames() {
		delete(dormant, group)
	}

	return dormant
}

// checkGroupData refuses two_node = "available" while a group has data that two masters would damage.
func (r *applyRun) checkGroupData(ctx context.Context) error {
	if r.now.IsAvailable() || !r.next.IsAvailable() {
		return nil
	}
	for _, m := range r.Family.Members() {
		state, err := agreed.State{}, core.ErrJustStarted
		if m.Status() != nil {
			state, err = m.Host.Register.ReadUnderMaster(ctx)
		}
		if err = cmp.Or(err, state.SetAvailable(true)); err != nil {
			return problems.InGroup(m.Name, err)
		}
	}

	return nil
}

// checkVotersOf refuses a change of the voters that a group could not make.
func (r *applyRun) checkVotersOf(ctx context.Context, m host.Member) error {
	if m.Status() == nil {
		return core.ErrJustStarted
	}
	m.Host.WaitPublished(ctx)
	status := m.Status()
	if isFounded := status.Term != 0; len(r.removed) > 0 && isFounded && (status.Master == "" || slices.Contains(r.removed, status.Master)) {
		return fmt.Errorf(advice.GroupCannotRemove, levels.ErrRefused, problems.Names(r.removed), m.Name)
	}

	return cmp.Or(m.Host.Election.RefuseInPause(ctx), r.removal().Check(status))
}

// released returns the next value of agreed.State.Released.
func (r *applyRun) released() map[string]string {
	lags := func(answer checkResponse) bool {
		return answer.GroupLags || answer.Generation != r.state.Configuration.Generation
	}

	return ownership.Change{
		Earlier: r.state.Released, Now: r.now.Owners(), Next: r.next.Owners(), HasGroups: len(r.next.Groups) > 0,
		AllHaveLoaded: len(r.away) == 0 && !slices.ContainsFunc(r.checks, lags),
	}.Released()
}

// groupChange is one group in two configurations.
type groupChange struct {
	now, next *config.Config
	// foreign has the group of each service that another group lists in the second one.
	foreign map[string]string
}

// byGroup returns the change of each group, that of now itself first.
func byGroup(now, next *config.Config) []groupChange {
	return lists.Map(lists.AppendNew(append([]string{now.Group}, now.GroupNames()...), next.GroupNames()...), func(group string) groupChange {
		change := groupChange{foreign: activeconfig.Foreign(next, group)}
		change.now, _ = now.OfGroup(group)
		change.next, _ = next.OfGroup(group)

		return change
	})
}

// statusOf returns the status of a group on this node. For a new one, it predicts the master.
func (f *Feature) statusOf(c *config.Config) *levels.Status {
	if m, exists := f.Family.Find(c.Group); exists {
		return m.Status()
	}

	return &levels.Status{View: levels.View{Node: f.Self(), State: levels.StateJoining, Master: cmp.Or(founderOf(c), f.Self())}}
}
