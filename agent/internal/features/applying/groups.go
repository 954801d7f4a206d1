package applying

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/ownership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

func (r *run) checkGroups(ctx context.Context) error {
	return cmp.Or(r.checkFollowers(ctx), r.checkNewGroups(), r.checkGroupData(ctx))
}

// checkFollowers refuses what an absent node or the master of a group could not follow.
func (r *run) checkFollowers(ctx context.Context) error {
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
func (r *run) checkNewGroups() error {
	voters := configchange.VoterIDs(r.cluster.Election.Record.Voters)
	for i := range r.next.Groups {
		c := &r.next.Groups[i]
		switch {
		case slices.Contains(r.now.GroupNames(), c.Group):
		case r.state.Locks[configchange.FounderOf(c)].IsLocked:
			return fmt.Errorf(advice.FounderLocked, levels.ErrRefused, configchange.FounderOf(c), c.Group)
		case slices.ContainsFunc(r.state.Dormant[c.Group], func(id election.VoterID) bool { return !slices.Contains(voters, id) }):
			return fmt.Errorf("%w: the removed group %s cannot resume, because one of its voters has left or was replaced since; "+
				"choose another name", levels.ErrRefused, c.Group)
		}
	}

	return nil
}

// checkGroupData refuses two_node = "available" while a group has data that two masters would damage.
func (r *run) checkGroupData(ctx context.Context) error {
	if r.now.IsAvailable() || !r.next.IsAvailable() {
		return nil
	}
	for _, m := range r.Family.Members() {
		state := agreed.State{}
		err := core.ErrJustStarted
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
func (r *run) checkVotersOf(ctx context.Context, m host.Member) error {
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
func (r *run) released() map[string]string {
	lags := func(answer checkResponse) bool {
		return answer.GroupLags || answer.Generation != r.state.Configuration.Generation
	}

	return ownership.Change{
		Earlier: r.state.Released, Now: r.now.Owners(), Next: r.next.Owners(), HasGroups: len(r.next.Groups) > 0,
		AllHaveLoaded: len(r.away) == 0 && !slices.ContainsFunc(r.checks, lags),
	}.Released()
}
