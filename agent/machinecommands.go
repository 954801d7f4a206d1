package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// The commands that concern a whole machine. Given to the default group, they apply to all groups.

// inGroups calls a function for this agent, and at the same time for each other group if this is the default one. The first result is
// that of this agent.
func (a *Agent) inGroups(do func(*Agent) error) []error {
	all := []string{a.loop.Group}
	if a == a.cluster {
		all = append(all, lists.Map(a.loop.Family.Members(), func(m host.Member) string { return m.Name })...)
	}

	return async.MapParallel(all, len(all), func(name string) error {
		switch group := a.Group(name); {
		case name == a.loop.Group:
			return do(a)
		case group == nil || group.Status() == nil:
			return fmt.Errorf("group %s: %w", name, core.ErrJustStarted)
		default:
			return problems.InGroup(name, do(group))
		}
	})
}

// requireAll returns the errors of inGroups, and says so if the command has taken effect elsewhere. That is no refusal, which
// would mean that nothing has changed.
func requireAll(results []error) (all error) {
	for _, err := range results {
		if all == nil {
			all = err
		} else if err != nil {
			all = fmt.Errorf("%w; %s", all, err.Error())
		}
	}
	if all != nil && slices.Contains(results, nil) {
		return fmt.Errorf("%s; in the other groups the command has taken effect", all.Error())
	}

	return all
}

// needlessError is the refusal of a repair by a group that has a working master.
type needlessError struct{ error }

// repairGroups applies an operator's statement to all groups. If one accepts it, those that do not need it may refuse.
// off are the nodes that it names. The groups of an outcast can accept it only after the cluster.
func (a *Agent) repairGroups(ctx context.Context, off []string, repair func(*Agent) error) error {
	if len(a.loop.Family.Members()) == 0 {
		return repair(a)
	}
	off = slices.DeleteFunc(off, func(node string) bool { return a.answersAsNewVoter(ctx, node) })
	try := func(group *Agent) error {
		if err := group.requireNoRival(ctx); err != nil {
			return err
		}
		err := repair(group)
		if errors.Is(err, levels.ErrRefused) && group.hasLiveMaster(ctx, off) {
			return needlessError{err}
		}

		return err
	}
	tryOwn := sync.OnceValue(func() error { return try(a) })
	isOutcast := a.loop.Family.Machine.Load().IsOutcast
	results := a.inGroups(func(group *Agent) error {
		if group == a {
			return tryOwn()
		}
		if l := group.loop; isOutcast && tryOwn() == nil {
			_ = l.Tasks.Do(ctx, func() { l.Facts.HasTakenOver = true }) // try would fail in the same way
		}

		return try(group)
	})
	own := results[0]
	results = slices.DeleteFunc(results, func(err error) bool { return errors.As(err, new(needlessError)) })
	if needless, isNeedless := errors.AsType[needlessError](own); isNeedless && len(results) == 0 {
		return needless.error
	}

	return requireAll(results)
}

// requireNoRival refuses a statement while this group has a master in a separate cluster. The operator may mean another group, in which
// that node has lost its state.
func (a *Agent) requireNoRival(ctx context.Context) error {
	l := a.loop

	return l.Tasks.Try(ctx, func() error {
		own := uint32(l.Election.Machine.State().Cluster)
		for _, other := range l.GossipStates() {
			if other.Alive && other.Node != l.Self() && other.Membership.IsMaster && own != 0 && other.Membership.Cluster != own {
				return needlessError{fmt.Errorf(advice.RivalMaster, levels.ErrRefused, other.Node)}
			}
		}

		return nil
	})
}

// answersAsNewVoter reports whether the node has lost its state in some group, and runs. A statement then means only that former voter.
func (a *Agent) answersAsNewVoter(ctx context.Context, node string) bool {
	var isFound atomic.Bool
	a.inGroups(func(group *Agent) error {
		l := group.loop

		return l.Tasks.Do(ctx, func() {
			isFound.CompareAndSwap(false, l.Election.Machine.IsReplaced(election.NodeID(node)) && l.Roster.IsHeard(levels.NodeID(node)))
		})
	})

	return isFound.Load()
}

// hasLiveMaster does not count a node that is said to be off: each group hears its last message at another time.
func (a *Agent) hasLiveMaster(ctx context.Context, off []string) bool {
	l := a.loop
	isLive, _ := tasks.Get(ctx, l.Tasks, func() bool {
		master := l.Election.Master()

		return master == l.Self() || master != "" && l.Roster.IsHeard(master) && !slices.Contains(off, string(master))
	})

	return isLive
}

// requireMachine refuses an operation of the machine in a named group. An unlock also ends the back-off after a failure, which each group
// has by itself.
func (a *Agent) requireMachine(kind levels.OperationKind) error {
	if a == a.cluster || kind == levels.OperationSwitchover || kind == levels.OperationQualify {
		return nil
	}

	return fmt.Errorf("%v: %w: it applies to all groups of a machine; request it without a group", kind, levels.ErrRefused)
}

// Pause keeps the roles and services as they are for a time. It returns when a quorum has stored that.
func (a *Agent) Pause(ctx context.Context, request levels.PauseRequest) (result levels.PauseResult, _ error) {
	err := requireAll(a.inGroups(func(group *Agent) error {
		own, err := group.loop.features.pausing.Pause(ctx, request)
		if group == a {
			result = own
		}

		return err
	}))

	return result, err
}

// Resume ends the pause, and reports whether there was one.
func (a *Agent) Resume(ctx context.Context, by string) (bool, error) {
	var wasPaused atomic.Bool
	err := requireAll(a.inGroups(func(group *Agent) error {
		own, err := group.loop.features.pausing.Resume(ctx, by)
		wasPaused.CompareAndSwap(false, own)

		return err
	}))

	return wasPaused.Load(), err
}

// Failover records an operator's statement that nodes are off and stay off. An accepted loss of data applies only to this group.
func (a *Agent) Failover(ctx context.Context, request levels.FailoverRequest) error {
	if request.IsLastResort {
		return a.lastResort(ctx, request)
	}
	if isHandled, err := a.loop.features.inquiring.ConfirmFormerOff(ctx, request); isHandled || err != nil {
		return err
	}
	if request.Fenced == "" {
		return a.loop.features.fencing.Failover(ctx, request)
	}
	if !request.Force {
		if err := a.cluster.loop.features.inquiring.RequireNoRejecter(ctx); err != nil {
			return err
		}
	}
	off := lists.Map(strings.Split(string(request.Fenced), ","), strings.TrimSpace)

	return a.repairGroups(ctx, off, func(group *Agent) error {
		own := request
		own.AcceptsDataLoss = request.AcceptsDataLoss && group == a

		return group.loop.features.fencing.Failover(ctx, own)
	})
}

// ResetVoter founds the cluster without the unreachable nodes, which the caller declares off.
func (a *Agent) ResetVoter(ctx context.Context, by string) error {
	if err := a.cluster.loop.features.inquiring.RequireNoRejecter(ctx); err != nil {
		return err
	}

	return a.repairGroups(ctx, nil, func(group *Agent) error { return group.loop.features.voters.ResetVoter(ctx, by) })
}

// forgetGroups is host.Family.Forget.
func (a *Agent) forgetGroups(ctx context.Context, by string) error {
	if a.groups.ports == nil {
		return nil
	}
	results := a.inGroups(func(group *Agent) error {
		if group == a {
			return a.groups.ports.Forget(lists.Map(a.loop.Family.Members(), func(m host.Member) string { return m.Name }))
		}

		return group.loop.Election.Forget(ctx, by)
	})

	return cmp.Or(results...)
}
