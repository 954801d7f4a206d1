package agent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// maxConcurrentProbes bounds the resource agents that run at a time.
	maxConcurrentProbes = 4
	// probeRoundTimeout is a last resort. cssc-resource applies the time limits of each resource.
	probeRoundTimeout = time.Hour
)

// resourceProber is implemented by [Units] that can find and stop resources outside their units. See units.Driver.Probe.
type resourceProber interface {
	Probe(ctx context.Context, name string, evict bool) (mayRun bool, doubt string, err error)
	StartedResources(ctx context.Context, names []string) ([]string, error)
}

// probePart finds resources that run on this node outside their units, and stops them. A round probes all resources, and
// one round runs at a time.
type probePart struct {
	*common
	election  *electionPart
	role      *rolePart
	units     *unitPart
	roleFiles *roleFilePart

	// results are by the names of the resources.
	results map[string]probeResult
	// begun and ended count the rounds. wanted is the last one that another node waits for.
	begun, ended, wanted int
	// at is the time of the next round. interval doubles while nothing is found.
	at       levels.Instant
	interval time.Duration
	// requests holds the newest request of each node.
	requests map[levels.NodeID]peerProbe
}

type probeResult struct {
	mayRun bool
	doubt  string
	// err is the error of the last probe. The other fields are then those of an earlier one.
	err error
	// isStopLogged reports that the journal has the attempt to stop it.
	isStopLogged bool
}

// strays names the resources that may run without their role, for other nodes.
func (p *probePart) strays() []string {
	var names []string
	for name, result := range p.results {
		if result.mayRun {
			names = append(names, "resource:"+name)
		}
	}
	slices.Sort(names)

	return names
}

// schedule begins a round if one is due, or else makes sure that a resync calls it again in time.
func (p *probePart) schedule() {
	resources := p.config.Load().Resources
	if p.config.Load().Levels.Compat.Has(levels.CompatSkipProbes) {
		resources = nil
	}
	prober, canProbe := p.ports.Units.(resourceProber)
	if !canProbe || p.begun > p.ended {
		return
	}
	for name := range p.results {
		if !hasResource(resources, name) {
			delete(p.results, name)
			p.problems.Clear("probe " + name)
		}
	}
	switch {
	case len(resources) == 0 || p.units.leftToSystemd:
		p.begun = max(p.begun, p.wanted)
		p.ended = p.begun

		return
	case len(resources) > len(p.results):
		p.interval = 0
	case p.wanted <= p.begun && p.ports.Clock() < p.at:
		p.resync.Within(p.at.Sub(p.ports.Clock()))

		return
	}
	p.begun++
	p.tasks.Run(probeRoundTimeout, func(ctx context.Context) tasks.Result {
		p.agent.probeResources(ctx, prober, resources)

		return p.endRound
	})
}

func hasResource(resources []config.Resource, name string) bool {
	return slices.ContainsFunc(resources, func(r config.Resource) bool { return r.Name == name })
}

func (p *probePart) endRound() {
	p.ended, p.interval = p.begun, min(max(2*p.interval, resync.ProblemInterval), resync.IdleInterval)
	if len(p.strays()) > 0 {
		p.interval = resync.ProblemInterval
	}
	p.at = p.ports.Clock().Add(p.interval)
	p.schedule()
}

// probeResources is one round. It stops no resource below one that still runs: a disk stays reserved while it is mounted.
func (a *Agent) probeResources(ctx context.Context, prober resourceProber, resources []config.Resource) {
	probe := func(r config.Resource, evict bool) (isGone bool) {
		mayRun, doubt, err := prober.Probe(ctx, r.Name, evict)
		_ = a.call(ctx, func(l *loop) {
			l.probes.applyProbe(r, probeResult{mayRun: mayRun, doubt: clean(doubt), err: err})
		})

		return err == nil && !mayRun
	}
	mapParallel(resources, maxConcurrentProbes, func(r config.Resource) bool { return probe(r, false) })
	isStuck := map[string]bool{}
	for _, r := range slices.Backward(inStartOrder(resources)) {
		if isStuck[r.Target.Group] {
			continue
		}
		evicts := false
		if a.callAndWait(ctx, func(l *loop) { evicts = l.probes.beginEviction(r) }) != nil {
			return
		}
		isStuck[r.Target.Group] = evicts && !probe(r, true)
	}
}

