package applying

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// serviceStep is what happens to a unit on one node. The plan prints it.
type serviceStep string

const (
	serviceKeepsRunning serviceStep = "keeps running"
	serviceStarts       serviceStep = "starts"
	serviceStops        serviceStep = "stops"
)

// serviceEffect is what a changed [[service]] would do on one node.
type serviceEffect struct {
	Unit string `json:"unit"`
	// Step is empty if the unit stays stopped.
	Step serviceStep `json:"step,omitempty"`
	// StartsAtBoot means that the unit is no longer listed, and that its links apply again.
	StartsAtBoot bool     `json:"starts_at_boot,omitempty"`
	Warnings     []string `json:"warnings,omitempty"`
	// Demotes means that its demote callbacks are called before its stop.
	Demotes bool `json:"demotes,omitempty"`
}

// checkServices describes the changed services on this node. It refuses a unit that the node would need and cannot start.
func (f *Feature) checkServices(ctx context.Context, group configchange.Group) ([]serviceEffect, error) {
	next := group.Next
	changes, err := configchange.Services(ctx, f.Host, group)
	if err != nil {
		return nil, err
	}
	var effects []serviceEffect
	var refusals []error
	for _, change := range changes {
		if obstacle := obstacle(&change, next); obstacle != "" {
			refusals = append(refusals, errors.New("service "+change.Name+": "+obstacle))
		}
		effects = append(effects, effectOf(&change, configchange.StatusOf(f.Host, next)))
	}
	if len(refusals) > 0 {
		return nil, fmt.Errorf("%w: %w", levels.ErrRefused, firstOf(refusals))
	}

	if err := f.checkNeeds(ctx, group.Now, next); err != nil {
		return nil, err
	}
	if err := f.checkData(ctx, group, effects); err != nil {
		return nil, err
	}

	return effects, f.checkAliases(ctx, next)
}

// checkNeeds refuses a change after which a service would run although it needs a stopped one. systemd would stop it too, and later start
// it alone. Two units that need each other are exempt, because neither could be stopped first.
func (f *Feature) checkNeeds(ctx context.Context, now, next *config.Config) error {
	services := next.NodeServices()
	changed := configchange.ChangedServices(now, next)
	stopped := lists.Filter(services, func(s config.Service) bool { return s.Stopped })
	if len(changed) == 0 || len(stopped) == 0 {
		return nil
	}
	states, err := f.Units.Port.InspectServices(ctx, activeconfig.Services(next), config.ChangedServices(nil, services))
	if err != nil {
		return err
	}
	needs := func(a, b config.Service) bool { return slices.Contains(states[a.Unit].Needs, states[b.Unit].Unit) }
	for _, needed := range stopped {
		for _, user := range services {
			switch {
			case user.Stopped || !needs(user, needed) || needs(needed, user):
			case slices.Contains(changed, needed.Unit):
				return fmt.Errorf("%w: %s needs %s; stop it first: %s", levels.ErrRefused, user.Unit, needed.Unit, serviceunit.StopCommand(user.Unit))
			case slices.Contains(changed, user.Unit):
				return fmt.Errorf("%w: %s needs %s, which is stopped; start that first: %s",
					levels.ErrRefused, user.Unit, needed.Unit, serviceunit.StartCommand(needed.Unit))
			}
		}
	}

	return nil
}

// checkAliases refuses a check of a service that is listed by an alias. It would never run, because members have their own names.
func (f *Feature) checkAliases(ctx context.Context, next *config.Config) error {
	checked := lists.FilterMap(next.Checks, func(check config.HealthCheck) (string, bool) {
		return check.Unit, len(config.ServicesOf(next.NodeServices(), check.Unit)) > 0
	})
	if len(checked) == 0 {
		return nil
	}
	states, err := f.Units.Port.InspectServices(ctx, activeconfig.Services(next), lists.Union(checked))
	for _, name := range checked {
		if err == nil && states[name].Unit != name {
			err = fmt.Errorf("%w: service %s: it is an alias, which a check cannot follow; use the name %s",
				levels.ErrRefused, name, states[name].Unit)
		}
	}

	return err
}

