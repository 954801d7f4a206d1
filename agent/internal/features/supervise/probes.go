package supervise

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/unitwork"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// maxConcurrentProbes bounds the resource agents that run at a time.
	maxConcurrentProbes = 4
	// probeRoundTimeout is a last resort. cssc-resource applies the time limits of each resource.
	probeRoundTimeout = time.Hour
)

// probePart finds resources that run on this node outside their units, and stops them. A round probes all resources, and
// one round runs at a time.
type probePart struct {
	*feature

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

// strayNames names the resources that may run without their role, for other nodes.
func (p *probePart) strayNames() []string {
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
	resources := p.roleResources()
	if p.begun > p.ended {
		return
	}
	for name := range p.results {
		if !hasResource(resources, name) {
			delete(p.results, name)
			p.Problems.Clear("probe " + name)
		}
	}
	switch {
	case len(resources) == 0 || p.Units.IsLeftToSystemd:
		p.begun = max(p.begun, p.wanted)
		p.ended = p.begun

		return
	case len(resources) > len(p.results):
		p.interval = 0
	case p.wanted <= p.begun && p.Clock() < p.at:
		p.Resync.Within(p.at.Sub(p.Clock()))

		return
	}
	p.begun++
	p.Tasks.Run(probeRoundTimeout, func(ctx context.Context) tasks.Result {
		p.probeResources(ctx, resources)

		return p.endRound
	})
}

// roleResources returns the resources that only one node may run. A resource of all nodes is never a stray, and waits for no other node.
func (p *probePart) roleResources() []config.Resource {
	return lists.Without(p.Config().Resources, config.Resource.IsOfAllNodes)
}

func hasResource(resources []config.Resource, name string) bool {
	return slices.ContainsFunc(resources, func(r config.Resource) bool { return r.Name == name })
}

func (p *probePart) endRound() {
	p.ended = p.begun
	p.interval = min(max(2*p.interval, resync.ProblemInterval), resync.IdleInterval)
	if len(p.strayNames()) > 0 {
		p.interval = resync.ProblemInterval
	}
	p.at = p.Clock().Add(p.interval)
	p.schedule()
}

// probeResources is one round. It stops no resource below one that still runs: a disk stays reserved while it is mounted.
func (f *feature) probeResources(ctx context.Context, resources []config.Resource) {
	probe := func(r config.Resource, evict bool) (isGone bool) {
		mayRun, doubt, err := f.Units.Port.Probe(ctx, r.Name, evict)
		_ = f.Tasks.Enter(ctx, func() {
			f.probes.applyProbe(r, probeResult{mayRun: mayRun, doubt: peer.Clean(doubt), err: err})
		})

		return err == nil && !mayRun
	}
	async.MapParallel(resources, maxConcurrentProbes, func(r config.Resource) bool { return probe(r, false) })
	isStuck := map[string]bool{}
	for _, r := range slices.Backward(unitwork.InStartOrder(resources)) {
		if isStuck[r.Target.Group] {
			continue
		}
		evicts := false
		if f.Tasks.Do(ctx, func() { evicts = f.probes.beginEviction(r) }) != nil {
			return
		}
		isStuck[r.Target.Group] = evicts && !probe(r, true)
	}
}

// hasRoleOf reports whether the resource belongs on this node. The start of its unit then takes it over.
func (p *probePart) hasRoleOf(r config.Resource) bool {
	role, _ := levels.ParseRole(r.Target.Group)

	return p.Role.Decision().Role == role || p.Levels.Role() == role
}

func (p *probePart) mayEvict(r config.Resource) bool {
	knowsRole := p.Role.Decision().Master != "" || p.Role.IsCertain()

	return knowsRole && !p.hasRoleOf(r) && !p.Units.IsLeftToSystemd && p.Config().Mastership.Stray == "stop"
}

// beginEviction reports whether the resource must be stopped now, and logs the first attempt.
func (p *probePart) beginEviction(r config.Resource) bool {
	result := p.results[r.Name]
	if !result.mayRun || !p.mayEvict(r) {
		return false
	}
	if !result.isStopLogged {
		p.Journal.Log(journal.StrayStopped, "units", fmt.Sprint([]string{r.Unit()}),
			"role", p.View.Role, "master", p.View.Master, "vice", p.View.Vice)
		result.isStopLogged = true
		p.results[r.Name] = result
	}

	return true
}

func (p *probePart) applyProbe(r config.Resource, result probeResult) {
	if before := p.results[r.Name]; before.mayRun && (result.mayRun || result.err != nil) {
		result.mayRun = true
		result.doubt = cmp.Or(result.doubt, before.doubt)
		result.isStopLogged = before.isStopLogged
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
			fmt.Sprintf("resource %s cannot be probed, so it could run here unnoticed: %s", r.Name, peer.Clean(result.err.Error())))
	}
	p.Problems.Clear("probe " + r.Name)
	if problem.Text != "" {
		p.Problems.Put("probe "+r.Name, problem.WithUnit(r.Unit()))
	}
}

func (r probeResult) describe(name string) string {
	if r.doubt != "" {
		return fmt.Sprintf("resource %s may run without its role: %s", name, r.doubt)
	}

	return fmt.Sprintf("resource %s runs without its role", name)
}
