package supervise

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	callTimers = "last runs of timers"
	// stampInterval separates two looks at the stamps. After stampWatchTime, the loop decides again what to watch.
	stampInterval  = 250 * time.Millisecond
	stampWatchTime = time.Minute
)

// timerPart keeps the last run of each persistent timer of the master in the cluster state. systemd knows only the runs of its own
// node, so the next master would catch up on a job that another node has run.
type timerPart struct {
	*host.Host

	writer *register.Keeper
	// watched are the timers of the newest watch, and endWatch ends it.
	watched  []string
	endWatch context.CancelFunc
	// seen are the runs that the last watch has found. isUnsaved reports that the cluster state may lack them.
	seen      map[string]time.Time
	isUnsaved bool
}

func addTimers(h *host.Host) {
	p := &timerPart{Host: h, writer: h.Register.NewKeeper("record of the timers' runs", register.RetryInterval)}
	h.Add(host.Hooks{Follow: p.follow, Deadline: p.deadline, GuardStart: p.guardStart})
}

// timers returns those that only the master runs. A timer of several nodes has a job on each.
func (p *timerPart) timers() []string {
	var own, shared []string
	for target, units := range p.Units.Members {
		for _, unit := range units {
			switch {
			case !strings.HasSuffix(unit, ".timer"):
			case target.Group == levels.RoleMaster.String():
				own = append(own, unit)
			default:
				shared = append(shared, unit)
			}
		}
	}

	return lists.Filter(lists.Union(own), func(unit string) bool { return !slices.Contains(shared, unit) })
}

func (p *timerPart) agreedRuns(timers []string) map[string]time.Time {
	if len(timers) == 0 {
		return nil
	}
	runs := maps.Clone(p.Register.Stored().TimerRuns)
	maps.DeleteFunc(runs, func(timer string, _ time.Time) bool { return !slices.Contains(timers, timer) })

	return runs
}

// guardStart tells systemd of the other nodes' runs before it starts a timer. A failure must not stop a takeover; the watch reports it.
func (p *timerPart) guardStart(order machine.StartUnits) func(context.Context) error {
	runs := p.agreedRuns(lists.Filter(p.timers(), func(timer string) bool { return slices.Contains(p.Units.Members[order.Target], timer) }))
	if len(runs) == 0 {
		return nil
	}

	return func(context.Context) error {
		_ = p.Role.Files().AdvanceRuns(runs)

		return nil
	}
}

func (p *timerPart) deadline() levels.Instant {
	return p.writer.Deadline(p.isUnsaved && p.Register.Exists() && p.View.Master != "")
}

func (p *timerPart) follow(now levels.Instant) {
	if now >= p.deadline() {
		p.save()
	}
	if p.View.Role != levels.RoleMaster || p.Config().ClusterOfOne() {
		p.Problems.Clear(callTimers)

		return // a running watch goes on, and finds a run just before the demote
	}
	switch timers := p.timers(); {
	case !p.Tasks.IsRunning(callTimers) && len(timers) > 0:
		p.watch(timers)
	case p.endWatch != nil && !slices.Equal(timers, p.watched):
		p.endWatch()
	}
}

// watch waits for a change of the stamps.
func (p *timerPart) watch(timers []string) {
	known := p.agreedRuns(timers)
	seen := p.seen
	found := p.seen
	ctx, cancel := context.WithTimeout(p.Tasks.Context(), stampWatchTime)
	p.watched = timers
	p.endWatch = cancel
	then := func(error) {
		cancel()
		p.isUnsaved = p.isUnsaved || !maps.EqualFunc(found, seen, time.Time.Equal)
		p.seen = found
		p.endWatch = nil
	}
	p.Tasks.Call(tasks.Call{Name: callTimers, Timeout: stampWatchTime, Then: then}, func(context.Context) error {
		maps.DeleteFunc(known, func(_ string, at time.Time) bool { return at.After(time.Now()) }) // each watch would change that stamp
		err := p.Role.Files().AdvanceRuns(known)
		for async.Sleep(ctx, stampInterval) {
			if found = p.Role.Files().LastRuns(timers); !maps.EqualFunc(found, seen, time.Time.Equal) {
				break
			}
		}

		return err
	})
}

func (p *timerPart) save() {
	runs := p.seen
	timers := p.watched
	var err error
	p.writer.Run(func(ctx context.Context) {
		_, err = p.Register.Update(ctx, func(state *agreed.State) error { return state.RecordTimerRuns(runs, timers, time.Now()) })
	}, func() { p.isUnsaved = err != nil || !maps.EqualFunc(runs, p.seen, time.Time.Equal) })
}
