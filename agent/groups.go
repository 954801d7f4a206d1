package agent

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/decide/grouping"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// groupRestartDelay follows the end of a group's loop by an error.
const groupRestartDelay = 200 * time.Millisecond

// groupPorts gives each [[group]] its own surroundings.
type groupPorts interface {
	// Started returns the groups that have a saved configuration in this boot.
	Started() []string
	// Run calls create with the options of the group, and runs that agent until ctx ends. The options need neither Load nor Digest, and
	// must lack the ports that belong to the machine.
	Run(ctx context.Context, group string, create func(Options) *Agent) error
	// Remove ends the guard of a group that has shut down, and deletes its state of this boot. Its vote stays.
	Remove(ctx context.Context, group string) error
	// Forget deletes the votes of all groups but the named ones.
	Forget(except []string) error
}

// groupRunner runs a loop for each group beside that of the default group.
type groupRunner struct {
	cluster *Agent
	ports   groupPorts
	// ctx ends with the agent.
	ctx     context.Context //nolint:containedctx // the loop starts groups at any time
	running sync.WaitGroup
	// stops belongs to the loop of the cluster. agents maps the name of a group to its *Agent.
	stops  map[string]context.CancelCauseFunc
	agents sync.Map
	// last is nil until the loop of the cluster has ended, and then its status. updating orders the changes of it.
	last     atomic.Pointer[levels.Status]
	updating sync.Mutex
}

var errGroupRemoved = errors.New("the group is removed")

// run runs the default group, and returns when all groups have ended.
func (r *groupRunner) run(ctx context.Context) error {
	defer r.running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	r.ctx = ctx
	r.stops = map[string]context.CancelCauseFunc{}
	if r.ports != nil {
		r.cluster.loop.Add(host.Hooks{
			Start: func() { r.follow(r.ports.Started()...) }, Follow: func(levels.Instant) { r.follow() },
			Configured: r.cluster.loop.Family.WakeGroups,
		})
	}
	err := r.cluster.loop.run(ctx)
	r.last.Store(r.cluster.loop.Status())

	return err
}

// updateLast keeps the status of the cluster true while the agent exits. A group may need minutes to stop its services.
func (r *groupRunner) updateLast(group *levels.Status) {
	r.updating.Lock()
	defer r.updating.Unlock()
	if r.last.Load() == nil || group == nil {
		return
	}
	next := *r.last.Load()
	view := grouping.View(group)
	next.Groups = slices.Clone(next.Groups)
	at := slices.IndexFunc(next.Groups, func(shown levels.GroupView) bool { return shown.Name == view.Name })
	if at < 0 {
		return
	}
	if next.Groups[at].IsServing && !view.IsServing {
		next.Diagnosis = append(slices.Clip(next.Diagnosis), problems.Of(advice.GroupFailed, view.Name, "the agent is stopping it"))
	}
	next.Groups[at] = view
	r.last.Store(&next)
	r.cluster.loop.ports.Bus.Publish(&next, nil)
}

// follow starts the listed groups and the given ones, and ends those that are removed and have stopped their units.
func (r *groupRunner) follow(started ...string) {
	family := r.cluster.loop.Family
	listed := r.cluster.loop.Config().GroupNames()
	for _, name := range slices.Concat(listed, started) {
		if _, exists := family.Find(name); !exists && r.ctx.Err() == nil {
			ctx, stop := context.WithCancelCause(r.ctx)
			r.stops[name] = stop
			family.Put(host.Member{Name: name})
			r.running.Go(func() { r.keep(ctx, name, stop) })
		}
	}
	for _, m := range family.Members() {
		if m.Host == nil || slices.Contains(listed, m.Name) {
			continue
		}
		if instance := m.Host.Instance.Load(); instance != nil && instance.HasEnded && !instance.Serves {
			r.stops[m.Name](errGroupRemoved)
		}
	}
}

// keep runs one group until ctx ends. Like an agent, its next loop resumes from the boot log.
func (r *groupRunner) keep(ctx context.Context, name string, stop context.CancelCauseFunc) {
	l := r.cluster.loop
	var err error
	for delay := groupRestartDelay; ctx.Err() == nil; delay = min(2*delay, time.Second) {
		last := err
		err = r.ports.Run(ctx, name, func(options Options) *Agent {
			a := r.newGroup(name, options)
			r.agents.Store(name, a)
			l.Family.Put(host.Member{Name: name, Host: a.loop.Host, Err: last})

			return a
		})
		r.agents.Delete(name)
		if !slices.Contains(slices.Concat(l.Config().GroupNames(), r.ports.Started()), name) { // it has never run, so nothing must stop
			stop(errGroupRemoved)
		}
		l.Family.Put(host.Member{Name: name, Err: err})
		if err != nil {
			async.Sleep(ctx, delay)
		}
	}
	for errors.Is(context.Cause(ctx), errGroupRemoved) && r.ctx.Err() == nil {
		if err = r.ports.Remove(r.ctx, name); err == nil {
			l.Family.Drop(name)

			return
		}
		l.Family.Put(host.Member{Name: name, Err: err})
		async.Sleep(r.ctx, time.Second)
	}
}

func (r *groupRunner) newGroup(name string, options Options) *Agent {
	a := &Agent{cluster: r.cluster}
	cluster := r.cluster.loop
	options.Load = func() (config.Config, error) {
		if wanted, isListed := cluster.Config().OfGroup(name); isListed {
			return *wanted, nil
		}

		return options.Ports.Store.LoadConfig()
	}
	options.Digest = func() string { return "" } // the cluster reports edited files
	options.Ports.Bus = groupBus{options.Ports.Bus, cluster.Family, r}
	a.loop = newLoop(options, name, cluster.Family)
	a.loop.Work = cluster.Work // a group has no files of its own

	return a
}

// groupBus passes on what a group and its machine must know of each other.
type groupBus struct {
	Bus

	family *host.Family
	runner *groupRunner
}

// Publish also renews the status of the cluster.
func (b groupBus) Publish(status *levels.Status, notices []machine.Action) {
	b.Bus.Publish(status, notices)
	b.family.Cluster.Wake()
	b.runner.updateLast(status)
}

// Invoke tells a callback how the machine ends. The shutdown of a group itself never reboots.
func (b groupBus) Invoke(call machine.Invoke) error {
	call.Noboot = call.Noboot && !b.family.Machine.Load().EndsSystem

	return b.Bus.Invoke(call)
}

// Group returns the agent of a [[group]] of this node, or nil while it does not run.
func (a *Agent) Group(name string) *Agent {
	if name == "" {
		return a.cluster
	}
	found, _ := a.cluster.groups.agents.Load(name)
	group, _ := found.(*Agent)

	return group
}
