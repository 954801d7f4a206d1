package simulation

import (
	"slices"
	"strings"
	"time"
)

// exception is a condition under which no product could keep an invariant. It describes the machines as they are now, so it ends with
// its fault. docs/internals/simulation.md lists the same names.
type exception struct {
	name     string
	suspends judgment
	// holds gets the node that the violation would concern, and the service, if any.
	holds func(j *judge, m *machine, service string) bool
}

// judgment is the part of the judge that an exception suspends.
type judgment uint8

const (
	onOutage judgment = iota
	onPowerOff
	onAdvice
	onOperator
	onTwoMasters
	onOldTool
	onRollback
	onStatement
)

func exceptions() []exception {
	return []exception{
		{"slow-unit", onOutage, func(j *judge, _ *machine, _ string) bool { return j.world.hasUnit((*unit).takesItsTime) }},
		{"unseen-fault", onOutage, (*judge).hasUnseenFault},
		{"recovery-forbidden", onOutage, (*judge).isRecoveryForbidden},
		{"files-differ", onOutage, (*judge).lacksServiceByHand},
		{"closed-ports", onOutage, func(j *judge, _ *machine, _ string) bool { return j.world.countFaults(faultPortClosed) > 1 }},
		{"silent-master", onOutage, (*judge).mayServeWorse},
		{"latent-fault", onPowerOff, func(_ *judge, m *machine, service string) bool { return m.hasLatentFault(service) }},
		{"dead-disk", onAdvice, (*judge).awaitsDisk},
		{"erratic-machine", onOperator, func(j *judge, _ *machine, _ string) bool { return j.world.find((*machine).isErratic) != nil }},
		{"unheard-stop", onTwoMasters, (*judge).stopsUnheard},
		{"missed-probe", onTwoMasters, (*judge).couldMissMaster},
		{"hidden-old-tool", onOldTool, func(j *judge, _ *machine, _ string) bool { return j.world.now() < j.unseenUntil }},
		{"witness-snapshot", onRollback, func(_ *judge, m *machine, id string) bool { return m.hidesRollback(id) }},
		{"unknown-set", onStatement, func(_ *judge, m *machine, _ string) bool { return m.settings().Has(database) && m.knowsNoSet() }},
	}
}

// excuses reports whether an exception suspends the judgment now, and counts its use. None does in the last phase.
func (j *judge) excuses(which judgment, m *machine, service string) bool {
	for _, e := range j.exceptions {
		if e.suspends == which && !j.isLastPhase && e.holds(j, m, service) {
			j.world.counts.Exceptions[e.name]++

			return true
		}
	}

	return false
}

// The limits are what cssc does not promise. Unlike an exception, they hold in the last phase too.
const (
	limitOlderState = "older-state"
	limitOwnTerms   = "own-terms"
	limitNoVerdict  = "no-verdict"
)

// reachesLimit returns the condition, and counts a use of the limit if it holds.
func (j *judge) reachesLimit(name string, holds bool) bool {
	if holds {
		j.world.counts.Exceptions[name]++
	}

	return holds
}

// isErratic reports whether the machine has a fault under which a command may or may not get through.
func (m *machine) isErratic() bool {
	return m.isLossy() || m.has(faultDiskSlow) && !m.hasGoodDisk() ||
		m.isRunning() && slices.ContainsFunc(m.system.systemd.units, func(u *unit) bool { return u.isRunning() && u.has(faultStuck) })
}

// takesItsTime reports whether a unit with a fault uses the time that systemd gives it to stop, or to answer for the first time.
func (u *unit) takesItsTime() bool {
	isSlow := u.stopsSlowly || u.has(faultStuck)

	return u.state == unitDeactivating && isSlow && (u.isRestarting || u.system.world.now() < u.stoppedAt+stopTimeout) ||
		u.isActive() && u.isHung && u.isChecked() && !u.hasPassed && u.system.uptime() < u.activeAt+stopTimeout
}

func (u *unit) isChecked() bool { return u.short == "web" && u.system.run.settings.Has("web_check") }

