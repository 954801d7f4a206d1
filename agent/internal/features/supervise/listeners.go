package supervise

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/checker"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

// listenerPart finds the services of another role that run on this node outside their units. Such a process holds the port, so the
// unit would fail in a takeover. The agent does not know what else the process does, and only reports it.
type listenerPart struct {
	*feature

	dueAt     levels.Instant
	isRunning bool
}

func (p *listenerPart) add(f *feature) {
	p.feature = f
	f.Add(host.Hooks{Follow: p.follow, Deadline: p.deadline, Describe: p.describe})
}

func (p *listenerPart) isWanted() bool {
	return p.dial != nil && p.Config().Levels.Eligible && len(p.Config().Checks) > 0 && p.View.Role != levels.RoleMaster &&
		checker.IsInService(p.Units)
}

func (p *listenerPart) deadline() levels.Instant {
	return timers.If(p.isWanted() && !p.isRunning, p.dueAt)
}

func (p *listenerPart) follow(now levels.Instant) {
	if !p.isWanted() {
		p.Facts.TakenPorts = nil
	}
	if now < p.deadline() {
		return
	}
	p.dueAt = now.Add(portInterval)
	if p.strays.mayChangeRole() {
		p.dueAt = now.Add(resync.BusyInterval)

		return
	}
	stopped := p.strays.candidates()
	checks := lists.Without(p.Config().Checks, func(check config.HealthCheck) bool {
		target, isProbed := checkwire.ProbedPort(check)

		return !isProbed || !target.Addr().IsLoopback() || !slices.Contains(stopped, check.Unit)
	})
	if len(checks) == 0 {
		p.Facts.TakenPorts = nil

		return
	}
	p.isRunning = true
	owners := append(resync.MemberUnits(p.Units.Members), "init.scope") // systemd holds the ports of socket units
	p.Tasks.Run(portInterval, func(ctx context.Context) tasks.Result {
		found, err := p.find(ctx, checks, owners)

		return func() {
			p.isRunning = false
			if err == nil && !p.strays.mayChangeRole() { // the checks report a checker that fails
				p.Facts.TakenPorts = found
			}
		}
	})
}

// find returns a problem for each unit whose check is answered by a process of none of the owners. It leaves out a unit
// that the start would stop, such as a maintenance page.
func (p *listenerPart) find(ctx context.Context, checks []config.HealthCheck, owners []string) (found []levels.Problem, _ error) {
	attempts, err := checker.OpenAttempts(ctx, p.dial, p.Units)
	if err != nil {
		return nil, err
	}
	for _, check := range checks {
		target, _ := checkwire.ProbedPort(check)
		results, err := attempts.Run(config.HealthCheck{Kind: checkwire.KindListener, Target: target.String()})
		if err != nil {
			return nil, err
		}
		listener := results[0]
		if listener.State != levels.CheckPassing || slices.Contains(owners, listener.Owner) ||
			slices.ContainsFunc(found, func(known levels.Problem) bool { return known.Unit == check.Unit }) {
			continue
		}
		conflicts, err := p.Units.Port.Conflicts(ctx, check.Unit)
		if err != nil {
			return nil, err
		}
		if slices.Contains(conflicts, listener.Owner) {
			continue
		}
		if results, err = attempts.Run(check); err != nil {
			return nil, err
		}
		if results[0].State == levels.CheckPassing {
			command := fmt.Sprintf("ss -tlnp sport = :%d", target.Port())
			text := fmt.Sprintf("%s runs outside its unit: %s answers check %s, so the unit cannot start in a takeover; "+
				"stop that process; to see it: %s", check.Unit, cmp.Or(listener.Output, "a process"), check.Name, command)
			found = append(found, levels.NewProblem(levels.ProblemStrayUnits, text, command).WithUnit(check.Unit))
		}
	}

	return found, nil
}

// strayNames names the units for the other nodes.
func (p *listenerPart) strayNames() []string {
	return lists.Map(p.Facts.TakenPorts, func(problem levels.Problem) string { return problem.Unit + " (outside its unit)" })
}

func (p *listenerPart) describe(report *host.Report) {
	for _, problem := range p.Facts.TakenPorts {
		report.Found.Put("listener "+problem.Unit, problem)
	}
}
