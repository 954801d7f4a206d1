package lifecycle

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/levels"
)

// systemState is what a resync has found of the operating system.
type systemState struct {
	// first is set for the first resync. announced reports that the shutdown was announced before the query.
	first, announced       bool
	preparing, stopping    bool
	stoppingErr, logindErr error
	// window is the time for which logind waits. inhibit is the error of the request for an inhibitor.
	window  time.Duration
	inhibit error
	// delayers are the other programs for which an announced shutdown waits.
	delayers []string
}

func (f *Feature) joinResync(query *resync.Query) host.Resync {
	found := systemState{first: query.IsFirst, announced: f.shutdown.announced}
	inhibit := !f.shutdown.released && !f.shutdown.announced

	return host.Resync{Beside: func(ctx context.Context) {
		f.queryLogind(ctx, &found, inhibit)
		query.IsStopping = found.stopping
	}, Apply: func() {
		if found.logindErr != nil || f.shutdown.announced {
			f.Resync.Within(resync.BusyInterval)
		}
		if inhibit && f.shutdown.released { // the query may have taken the inhibitor after its release
			f.shutdown.callRelease()
		}
		f.shutdown.applyLogind(found)
		f.cancelShutdown(found)
		if query.Err == nil && !f.Role.IsAllowed() {
			f.allowFirstRole(found)
		}
	}}
}

// queryLogind fills in what logind knows, and stops at the first query that fails.
func (f *Feature) queryLogind(ctx context.Context, found *systemState, inhibit bool) {
	ctx, cancel := context.WithTimeout(ctx, core.QueryTimeout)
	defer cancel()
	system := f.ports.System
	found.stopping, found.stoppingErr = system.Stopping(ctx)
	if found.preparing, found.logindErr = system.PreparingForShutdown(ctx); found.logindErr != nil {
		return
	}
	if inhibit && !found.preparing { // no announcement would come to release it
		found.inhibit = system.Inhibit(ctx)
	}
	if found.preparing {
		found.delayers, _ = system.Delayers(ctx) // the next query tells whether logind answers
	}
	found.window, found.logindErr = system.InhibitDelay(ctx)
}

// allowFirstRole lets the node begin, unless the operating system is shutting down: a node that is about to stop must not start services.
func (f *Feature) allowFirstRole(found systemState) {
	switch isRestored := f.Startup.IsRestored; {
	case found.logindErr != nil && !isRestored && found.first:
	// Perhaps there is no logind at all: the next resync decides.
	case found.stopping && isRestored:
		f.Role.Allow()
		f.shutdown.leaveUnitsToSystemd()
	case found.stopping, found.preparing && !isRestored:
		f.shutdown.callRelease() // an earlier process may have left one
		f.Problems.Set("preparing", levels.ProblemSystemStopping, "the operating system is shutting down, init does not begin")
	case found.preparing:
		f.Role.Allow()
		f.shutdown.handleAnnounced(levels.ModeReboot)
	case !f.Facts.HasCurrentUnits && !isRestored:
	// Init would miss levels and members.
	default:
		f.Role.Allow()
		f.Problems.Clear("preparing")
	}
}

// applyLogind updates the problems with logind and the time for which it waits.
func (s *shutdownPart) applyLogind(found systemState) {
	s.Problems.SetIf(found.logindErr != nil, "logind", levels.ProblemLogindFailed,
		fmt.Sprintf(advice.LogindSilent, problems.Text(found.logindErr)))
	if found.logindErr != nil {
		return
	}
	s.Problems.SetIf(found.inhibit != nil && !s.announced, "inhibitor", levels.ProblemLogindFailed,
		"logind gave no delay inhibitor, a plain reboot would not wait for the sequences: "+problems.Text(found.inhibit))
	s.Problems.Clear("delayers")
	if len(found.delayers) > 0 && s.Group == "" {
		s.Problems.Advise("delayers", advice.ShutdownDelayed, strings.Join(found.delayers, ", "), cmp.Or(s.mode, levels.ModeReboot))
	}
	s.window = found.window
	s.Problems.Clear("window")
	for _, problem := range config.Verify(*s.Config(), found.window, 0) {
		if problem.Key == "InhibitDelayMaxSec" {
			s.Problems.Set("window", levels.ProblemLogindDelayShort, problem.String())
		}
	}
}