func inStartOrder(resources []config.Resource) []config.Resource {
	rank := func(r config.Resource) levels.Level {
		if r.Target.Level == levels.Last {
			return levels.MaxLevel + 1
		}

		return r.Target.Level
	}

	return slices.SortedStableFunc(slices.Values(resources), func(a, b config.Resource) int { return cmp.Compare(rank(a), rank(b)) })
}

// hasRoleOf reports whether the resource belongs on this node. The start of its unit then takes it over.
func (p *probePart) hasRoleOf(r config.Resource) bool {
	role, _ := levels.ParseRole(r.Target.Group)

	return p.role.decision.Role == role || p.machine.Role() == role
}

func (p *probePart) mayEvict(r config.Resource) bool {
	knowsRole := p.role.decision.Master != "" || p.roleFiles.knowsItsRole()

	return knowsRole && !p.hasRoleOf(r) && !p.units.leftToSystemd && p.config.Load().Mastership.Stray == "stop"
}

// beginEviction reports whether the resource must be stopped now, and logs the first attempt.
func (p *probePart) beginEviction(r config.Resource) bool {
	result := p.results[r.Name]
	if !result.mayRun || !p.mayEvict(r) {
		return false
	}
	if !result.isStopLogged {
		p.journal.Log(journal.StrayStopped, "units", fmt.Sprint([]string{r.Unit()}),
			"role", p.view.Role, "master", p.view.Master, "vice", p.view.Vice)
		result.isStopLogged = true
		p.results[r.Name] = result
	}

	return true
}

func (p *probePart) applyProbe(r config.Resource, result probeResult) {
	if before := p.results[r.Name]; before.mayRun && (result.mayRun || result.err != nil) {
		result.mayRun, result.doubt, result.isStopLogged = true, cmp.Or(result.doubt, before.doubt), before.isStopLogged
	}
	if p.hasRoleOf(r) {
		result = probeResult{}
	}
	p.results[r.Name] = result
	var problem levels.Problem
	switch evict := "systemctl start cssc-evict@" + r.Name; {
	case result.mayRun && p.mayEvict(r):
		problem = levels.NewProblem(levels.ProblemStrayUnits, result.describe(r.Name)+"; cssc-agent keeps trying to stop it")
	case result.mayRun:
		problem = levels.NewProblem(levels.ProblemStrayUnits, result.describe(r.Name)+"; to stop it: "+evict, evict)
	case result.err != nil:
		problem = levels.NewProblem(levels.ProblemProbeFailed,
			fmt.Sprintf("resource %s cannot be probed, so it could run here unnoticed: %s", r.Name, clean(result.err.Error())))
	}
	if p.problems.Clear("probe " + r.Name); problem.Text != "" {
		p.problems.Put("probe "+r.Name, problem.WithUnit(r.Unit()))
	}
}

func (r probeResult) describe(name string) string {
	if r.doubt != "" {
		return fmt.Sprintf("resource %s may run without its role: %s", name, r.doubt)
	}

	return fmt.Sprintf("resource %s runs without its role", name)
}

// withoutHealthyMonitors removes the status texts of resource monitors that are not warnings.
func withoutHealthyMonitors(texts map[string]string) map[string]string {
	maps.DeleteFunc(texts, func(unit, text string) bool {
		return strings.HasPrefix(unit, "cssc-monitor@") && strings.HasPrefix(text, config.HealthyMonitorStatus)
	})

	return texts
}
