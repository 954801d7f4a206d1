package resync

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// Timeout bounds one resync.
	Timeout = 15 * time.Second
	// QueryTimeout bounds one of its queries.
	QueryTimeout = 5 * time.Second
	// timePerUnit is added to Timeout for each member and each configured unit.
	timePerUnit = 100 * time.Millisecond
)

// Query is one resync. The loop and the features fill in what to ask, a task runs it, and the loop applies the answers.
type Query struct {
	// IsFirst is set for the first one of an agent process. Tasks is the number of tasks on units that had begun before it.
	IsFirst bool
	Tasks   int
	// Marker is the unit that stands for the active configuration. HasMarker reports that systemd has it.
	Marker    string
	HasMarker bool
	// Expected are the targets that should be active, and Lost those of them that are not.
	Expected, Lost []levels.Target
	// Observed are the units that should be active, and Ended those of them that are not.
	Observed []string
	Ended    []levels.Member
	// Skipped are left out of Ended, and Running are those of them that are active.
	Skipped, Running []string
	// Started replaces Observed during a run, and EndedInRun are those of them that are not active.
	Started    []string
	EndedInRun []levels.Member
	// Unanswered are observed units that are active, but leave their clients without an answer.
	Unanswered []serviceunit.Unanswered
	// FailedReload is one of them whose last reload has failed.
	FailedReload string
	// SliceUses are the members whose work belongs in a slice.
	SliceUses []serviceunit.SliceUse
	// KnownServers is the argument of ShareServers, and OwnServers its result.
	KnownServers serviceunit.Servers
	OwnServers   map[string]serviceunit.Server
	// Clients are units with callbacks whose state the levels need, also during a run.
	Clients machine.ClientUnitsObserved
	// Suspects are units that should not be active, and Active is the result of port.Units.Active for them.
	Suspects []string
	Active   map[string]bool
	// Reporters are units that report problems by their status text, and Reported are those texts.
	Reporters []string
	Reported  map[string]string

	Members map[levels.Target][]string
	// HasChangedMembers reports that they differ from a list that the loop had before. The first list is no change.
	HasChangedMembers bool
	// IsStopping reports that PID 1 stops all units.
	IsStopping bool
	// Unstartable are the members without a usable unit file. Missing are those of them that a [[service]] lists.
	Unstartable []levels.Problem
	Missing     []levels.Member
	// Err is why systemd cannot be asked. Its other answers then do not count.
	Err error
}

// Limit returns the time for a query. Each call to systemd has its own limit, so one that hangs is still noticed early.
func (q *Query) Limit(c *config.Config, known map[levels.Target][]string) time.Duration {
	return Timeout + time.Duration(len(MemberUnits(known))+len(c.Services)+len(q.Reporters))*timePerUnit
}

// Run asks systemd. limit is the result of Limit.
func (q *Query) Run(ctx context.Context, units port.Units, c *config.Config, limit time.Duration) {
	q.queryUnits(ctx, units, limit-QueryTimeout)
	q.queryMissing(ctx, units, c)
}

// AskGuard follows Run. It reads which of the ended clients the guard has ended.
func (q *Query) AskGuard(files port.RoleFiles) {
	if len(q.Clients.Ended) > 0 {
		_, q.Clients.EndedByGuard = files.EndedPrimaries()
	}
}

func (q *Query) queryUnits(ctx context.Context, units port.Units, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit) // a slow PID 1 needs seconds to list all targets
	defer cancel()
	missing, err := units.Unstartable(ctx, []string{q.Marker}) // first, so that the members are not older than the marker
	q.HasMarker = len(missing) == 0
	q.Err = err
	if err != nil {
		return
	}
	if q.Members, q.Err = units.Members(ctx); q.Err == nil && len(q.Expected) > 0 {
		q.Lost, q.Err = units.Lost(ctx, q.Expected)
	}
	if q.Err == nil {
		q.Unstartable, q.Err = units.TypedUnstartable(ctx, MemberUnits(q.Members))
	}
	if q.Err == nil && len(q.Suspects) > 0 {
		q.Active, _ = units.Active(ctx, q.Suspects) // the next resync tries again
	}
	watched := lists.Union(q.Observed, q.Started, q.Clients.Units) // in one call, because it sets the units to watch
	if q.Err == nil && len(watched) > 0 {
		q.OwnServers = units.ShareServers(q.KnownServers)
		q.Ended, q.Err = units.Ended(ctx, watched)
		q.Unanswered = lists.Filter(units.Unanswered(), func(u serviceunit.Unanswered) bool { return !slices.Contains(q.Started, u.Unit) })
		q.Clients.Ended = q.endedOf(q.Clients.Units)
		q.EndedInRun = q.endedOf(q.Started)
		q.Ended = q.endedOf(q.Observed)
		q.Clients.Starts = units.Starts(ctx, q.Clients.Units)
	}
	if q.Err == nil && len(q.Skipped) > 0 {
		q.querySkipped(ctx, units)
	}
	if q.Err == nil {
		q.FailedReload = units.FailedReload(ctx, q.Observed)
		q.SliceUses, q.Err = units.SliceUses(ctx, MemberUnits(q.Members))
	}
	if q.Err == nil && len(q.Reporters) > 0 {
		q.Reported, _ = units.StatusTexts(ctx, q.Reporters) // the next resync tries again
	}
}

// querySkipped needs more than Ended, which does not list a oneshot or an on-demand service while it starts.
func (q *Query) querySkipped(ctx context.Context, units port.Units) {
	active, _ := units.Active(ctx, q.Skipped) // the next resync tries again
	q.Running = lists.Filter(q.Skipped, func(unit string) bool {
		_, isActive := active[unit]

		return isActive && len(q.endedOf([]string{unit})) == 0
	})
	q.Ended = lists.Without(q.Ended, func(m levels.Member) bool { return slices.Contains(q.Skipped, m.Unit) })
}

func (q *Query) endedOf(units []string) []levels.Member {
	return lists.Filter(q.Ended, func(m levels.Member) bool { return slices.Contains(units, m.Unit) })
}

// queryMissing finds the listed services among the unstartable members, and gives their problems the advice that fits.
func (q *Query) queryMissing(ctx context.Context, units port.Units, c *config.Config) {
	names := config.ChangedServices(nil, c.NodeServices())
	if q.Err != nil || len(q.Unstartable) == 0 || len(names) == 0 {
		return
	}
	var states map[string]serviceunit.State
	states, q.Err = units.InspectServices(ctx, activeconfig.Services(c), names)
	for _, name := range names {
		state := states[name]
		if i := slices.IndexFunc(q.Unstartable, func(p levels.Problem) bool { return p.Unit == state.Unit }); i >= 0 {
			reason := cmp.Or(state.Obstacle, q.Unstartable[i].Text)
			q.Unstartable[i] = levels.NewProblem(levels.ProblemUnitUnstartable, reason).WithUnit(state.Unit)
			q.Missing = append(q.Missing, levels.Member{Unit: state.Unit, Reason: reason})
		}
	}
}

// MemberUnits returns the units of all targets, sorted.
func MemberUnits(members map[levels.Target][]string) []string {
	return lists.Union(slices.Collect(maps.Values(members))...)
}

// SameMembers compares without regard to the order of the units.
func SameMembers(a, b map[levels.Target][]string) bool {
	return maps.EqualFunc(a, b, func(x, y []string) bool {
		return slices.Equal(slices.Sorted(slices.Values(x)), slices.Sorted(slices.Values(y)))
	})
}
