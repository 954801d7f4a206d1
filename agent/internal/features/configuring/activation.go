package configuring

import (
	"cmp"
	"context"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/decide/install"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/levels"
)

const (
	callGenerate = "generated units"
	// repairTimeout is how long a node keeps its role while a prerequisite is missing. It covers a restart of the guard.
	repairTimeout = 5 * time.Second
)

// activationPart holds the prerequisites of a role: systemd's units match the active configuration, and the guard runs. The
// agent repairs both by itself.
type activationPart struct {
	*Feature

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
		return resync.IdleInterval
	case p.isOverdue:
		return resync.ProblemInterval
	default:
		return resync.BusyInterval
	}
}

// succeed records the configuration that the units of the previous agent process were started with, if next changes them.
// saved is the last one that it has saved, possibly in the middle of a reload.
func (p *activationPart) succeed(saved, next config.Config) {
	if changesRoleUnits(saved, next) {
		p.previous = &saved
	}
	if replaced, err := p.ports.Store.LoadPreviousConfig(); err == nil && changesRoleUnits(replaced, next) {
		p.previous = &replaced
	}
	p.savePrevious(nil)
}

// savePrevious saves the oldest configuration whose units may still run. replaced is the active one during a reload, else nil.
// If saving fails and the agent crashes, removed units run until the next demote.
func (p *activationPart) savePrevious(replaced *config.Config) {
	p.Outgoing.Store(cmp.Or(p.previous, replaced))
	_ = p.ports.Store.SavePreviousConfig(p.Outgoing.Load())
}

// gossip shows the configuration as unknown while a restarted agent stops the units of the previous one, so a new master asks what runs
// here. The previous hash would make the other nodes advise an apply, although their files may be equal.
func (p *activationPart) gossip(state *levels.GossipState) {
	if p.previous != nil {
		state.ConfigHash = ""
	}
}

func (p *activationPart) hold() mastership.Hold {
	hold := install.Prerequisites{
		HasUnits: p.units.isMet, HasGuard: p.guard.isMet || !activeconfig.NeedsGuard(p.Config()),
		AreUnitsOverdue: p.units.isOverdue, IsGuardOverdue: p.guard.isOverdue,
	}.Hold()
	switch {
	case p.View.Barred != nil: // the back-off is the reason to show
	case p.guard.isMissing:
		hold.Problem = levels.NewProblem(levels.ProblemGuardStopped, levels.TakesNoRole+p.guardUnit()+" does not run")
	case p.units.isMissing, p.previous != nil:
		hold.Problem = levels.NewProblem(levels.ProblemUnitsOutdated, levels.TakesNoRole+"its units are of another configuration")
	}

	return hold
}

func (f *Feature) guardUnit() string { return names.UnitOf(f.Group, names.GuardUnit) }

// guardState is the answer to a query for the guard.
type guardState struct {
	runs bool
	err  error
}

// applyPrerequisites records what a resync has found, and repairs what is missing.
func (p *activationPart) applyPrerequisites(found *resync.Query, guard guardState) {
	c := p.Config()
	now := p.Clock()
	if found.IsStopping || found.Marker != activeconfig.Marker(c) { // a new configuration causes another resync
		return
	}

	if !p.isStaged && !p.Tasks.IsRunning(callGenerate) && p.units.observe(now, found.HasMarker && p.previous == nil) {
		p.generateUnits()
	}
	p.Facts.HasCurrentUnits = p.units.isMet
	if p.units.isMet {
		p.Problems.Clear(callGenerate)
	}
	p.Resync.Within(p.units.interval())
	if activeconfig.NeedsGuard(c) {
		if guard.err == nil && p.guard.observe(now, guard.runs) {
			p.startGuard()
		}
		p.Resync.Within(p.guard.interval())
	} else {
		p.guard = prerequisite{}
	}
	p.Problems.PutIf(p.guard.isMissing, "guard", problems.Of(advice.GuardStopped, shell.Quote(p.guardUnit())))
	p.Problems.PutIf(p.units.isOverdue, "generator", problems.Of(advice.UnitsOutdated))
}

// generateUnits makes systemd follow the active configuration.
func (p *activationPart) generateUnits() {
	previous := p.previous
	call := tasks.Call{Name: callGenerate, Kind: levels.ProblemUnitsOutdated, Timeout: p.Units.ReloadTimeout(), Then: func(err error) {
		p.Resync.Request()
		if err == nil {
			p.previous = nil
			p.savePrevious(nil)
		}
	}}
	p.Tasks.Call(call, func(ctx context.Context) error {
		return problems.Wrap(p.regenerate(ctx, previous), "generate the units of the active configuration")
	})
}

// startGuard asks systemd to start the guard. The next resync shows the result.
func (p *activationPart) startGuard() {
	p.Tasks.Run(core.QueryTimeout, func(ctx context.Context) tasks.Result {
		_, _ = p.Units.StartService(ctx, p.guardUnit())

		return nil
	})
}

// stage saves the configuration of a reload for cssc-generator, cssc-address and cssc-resource.
func (p *activationPart) stage(next config.Config) error {
	p.isStaged = true
	p.Facts.StopsServices = len(configchange.ChangedServices(p.Config(), &next)) > 0
	p.savePrevious(p.Config())

	return p.ports.Store.SaveConfig(next)
}

// withdrawStaged withdraws a staged configuration that has not become active, unless the agent restarts to load it. The next
// resync then restores the units.
func (p *activationPart) withdrawStaged() {
	p.Facts.StopsServices = false
	if !p.isStaged || p.Restart.IsForReload() {
		return
	}
	p.isStaged = false
	p.Resync.Request()
	if err := p.ports.Store.SaveConfig(*p.Config()); err != nil {
		p.Problems.Set("config", levels.ProblemStateUnwritable, err.Error())
	}
}
