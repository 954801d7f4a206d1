package simulation

import (
	"context"
	"slices"

	"github.com/cssc-ha/cssc/agent"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
)

// Each group has a world, with a judge and a view of each machine, boot and process. The views embed what the groups share. So all that
// the simulation knows about a cluster holds for a group too. This file has what concerns several groups.

// cluster returns the world of the default group.
func (s *site) cluster() *world { return s.worlds[0] }

// cluster returns the machine as the default group has it.
func (h *hardware) cluster() *machine { return h.views[0] }

// in returns the machine as a group has it.
func (h *hardware) in(w *world) *machine { return w.machines[h.index] }

// worldOf returns the world of a step's unit or side. Without either, that is the one of web.
func (s *site) worldOf(step history.Step) *world {
	name := step.Option("unit")
	isOfApp := name == "app" || step.Option("side") == "app" || name != "" && name == s.cluster().judge.reference()["with_app"]
	if (s.cluster().side == "app") == isOfApp {
		return s.cluster()
	}

	return s.worlds[len(s.worlds)-1]
}

// address returns the first one of the group's master.
func (w *world) address() string {
	if w.side == "app" {
		return history.AppAddress
	}

	return history.MasterAddress
}

// meets reports whether a fault concerns the group. One of another group's unit is no reason to stop anything. Only dns changes its group.
func (w *world) meets(f fault) bool {
	switch {
	case w.sharesUnit(unitOf(f.of)), w.sharesUnit(unitOf("web")) && f.kind == faultWebClosed, w.group != "" && f.kind == faultCheckFails:
		return true
	case f.isOfUnit() && f.of != "dns":
		return w == w.worldOf(history.Step{Words: []string{"unit=" + f.of}})
	case f.kind == faultCheckFails, f.kind == faultWebClosed, f.kind == faultNoAdapter:
		return w.side == "web"
	default:
		return true
	}
}

// sharesUnit reports whether a unit counts for this named group, because the default group runs it on all nodes.
func (w *world) sharesUnit(name string) bool {
	return w.group != "" && w.cluster().find(func(m *machine) bool { return m.system != nil && m.system.systemd.isOf("init", name) }) != nil
}

// lacksSharedUnit reports whether such a unit is in a state on the machine.
func (m *machine) lacksSharedUnit(isLacking func(*unit) bool) bool {
	d := &m.cluster().system.systemd

	return m.world.group != "" && slices.ContainsFunc(d.units, func(u *unit) bool { return d.isOf("init", u.name) && isLacking(u) })
}

// checkOwner precedes an order to stop the unit. Each group has its own copy of a unit here, but systemd has only one.
func (u *unit) checkOwner() {
	for _, s := range u.system.systems {
		if other := s.systemd.unit(u.name); s != u.system && other.isActive() && other.isOfMaster {
			u.system.world.judge.fail(InvariantLeftAlone, "foreign-stop", u.system.machine, "stops %s, which another group runs", u.name)
		}
	}
}

// isOfOneGroup reports whether a command selects a group. Any other goes to the default group, and acts on all.
func isOfOneGroup(step history.Step) bool {
	return step.Has("accept-data-loss") || step.Has("only") ||
		slices.Contains([]string{"switchover", "sync", "sequence", "insync", "insync-delete", "service-restart", "service-start"}, step.Kind)
}

// concerned returns the command as each group sees it on which it acts, and which runs on its node.
func (s shell) concerned() []shell {
	return append([]shell{s}, lists.FilterMap(s.process.systems[1:], func(own *system) (shell, bool) {
		return shell{&own.world.operator, own.process, s.step, s.order}, s.world.group == "" && own.process != nil
	})...)
}

// noteEver tells all judges of an event.
func (s *site) noteEver(event string) {
	for _, w := range s.worlds {
		w.judge.ever[event] = true
	}
}

// noteSettings follows each save of a configuration. That of a named group has no text, so its digest finds its settings.
func (b *boot) noteSettings() {
	cluster := &b.systems[0].run
	whole := history.SettingsOf(cluster.config.Main)
	cluster.settings = whole.Of("")
	for _, own := range cluster.config.Groups {
		b.groupSettings[own.Digest] = whole.Of(own.Group)
	}
	for _, s := range b.systems[1:] {
		if s.run.config != nil {
			s.run.settings = b.groupSettings[s.run.config.Digest]
		}
	}
}

