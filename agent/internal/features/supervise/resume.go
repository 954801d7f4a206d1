package supervise

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// isResuming reports whether a pause has ended, and the levels have yet to learn of that.
func (f *feature) isResuming() bool { return f.Levels.IsPaused() && !f.Election.Machine.IsPaused() }

// doubtAfterPause makes failures unknown until their checks have had the time to rise, because an operator may have repaired the cause just
// before the end of the pause. The checks run on, so that they still know whether their units have started.
func (p *checkPart) doubtAfterPause(now levels.Instant, views []levels.CheckView) {
	if p.isResuming() {
		p.resumedAt = now
	}
	p.doubtEnd = 0
	for i, view := range views {
		if p.resumedAt == 0 || view.State != levels.CheckFailing && !view.IsNotServing {
			continue
		}
		if end := p.resumedAt.Add(riseTime(p.source, view.Name)); now < end {
			p.doubtEnd = p.doubtEnd.Earlier(end)
			views[i] = levels.CheckView{
				Name: view.Name, Kind: view.Kind, Target: view.Target, Unit: view.Unit, Weight: view.Weight, IsOfNode: view.IsOfNode,
				State: levels.CheckUnknown, Output: "it has not passed since the end of the pause",
			}
		}
	}
}

// riseTime returns how long the check may fail after a repair, or 0 if it is not configured.
func riseTime(c *config.Config, name string) time.Duration {
	check, _ := lists.Find(slices.Concat(c.NodeChecks(), c.OfNode.Checks), func(check config.HealthCheck) bool { return check.Name == name })

	return time.Duration(check.Rise)*check.Interval + check.Timeout
}

func (p *checkPart) doubtDeadline() levels.Instant { return timers.IfSet(p.doubtEnd) }

// pushBeforePause queues the verdicts ahead of the end of a pause, at which the levels act on those that they have.
func (p *checkPart) pushBeforePause(checks machine.ChecksObserved) {
	at := slices.IndexFunc(p.Queue, func(queued core.Request) bool { return queued.Event == machine.PauseObserved{} })
	if at < 0 {
		at = len(p.Queue)
	}
	p.Queue = slices.Insert(p.Queue, at, core.Request{Event: checks})
}
