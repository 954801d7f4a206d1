// Package programs reports the services of this node that an upgrade has left with an older program. It restarts nothing.
package programs

import (
	"context"
	"strconv"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/upgrade/outdated"
	"github.com/cssc-ha/cssc/levels"
)

const (
	topic       = "programs"
	scanTimeout = 30 * time.Second
	// recheckInterval applies while there is a problem, because not every restart of a unit causes a resync.
	recheckInterval = 2 * time.Second
	// retryInterval applies after an error.
	retryInterval = resync.ProblemInterval
)

// Port is implemented by outdated.Watch.
type Port interface {
	Outdated(ctx context.Context) ([]outdated.Service, error)
}

type feature struct {
	*host.Host

	port  Port
	found []outdated.Service
	// checkAt is the time of the next check, or timers.Never until a resync.
	checkAt    levels.Instant
	isChecking bool
}

// Add adds the feature, unless port is nil.
func Add(h *host.Host, port Port) {
	if port == nil {
		return
	}
	f := &feature{Host: h, port: port, checkAt: timers.Never}
	h.Add(host.Hooks{
		Follow: f.follow, Deadline: f.deadline, Describe: f.describe,
		Resync: func(*resync.Query) host.Resync { return host.Resync{Apply: func() { f.checkAt = 0 }} },
	})
}

// deadline leaves systemd alone during a takeover or a shutdown.
func (f *feature) deadline() levels.Instant {
	isBusy := f.View.Run != nil && f.View.Run.Phase != levels.PhaseHeld || f.Units.IsLeftToSystemd

	return timers.If(!f.isChecking && !isBusy, f.checkAt)
}

func (f *feature) follow(now levels.Instant) {
	if now < f.deadline() {
		return
	}
	f.checkAt = timers.Never
	f.isChecking = true
	f.Tasks.Run(scanTimeout, func(ctx context.Context) tasks.Result {
		found, err := f.port.Outdated(ctx)

		return func() {
			f.isChecking = false
			if err != nil {
				f.Problems.Set(topic, levels.ProblemProgramOutdated, "cannot tell whether a service runs an outdated program: "+err.Error())
				f.checkAt = f.Clock().Add(retryInterval)

				return
			}
			f.Problems.Clear(topic)
			f.found = found
			if len(found) > 0 {
				f.checkAt = min(f.checkAt, f.Clock().Add(recheckInterval))
			}
		}
	})
}

func (f *feature) describe(report *host.Report) {
	groups := lists.Filter(lists.Map(f.Family.Members(), host.Member.Status), func(status *levels.Status) bool { return status != nil })
	for i, problem := range outdated.Problems(f.found, f.View.Role == levels.RoleMaster, groups...) {
		report.Found.Put(topic+" "+strconv.Itoa(i), problem)
	}
}
