package simulation

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
)

// One master cannot always serve every client, and cssc cannot see every fault. This file has the cases in which docs/services.md
// therefore accepts an outage of one service.

// The defaults of mastership.flap_window and fencing.window.
const (
	flapWindow  = 10 * time.Minute
	fenceWindow = time.Minute
)

// maxGivenTime bounds the outage that slow units excuse, so that an endless series of them is a violation.
const maxGivenTime = 5 * stopTimeout

// countServices counts the services with clients that satisfy the condition.
func (j *judge) countServices(is func(service string) bool) int {
	return len(slices.DeleteFunc(history.Services(), func(service string) bool { return !isWanted(j.reference(), service) || !is(service) }))
}

// countWorking counts the services that the machine serves, or would but for a step of cssc. One behind a firewall does not count.
func (j *judge) countWorking(m *machine) int {
	return j.countServices(func(service string) bool {
		if service == "web" && m.has(faultWebClosed) {
			return false
		}

		return j.isServed(service) || slices.ContainsFunc(j.clients, func(c *client) bool { return c.service == service && c.harm != nil })
	})
}

// wouldServeMore reports whether a change of master to the machine would be a gain. The master itself needs no change.
func (j *judge) wouldServeMore(m *machine) bool {
	master := j.lastMaster
	if master == nil || master == m || !master.hasLease() {
		return true
	}

	return j.countServices(func(service string) bool { return j.isHealthy(m, service) }) > j.countServices(master.seemsToServe)
}

// seemsToServe reports whether the machine serves, or would but for a hang that no check covers or a new unit that does not start.
func (m *machine) seemsToServe(service string) bool {
	u := m.system.systemd.unit(unitOf(service))

	return m.serves(service) || u.isActive() && u.isHung && !u.isChecked() && !m.has(faultNoCarrier) ||
		u != nil && u.isNew && u.has(faultBroken)
}

func (u *unit) isChecked() bool { return u.short == "web" && u.system.run.settings.Has("web_check") }

// isHidden reports whether the service seems to work on the master.
func (j *judge) isHidden(service string) bool {
	m := j.lastMaster

	return m != nil && m.hasLease() && (m.seemsToServe(service) || m.has(faultNoCarrier) && !m.system.hasVisibleFault())
}

// awaitsNextTry reports whether the machine has lately failed as master, so that another try would interrupt services that work.
func (j *judge) awaitsNextTry(m *machine) bool {
	at, master := m.system.failedAsMasterAt, j.lastMaster

	return at != 0 && j.world.now() < at+flapWindow && master != m && master.hasLease() && j.countServices(master.seemsToServe) > 0
}

// hasVisibleFault reports whether the machine has a fault that cssc can see, and for which clients wait.
func (s *system) hasVisibleFault() bool {
	return s.has(faultNoCarrier) && s.run.settings.Has("address") && s.run.settings["compat"] != "ignore_links" ||
		slices.ContainsFunc(s.systemd.units, func(u *unit) bool {
			return u.state == unitFailed && (s.systemd.isOf("master", u.name) || s.systemd.isOf("init", u.name))
		})
}

// isGivingTime reports whether a unit uses time that is its own: to stop in a planned handover or on a standby, or to pass its first check.
func (j *judge) isGivingTime() bool {
	return j.world.find(func(m *machine) bool {
		return m.isRunning() && slices.ContainsFunc(m.system.systemd.units, func(u *unit) bool {
			return u.state == unitDeactivating && !u.isAwaited && j.world.now() < u.stoppedAt+stopTimeout ||
				u.isActive() && u.isHung && u.isChecked() && !u.hasPassed && m.system.uptime() < u.activeAt+stopTimeout
		})
	}) != nil
}

// hasReasonToMove reports whether clients could gain by a handover, or the operator has asked for one.
func (j *judge) hasReasonToMove(m *machine) bool {
	lacksFile := func(m *machine) bool {
		return j.countServices(func(service string) bool { return m.hasFor(faultMissing, service) }) > 0
	}
	isComplete := func(other *machine) bool {
		return other.isRunning() && m.settings().IsEligible(other.name) && !lacksFile(other)
	}

	return lacksFile(m) && j.world.find(isComplete) != nil || !j.isAllServed() ||
		m.system.hasVisibleFault() || m.has(faultCheckFails) || m.hasFor(faultErrors, "web") ||
		m.has(faultWebClosed) || m.has(faultDiskReadOnly) || j.ever["failback"]
}

// isBlindHandover reports whether a master that cannot save, and so cannot take the role back, has a successor with a fault that
// nothing shows.
func (j *judge) isBlindHandover(m *machine, service string) bool {
	isUnaware := func(other *machine) bool { return other != m && other.isRunning() && other.isUnawareOfFault(service) }

	return m.has(faultDiskReadOnly) && j.world.find(isUnaware) != nil
}

// hasHiddenFault reports whether the service would not come back on the machine, which nothing shows while it runs.
func (m *machine) hasHiddenFault(service string) bool {
	for f := range m.faults {
		isFatal := f.kind == faultBroken || f.kind == faultMissing || f.kind == faultStuck
		if isFatal && slices.Contains(needsToStart(m.settings(), service), unitOf(f.of)) {
			return true
		}
	}

	return false
}

// isUnawareOfFault reports whether a standby could not serve, for a reason that shows only when it tries, or never.
func (m *machine) isUnawareOfFault(service string) bool {
	if m.system == nil {
		return false
	}
	isBroken := func(unit string) bool {
		return slices.ContainsFunc(append(history.Services(), "fs"), func(name string) bool {
			return unitOf(name) == unit && m.hasFor(faultBroken, name) && !m.system.hasShownFault(unit)
		})
	}

	return m.has(faultNoCarrier) && !m.system.hasVisibleFault() || slices.ContainsFunc(needsToStart(m.settings(), service), isBroken)
}

// hasShownFault reports whether a unit of all nodes has failed.
func (s *system) hasShownFault(name string) bool {
	u := s.systemd.unit(name)

	return u != nil && u.state == unitFailed && s.systemd.isOf("init", name)
}

// needsToStart is needs with the resource, for which all higher levels wait.
func needsToStart(settings history.Settings, service string) []string {
	if settings.Has("resource") {
		return append(needs(settings, service), resourceUnit)
	}

	return needs(settings, service)
}

// awaitsDisk reports whether a master has its lease from a voter whose disk is read-only, and no majority without it. It can save nothing
// then, and the status names the disk.
func (j *judge) awaitsDisk() bool {
	m := j.lastMaster

	return m != nil && m.hasLease() && m.hasGoodDisk() && !j.hasMajority(m) &&
		j.world.find(func(other *machine) bool { return other.talksTo(m) && other.has(faultDiskReadOnly) }) != nil
}
