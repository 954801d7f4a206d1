package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/linux/watchdog"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
)

// guard is cssc-guard with the hardware watchdog.
type guard struct {
	system *system
	// members are the units that have been the master's since the lease began.
	members []*unit
	// wakeAt is the time on the lease clock of the next inspection, or 0.
	wakeAt int64
	// endedTerm is the last term whose lease the guard has enforced.
	endedTerm uint64
	// stopAt is the last StopAt for which an inspection is planned, and stoppedAt the last that was obeyed.
	stopAt, stoppedAt int64
	watchdog          watchdog.State
}

// inspect acts on the lease record.
func (g *guard) inspect() {
	s := g.system
	record := s.run.lease
	now := s.leaseNow()
	g.stopInOrder(record, now)
	switch {
	case !record.Held:
		g.members = nil
		if g.watchdog.Term != 0 {
			g.watchdog.Term = 0
			s.state.armedIn = ""
		}
	case record.Due(now) && record.MayOutlast && g.endedTerm != record.Term && slices.ContainsFunc(s.systemd.units, g.isStopping):
		s.after(time.Second/4, g.inspect)
	case record.Due(now):
		g.enforce(record)
	case record.KillAt != lease.Forever && (g.wakeAt <= now || record.KillAt < g.wakeAt):
		g.wakeAt = record.KillAt
		s.after(time.Duration(record.KillAt-now), g.inspect)
	}
}

// stopInOrder stops the services of an agent that has exited.
func (g *guard) stopInOrder(record lease.Record, now int64) {
	switch s := g.system; {
	case record.StopAt == 0 || s.world.plant == plantIdleGuard:
	case now < record.StopAt && g.stopAt != record.StopAt:
		g.stopAt = record.StopAt
		s.after(time.Duration(record.StopAt-now), g.inspect)
	case now >= record.StopAt && g.stoppedAt != record.StopAt:
		g.stoppedAt = record.StopAt
		delete(s.run.roles, levels.RoleMaster)
		for _, u := range s.systemd.units {
			if g.isMember(u) && u.isService() {
				g.noteEnded(u)
				u.stop(byGuard)
			}
		}
	}
}

func (g *guard) noteEnded(u *unit) {
	s := g.system
	if s.run.guardedTerm != s.run.lease.Term {
		s.run.guardedTerm = s.run.lease.Term
		s.run.endedByGuard = nil
	}
	if u.isRunning() && !slices.Contains(s.run.endedByGuard, u.name) {
		s.run.endedByGuard = append(s.run.endedByGuard, u.name)
	}
}

func (g *guard) isStopping(u *unit) bool { return g.isMember(u) && u.state == unitDeactivating }

// noteStart records a unit of the master, which stays the guard's business if a reload drops it.
func (g *guard) noteStart(u *unit) {
	if g.system.systemd.isOf("master", u.name) && !slices.Contains(g.members, u) {
		g.members = append(g.members, u)
	}
	g.inspect()
}

func (g *guard) enforce(record lease.Record) {
	s := g.system
	if s.world.plant == plantIdleGuard {
		return
	}
	delete(s.run.roles, levels.RoleMaster)
	for _, u := range s.systemd.units {
		if g.isMember(u) {
			if u.isService() && u.isRunning() && !u.isKilled {
				s.world.log("%s: the guard kills %s", s.name, u.name)
			}
			g.noteEnded(u)
			u.kill(byGuard)
		}
	}
	if g.endedTerm == record.Term {
		return
	}
	g.endedTerm = record.Term
	g.starve(time.Duration(record.Until - s.leaseNow()))
	if record.SelfFence {
		s.after(s.settings().Lease(), func() {
			if g.hasSurvivors() {
				s.reset("self_fence")
			}
		})
	}
}

func (g *guard) isMember(u *unit) bool {
	d := &g.system.systemd

	return slices.Contains(g.members, u) && !d.isOf("init", u.name) || d.isOf("master", u.name) ||
		slices.Contains(g.system.run.primaries, u.name)
}

func (g *guard) hasSurvivors() bool {
	s := g.system

	return s.run.lease.Due(s.leaseNow()) && slices.ContainsFunc(s.systemd.units, func(u *unit) bool { return u.isRunning() && g.isMember(u) })
}

// starve lets an armed watchdog reset the machine, unless the guard has a reason to feed it again by then.
func (g *guard) starve(lastFeed time.Duration) {
	s := g.system
	if g.watchdog.Term == 0 {
		return
	}
	s.world.after(lastFeed+g.watchdog.Timeout, func() {
		if !s.isOver() && g.watchdog.Term != 0 && (s.isFrozen || g.hasSurvivors()) {
			s.reset("the watchdog")
		}
	})
}

// holds reports whether cssc-address has an address on the interface.
func (s *system) holds(address string) bool {
	record := s.run.lease
	if address == history.ViceAddress {
		record = s.run.viceLease
	}

	return s.systemd.requests(address) && record.Held && s.leaseNow() < record.Until
}

// watchdogPort is the guard's socket, and the count of resets.
type watchdogPort struct{ p *process }

func (w watchdogPort) Ask(_ context.Context, request watchdog.Request) (state watchdog.State, err error) {
	p := w.p
	err = p.do(func() error {
		device := &p.guard.watchdog
		record := p.run.lease
		switch {
		case request.Term != 0 && (!record.Held || record.Due(p.leaseNow()) || record.Term != request.Term):
			return fmt.Errorf("this node has no lease for term %d", request.Term)
		case device.Term != 0:
			device.Term = max(device.Term, request.Term)
		case request.Device != "" && p.has(faultWatchdogFails):
			return errors.New("no such device")
		default:
			*device = watchdog.State{Device: request.Device, Requested: request.Timeout, Timeout: request.Timeout, Term: request.Term}
		}
		if device.IsRunning = device.Term != 0; device.IsRunning {
			p.state.armedIn = p.incarnation
		}
		state = *device

		return nil
	})

	return state, err
}

func (w watchdogPort) CountBoot(now levels.Instant) (budget watchdog.Budget, isNew bool, err error) {
	err = w.p.do(func() error {
		disk := &w.p.state
		budget = disk.budget.Count(w.p.incarnation, disk.armedIn, now)
		isNew = budget != disk.budget
		disk.budget = budget
		if disk.armedIn != w.p.incarnation {
			disk.armedIn = ""
		}

		return nil
	})

	return budget, isNew, err
}

func (w watchdogPort) ClearBudget() error {
	return w.p.do(func() error {
		w.p.state.budget = watchdog.Budget{}

		return nil
	})
}