// obstacle says why the next configuration cannot have the service on this node, or returns "".
func obstacle(c *configchange.Service, next *config.Config) string {
	switch _, err := config.ServiceUnit(c.Unit); {
	case !next.Levels.Eligible || len(config.ServicesOf(next.Services, c.Name)) == 0 || c.IsStopped:
		return ""
	case err != nil && c.Unit != c.Name:
		return "it is an alias, and " + err.Error()
	default:
		return c.Obstacle
	}
}

func effectOf(c *configchange.Service, status *levels.Status) serviceEffect {
	effect := serviceEffect{Unit: c.Name, StartsAtBoot: c.IsEnabled && len(c.Listed) == 0 && !c.IsStopped}
	if effect.StartsAtBoot && c.IsGenerated {
		effect.StartsAtBoot = false
		effect.Warnings = []string{"it starts at the next boot whatever the role; to prevent that, " +
			"remove WantedBy= from its Quadlet file, or for an init script run: systemctl disable " + shell.Quote(c.Unit)}
	}
	switch {
	case c.IsWanted && c.IsActive:
		effect.Step = serviceKeepsRunning
	case c.IsWanted && len(c.Listed) > 0 && status != nil && !status.State.HasLeft():
		effect.Step = serviceStarts
	case c.IsActive:
		effect.Step = serviceStops
		effect.Demotes = status != nil && len(machine.DemoteCallbacks(&status.View, c.Unit)) > 0
		if len(c.Dependents) > 0 {
			effect.Warnings = append(effect.Warnings, "its stop also stops "+strings.Join(c.Dependents, ", "))
		}
	}
	if len(c.Listed) > 0 {
		effect.Warnings = append(effect.Warnings, adapterWarnings(c, status)...)
	} else if len(c.Attached) > 0 && !c.IsStopped {
		effect.Warnings = append(effect.Warnings,
			fmt.Sprintf(advice.StaysAttached, c.Attached[0], shell.Quote(c.Unit)))
	}

	return effect
}

// servicePlan is what all reachable nodes have answered about one unit.
type servicePlan struct {
	unit     string
	nodesOf  map[serviceStep][]levels.NodeID
	atBoot   []levels.NodeID
	demoting []levels.NodeID
	warnings []string
	warnedBy map[string][]levels.NodeID
}

// servicePlans returns the answers for each changed unit.
func (r *run) servicePlans() []*servicePlan {
	plans := map[string]*servicePlan{}
	for i, answer := range r.checks {
		for _, effect := range answer.Services {
			if plans[effect.Unit] == nil {
				plans[effect.Unit] = &servicePlan{unit: effect.Unit, nodesOf: map[serviceStep][]levels.NodeID{}, warnedBy: map[string][]levels.NodeID{}}
			}
			plans[effect.Unit].add(r.members[i], effect)
		}
	}

	return slices.SortedFunc(maps.Values(plans), func(a, b *servicePlan) int { return strings.Compare(a.unit, b.unit) })
}

func (p *servicePlan) add(node levels.NodeID, effect serviceEffect) {
	p.nodesOf[effect.Step] = append(p.nodesOf[effect.Step], node)
	if effect.StartsAtBoot {
		p.atBoot = append(p.atBoot, node)
	}
	if effect.Demotes {
		p.demoting = append(p.demoting, node)
	}
	for _, text := range effect.Warnings {
		p.warnedBy[text] = append(p.warnedBy[text], node)
		p.warnings = lists.AppendNew(p.warnings, text)
	}
}