// of returns the boot as a group has it.
func (b *boot) of(group string) *system {
	return b.systems[slices.IndexFunc(b.systems, func(s *system) bool { return s.world.group == group })]
}

// ownerOf returns the process of the group whose units have an address for which this one probes.
func (p *process) ownerOf(address string) *process {
	for _, s := range p.systems[1:] {
		for _, addresses := range s.systemd.addresses {
			if s.process != nil && slices.Contains(addresses, address) {
				return s.process
			}
		}
	}

	return p
}

// groupsPort gives a group a process of its own, which halts and dies with that of the default group.
type groupsPort struct{ p *process }

func (g groupsPort) Started() []string {
	started, _ := read(g.p, func() []string {
		return lists.FilterMap(g.p.systems[1:], func(s *system) (string, bool) { return s.world.group, s.run.config != nil })
	})

	return started
}

func (g groupsPort) Run(ctx context.Context, group string, create func(agent.Options) *agent.Agent) error {
	return g.p.do(func() (err error) {
		p := g.p.of(group).newProcess(g.p.life, g.p.halt)
		p.agent = create(p.groupOptions())
		p.greetClients()
		p.world.unlocked(func() { err = p.agent.Run(ctx) })
		p.exit(err)

		return err
	})
}

func (g groupsPort) Remove(ctx context.Context, group string) error {
	_ = g.p.do(func() error { // the reload fails too
		s := g.p.of(group)
		s.guard = guard{system: s}
		s.run = runFiles{}

		return nil
	})

	return unitsPort(g).Reload(ctx)
}

func (g groupsPort) Forget(except []string) error {
	return g.p.do(func() error {
		for _, m := range g.p.views[1:] {
			if !slices.Contains(except, m.world.group) {
				m.state = stateDisk{}
			}
		}

		return nil
	})
}

// checkOwners looks for a unit that the masters of two groups run on different machines.
func (j *judge) checkOwners() {
	for _, w := range j.world.worlds[1:] {
		w.hasUnit(func(u *unit) bool {
			return u.isMasterWork() && w.cluster().hasUnit(func(other *unit) bool {
				isTwice := other.name == u.name && other.system.boot != u.system.boot && other.isMasterWork()
				if isTwice {
					j.fail(InvariantOnePlace, "rival:group", u.system.in(j.world),
						"runs %s, and so does %s for the default group", u.name, other.system.name)
				}

				return isTwice
			})
		})
	}
}

// checkWithdrawn follows an acknowledged lock or shutdown, after which no group may work for a role on the machine.
func (h *hardware) checkWithdrawn(command string) {
	for _, m := range h.views[1:] {
		if !m.isRunning() {
			continue
		}
		d := &m.system.systemd
		if u, exists := lists.Find(d.units, func(u *unit) bool { return u.isActive() && (u.isOfMaster || d.isOf("vice", u.name)) }); exists {
			m.world.judge.fail(InvariantObeyed, "group-stays", m, "runs %s after its %s", u.name, command)
		}
	}
}

// keepsGroup reports whether a listed machine has files or units of the group in this boot.
func (j *judge) keepsGroup(m *machine) bool {
	return !j.world.operator.hasLied && j.reference().Lists(m.name) && m.system != nil &&
		(m.system.run.config != nil || m.system.systemd.runsAny())
}

// hasDroppedGroup reports whether the status is that of a group which has shut down because the machine's file no longer lists it.
func (m *machine) hasDroppedGroup(status *levels.Status) bool {
	return m.world.group != "" && !m.settings().Has("group") && status.State.HasLeft()
}

// misreportsGroup reports whether the status of the cluster omits a group that runs, or contradicts that group's own.
func (m *machine) misreportsGroup(status *levels.Status) bool {
	return m.world.group == "" && slices.ContainsFunc(m.views[1:], func(other *machine) bool {
		if other.agent() == nil {
			return false
		}
		own := other.agent().agent.Status()

		return own == nil || !slices.ContainsFunc(status.Groups, func(shown levels.GroupView) bool {
			return shown.Name == own.Group && shown.Master == own.Master && shown.IsServing == own.IsServing()
		})
	})
}

// awaitsOtherGroup reports whether an announced shutdown waits for a unit of another group that does not stop.
func (m *machine) awaitsOtherGroup() bool {
	return m.system.isPreparing && slices.ContainsFunc(m.system.systems, func(s *system) bool {
		return s != m.system && slices.ContainsFunc(s.systemd.units, (*unit).takesItsTime)
	})
}
