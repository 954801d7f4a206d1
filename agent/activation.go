package agent

import (
	"cmp"
	"context"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/activeconfig"
	"github.com/cssc-ha/cssc/levels"
)

const (
	guardService = "cssc-guard.service"
	// repairTimeout is how long a node keeps its role while a prerequisite is missing. It covers a restart of the guard.
	repairTimeout = 5 * time.Second
)

// activationPart holds the prerequisites of a role: systemd's units match the active configuration, and the guard runs. The
// agent repairs both by itself.
type activationPart struct {
	*common

	units, guard prerequisite
	// isStaged reports that a reload has given the next configuration to systemd, and not yet to the loop.
	isStaged bool
	// previous is the configuration of the previous agent process, until what only that one has is stopped.
	previous *config.Config
}

// prerequisite is something that the resyncs observe. The zero value is unknown.
type prerequisite struct {
	isMet, isMissing bool
	// isOverdue reports that it was still missing after repairTimeout.
	isOverdue       bool
	since, repairAt levels.Instant
}

// observe records an observation, and reports whether it is time for an attempt to repair.
func (p *prerequisite) observe(now levels.Instant, isMet bool) (mustRepair bool) {
	if isMet || !p.isMissing {
		*p = prerequisite{isMet: isMet, isMissing: !isMet, since: now, repairAt: now}
	}
	p.isOverdue = now.Sub(p.since) >= repairTimeout
	if isMet || now < p.repairAt {
		return false
	}
	p.repairAt = now.Add(p.interval())

	return true
}

// interval returns the time until the next observation.
func (p *prerequisite) interval() time.Duration {
	switch {
	case p.isMet:
		return resyncIdle
	case p.isOverdue:
		return resyncProblem
	default:
		return resyncBusy
	}
}

// changeStore is implemented by a [Store] that lets the next agent process finish an interrupted change of the configuration.
type changeStore interface {
	SavePreviousConfig(c *config.Config) error
	LoadPreviousConfig() (config.Config, error)
}

// succeed records the configuration that the units of the previous agent process were started with, if next changes them.
// saved is the last one that it has saved, possibly in the middle of a reload.
func (a *activationPart) succeed(s Store, saved, next config.Config) {
	if changesRoleUnits(saved, next) {
		a.previous = &saved
	}
	if changes, ok := s.(changeStore); ok {
		if replaced, err := changes.LoadPreviousConfig(); err == nil && changesRoleUnits(replaced, next) {
			a.previous = &replaced
		}
	}
	a.savePrevious(s, nil)
}

// savePrevious saves the oldest configuration whose units may still run. replaced is the active one during a reload, else nil.
// If saving fails and the agent crashes, removed units run until the next demote.
func (a *activationPart) savePrevious(s Store, replaced *config.Config) {
	if changes, ok := s.(changeStore); ok {
		_ = changes.SavePreviousConfig(cmp.Or(a.previous, replaced))
	}
}

func (a *activationPart) isComplete(c *config.Config) bool {
	return a.units.isMet && (a.guard.isMet || !activeconfig.NeedsGuard(c))
}

// obstacle tells the other nodes why this one takes no role. It is zero if nothing is known to be missing.
func (a *activationPart) obstacle() levels.Problem {
	switch {
	case a.guard.isMissing:
		return levels.NewProblem(levels.ProblemGuardStopped, levels.TakesNoRole+guardService+" does not run")
	case a.units.isMissing:
		return levels.NewProblem(levels.ProblemUnitsOutdated, levels.TakesNoRole+"its units are of another configuration")
	default:
		return levels.Problem{}
	}
}

func (a *activationPart) report() {
	a.problems.SetIf(a.guard.isMissing, "guard", levels.ProblemGuardStopped,
		guardService+" does not run: this node takes no role, because nothing would stop its services if the agent failed; "+
			"to find the cause: systemctl status "+guardService+"; then run: systemctl start "+guardService,
		"systemctl status "+guardService, "systemctl start "+guardService)
	a.problems.SetIf(a.units.isOverdue, "generator", levels.ProblemUnitsOutdated,
		"the units of systemd do not match the active configuration, even after a daemon-reload: this node takes no role; "+
			"to find the cause: journalctl -b -t cssc-generator", "journalctl -b -t cssc-generator")
}

// mayTakeRole reports whether the election may give this node a role, or leave it the one that it has.
func (l *loop) mayTakeRole() bool {
	a := &l.activation
	keepsRole := l.view.Role.Leads() && !a.units.isOverdue && !a.guard.isOverdue

	return (l.role.allowed || l.startup.restored) && (keepsRole || a.isComplete(l.config.Load()))
}

// declinesMaster reports whether this node must give back the master role. Outdated units only prevent a promote, because a
// demote stops what was started.
func (l *loop) declinesMaster() bool {
	switch {
	case l.role.decision.Role != levels.RoleMaster:
		return false
	case l.view.Role == levels.RoleMaster:
		return l.activation.guard.isOverdue
	default:
		return !l.activation.isComplete(l.config.Load())
	}
}

// applyPrerequisites records what a resync has found, and repairs what is missing.
func (l *loop) applyPrerequisites(found *resyncResult) {
	a, c, now := &l.activation, l.config.Load(), l.ports.Clock()
	if found.stopping || found.marker != activeconfig.Marker(c) { // a new configuration causes another resync
		return
	}
	declined := l.declinesMaster()
	if !a.isStaged && !l.tasks.IsRunning(callGenerate) && a.units.observe(now, found.hasMarker && a.previous == nil) {
		l.generateUnits()
	}
	if a.units.isMet {
		l.problems.Clear(callGenerate)
	}
	l.resync.at = min(l.resync.at, now.Add(a.units.interval()))
	if activeconfig.NeedsGuard(c) {
		if found.guardErr == nil && a.guard.observe(now, found.guardRuns) {
			l.startGuard()
		}
		l.resync.at = min(l.resync.at, now.Add(a.guard.interval()))
	} else {
		a.guard = prerequisite{}
	}
	a.report()
	l.role.unsent = l.role.unsent || declined != l.declinesMaster()
}

// generateUnits makes systemd follow the active configuration.
func (l *loop) generateUnits() {
	previous := l.activation.previous
	call := tasks.Call{Name: callGenerate, Kind: levels.ProblemUnitsOutdated, Timeout: l.reloadTimeout(), Then: func(err error) {
		l.resync.now = true
		if err == nil {
			l.activation.previous = nil
			l.activation.savePrevious(l.ports.Store, nil)
		}
	}}
	l.tasks.Call(call, func(ctx context.Context) error {
		return problems.Wrap(l.agent.regenerate(ctx, previous), "generate the units of the active configuration")
	})
}

// startGuard asks systemd to start the guard. The next resync shows the result.
func (l *loop) startGuard() {
	units := l.ports.Units
	// Units are started for a target. This one stays inactive.
	target := levels.SequenceTarget(levels.Position{Sequence: levels.Qualify, Level: levels.Last})
	l.tasks.Run(queryTimeout, func(ctx context.Context) tasks.Result {
		_, _ = units.Start(ctx, levels.StartUnits{Target: target, Units: []string{guardService}}, func(levels.Member) {})

		return nil
	})
}