// serviceLines describes where the changed services run, start and stop. isDisruptive reports that one of them stops somewhere.
func (r *run) serviceLines() (steps, warnings []levels.ConfigStep, isDisruptive bool) {
	next := r.next.Merged().Services
	for _, p := range r.servicePlans() {
		stopping := p.nodesOf[serviceStops]
		isRemoved := len(config.ServicesOf(next, p.unit)) == 0
		isDisruptive = isDisruptive || len(stopping) > 0
		kind := levels.ConfigStepOther
		if len(p.nodesOf[serviceKeepsRunning]) > 0 {
			kind = agreed.StepKeepsRunning
		}
		if len(stopping) == 0 || config.IsStopped(next, p.unit) || r.isAdoption(p) {
			steps = append(steps, levels.ConfigStep{Kind: kind, Text: p.summary()})
		} else {
			warnings = append(warnings, warningStep(kind, p.summary()))
		}
		if len(p.demoting) > 0 {
			steps = append(steps, plainSteps(serviceunit.DemoteStep(p.unit, sortedNames(p.demoting)))...)
		}
		if len(p.atBoot) > 0 {
			warnings = append(warnings, warningStep(agreed.StepStartsAtBoot, fmt.Sprintf("%s is enabled on %s, and starts there at the next boot "+
				"whatever the role; to prevent that, run there: systemctl disable %s", p.unit, sortedNames(p.atBoot), shell.Quote(p.unit))))
		}
		if absent := sortedNames(r.away); absent != "" && isRemoved {
			warnings = append(warnings, warningSteps(fmt.Sprintf("%s may be enabled on %s, which is away; "+
				"to keep it from starting at boot, run there: systemctl disable %s", p.unit, absent, shell.Quote(p.unit)))...)
		} else if absent != "" {
			steps = append(steps, plainSteps(p.unit+" is not checked on "+absent+", and may run there until that node has the file")...)
		}
		if config.IsStopped(next, p.unit) {
			steps = append(steps, plainSteps("a service that needs "+p.unit+" will fail, which may cause a failover")...)
		}
		for _, text := range p.warnings {
			warnings = append(warnings, warningSteps(fmt.Sprintf("%s on %s: %s", p.unit, sortedNames(p.warnedBy[text]), text))...)
		}
	}

	return steps, warnings, isDisruptive
}

// isAdoption reports whether a new service keeps running where it belongs.
func (r *run) isAdoption(p *servicePlan) bool {
	stopsOnMaster := slices.Contains(p.nodesOf[serviceStops], r.seen.Master) && len(config.ServicesOf(r.next.Services, p.unit)) > 0

	return len(config.ServicesOf(r.now.Merged().Services, p.unit)) == 0 && len(p.nodesOf[serviceKeepsRunning]) > 0 && !stopsOnMaster
}

// summary returns a line such as "nginx.service keeps running on n1; stops on n2, n3".
func (p *servicePlan) summary() string {
	var parts []string
	for _, step := range []serviceStep{serviceKeepsRunning, serviceStarts, serviceStops} {
		if nodes := p.nodesOf[step]; len(nodes) > 0 {
			parts = append(parts, string(step)+" on "+sortedNames(nodes))
		}
	}
	if len(p.nodesOf[serviceStarts]) > 0 && len(p.nodesOf[serviceStops]) > 0 {
		parts = append(parts, "the start waits for the stop")
	}
	if len(parts) == 0 {
		return p.unit + " neither starts nor stops on a reachable node"
	}

	return p.unit + " " + strings.Join(parts, "; ")
}

func sortedNames(nodes []levels.NodeID) string {
	return problems.Names(slices.Sorted(slices.Values(nodes)))
}

// adapterWarnings names an adapter on this node that already does the work of the unit.
func adapterWarnings(c *configchange.Service, status *levels.Status) []string {
	if status == nil {
		return nil
	}
	at := slices.IndexFunc(status.Services, func(s levels.ServiceView) bool { return serviceunit.Replaces(s.Unit, c.Unit) })
	if at < 0 {
		return nil
	}

	return []string{"the cluster already runs this as " + status.Services[at].Unit + "; add it only if it serves other data"}
}