// hasUnseenFault reports whether the operator has configured nothing that could show why the service does not answer.
func (j *judge) hasUnseenFault(_ *machine, service string) bool {
	return j.world.hasUnit(func(u *unit) bool {
		return u.short == service && u.isActive() && (u.isHung && (!u.isChecked() || !j.ever["passed"]) || u.system.hidesCarrier())
	})
}

func (s *system) hidesCarrier() bool {
	return s.has(faultNoCarrier) && (!s.run.settings.Has("address") || s.run.settings["compat"] == "ignore_links")
}

// isRecoveryForbidden reports whether a unit of the master or of the machine is out of order, and the operator has reserved the remedy.
// Under on_failure = "retry", the master must not go on to its later levels, but another node may take over.
func (j *judge) isRecoveryForbidden(m *machine, _ string) bool {
	return j.world.hasUnit(func(u *unit) bool {
		s := u.system.run.settings
		isReserved := s.Has("on_member_failure") || s["compat"] == "recover_roles_only" || strings.Contains(s.String(), "_failure=hold") ||
			u.system.hasSkipped || u.system.machine == m && m.hasLease() && u.has(faultBroken) && strings.Contains(s.String(), "_failure=retry")

		return isReserved && (u.system.hasLease() || u.system.machine == m) && (u.isOutOfOrder() || !u.hasFile())
	})
}

// lacksServiceByHand reports whether a person has given some nodes a file with the service, and others one without.
func (j *judge) lacksServiceByHand(_ *machine, service string) bool {
	return j.ever["edit-by-hand"] && j.world.find(func(m *machine) bool {
		return m.isRunning() && j.reference().Lists(m.name) && m.settings() != nil && !isWanted(m.system.run.settings, service)
	}) != nil
}

// mayServeWorse reports whether a node with a fault of a service would have to power off a master that may still serve.
func (j *judge) mayServeWorse(m *machine, _ string) bool {
	return !j.hasMajority(m) && j.lastMaster != nil && j.lastMaster.system != nil &&
		(m.hasFor(faultErrors, "web") || m.hasFor(faultBackendDown, "web") || m.has(faultWebClosed))
}

// hasLatentFault reports whether the machine could not serve, for a reason that shows only when it tries, or never.
func (m *machine) hasLatentFault(service string) bool {
	return m.system != nil && (m.system.hidesCarrier() || slices.ContainsFunc(needsToStart(m.settings(), service), func(name string) bool {
		u := m.system.systemd.unit(name)

		return u != nil && u.has(faultBroken) && (u.state != unitFailed || !m.system.systemd.isOf("init", name))
	}))
}

// awaitsDisk reports whether the master's majority needs a voter whose disk is read-only, so that no command can be saved.
func (j *judge) awaitsDisk(*machine, string) bool {
	m := j.lastMaster

	return m != nil && m.hasLease() && m.hasGoodDisk() && !j.hasMajority(m) &&
		j.world.find(func(other *machine) bool { return other.talksTo(m) && other.has(faultDiskReadOnly) }) != nil
}

// stopsUnheard reports whether all work of the master on the machine is a stop that is stuck, of which the others could not hear.
func (j *judge) stopsUnheard(m *machine, _ string) bool {
	return !j.always["require_stopped"] && !slices.ContainsFunc(m.system.systemd.units, func(u *unit) bool {
		return u.isMasterWork() && (u.state != unitDeactivating || !u.has(faultStuck) || j.node(m).silentAt < u.stoppedAt-j.longestLease)
	}) && m.system.masterWork() != nil
}

// couldMissMaster reports whether a probe of two_node = "available" could lately have missed a master, or its node could not give up.
func (j *judge) couldMissMaster(m *machine, _ string) bool {
	if u := m.system.masterWork(); m.agent() == nil || u != nil && u.state == unitDeactivating {
		j.hiddenAt = j.world.now()
	}

	return j.ever["available"] && j.world.now() < j.hiddenAt+j.longestLease+2*time.Second
}
