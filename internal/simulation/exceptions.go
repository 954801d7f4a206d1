package simulation

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// except reports whether an exception applies: a condition under which no product could keep an invariant. It describes the machines
// as they are now, so it ends with its fault. None applies in the last phase. docs/internals/simulation.md must list its name.
func (j *judge) except(name string, holds bool) bool { return j.limit(name, holds && !j.isLastPhase) }

// limit is except for what cssc does not promise, so it also applies in the last phase.
func (j *judge) limit(name string, holds bool) bool {
	if holds {
		j.world.counts.Exceptions[name]++
	}

	return holds
}

func (j *judge) excusesOutage(m *machine, service string) bool {
	isSlow := func(u *unit) bool { return u.takesItsTime() && (u.isOfMaster || u.system.isMasterOr(m)) }
	hasNeverRun := func(u *unit) bool {
		return u.short == service && !j.ever["ran="+service] && u.system.hasLease() && u.has(faultBroken)
	}
	delaysShutdown := func(w *world) bool { // a node waits for the units of all its groups
		operation, _ := m.shutdown()

		return operation.Kind == levels.OperationShutdown && w.hasUnit((*unit).takesItsTime)
	}

	return j.except("slow-unit", j.world.hasUnit(isSlow) || slices.ContainsFunc(j.world.worlds, delaysShutdown)) ||
		j.except("unseen-fault", j.hasUnseenFault(m, service)) ||
		j.except("stuck-change", j.awaitsStuckStop(service)) || j.except("new-service", j.world.hasUnit(hasNeverRun)) ||
		j.except("operators-word", j.isRecoveryForbidden(m) || j.lacksServiceByHand(service) || j.keepsCloneByHand())
}

// awaitsOperator reports whether only a command can end the outage. Unlike excusesOutage, it leaves the status and its advice to be judged,
// so it ends when the operator has followed that advice.
func (j *judge) awaitsOperator(m *machine) bool {
	isKept := func(u *unit) bool {
		isMissed := u.isOfMaster || u.isProgram() && u.stoppedAt < u.system.electedAt

		return u.isKept && !u.isRunning() && (u.system.machine == m || isMissed && u.system.hasLease())
	}

	return j.except("operators-word", j.world.hasUnit(isKept) || j.hasFailedWithStop() || j.isStopHeld())
}

// hasFailedWithStop reports whether a unit of the master is out of order since about the time at which the cluster has stopped a service.
// Nothing tells whether it needs that one.
func (j *judge) hasFailedWithStop() bool {
	const grace = 20 * time.Second
	stopped := j.reference()["stopped"]

	return j.world.hasUnit(func(u *unit) bool { return u.short == stopped && j.lastFault < u.endedAt+grace }) &&
		j.world.hasUnit(func(u *unit) bool { return u.isOfMaster && u.system.hasLease() && u.isOutOfOrder() })
}

// awaitsStuckStop reports whether the master has not started a service, because a change must first stop another that survives SIGKILL.
// That one may still write, and nothing tells cssc whether the two share files.
func (j *judge) awaitsStuckStop(service string) bool {
	return j.world.hasUnit(func(u *unit) bool {
		if !u.survivesKill() || !u.system.hasLease() || isWanted(j.reference(), u.short) {
			return false
		}
		next := u.system.systemd.unit(unitOf(service))

		return next == nil || next.state == unitInactive && next.stoppedAt < u.stoppedAt
	})
}

// isStopHeld reports whether demote_failure = "hold" waits for a command.
func (j *judge) isStopHeld() bool {
	return j.world.hasUnit(func(u *unit) bool {
		isOverdue := u.hasOutlastedStop || u.state == unitDeactivating && j.world.now() >= u.stoppedAt+stopTimeout
		policy := u.system.run.settings["demote_failure"]

		return u.system.hasLease() && policy == "hold" && (isOverdue && u.isOfMaster || u.isInDemote() && u.hasFailedCall())
	})
}

func (m *machine) isMasterOr(other *machine) bool { return m == other || m.hasLease() }

func (j *judge) excusesRival(m *machine) bool {
	return j.except("unheard-stop", j.stopsUnheard(m)) || j.except("missed-probe", j.couldMissMaster(m))
}

// isErratic reports whether the machine has a fault under which a command may or may not get through.
func (m *machine) isErratic() bool {
	return m.isLossy() || m.has(faultDiskSlow) && !m.hasGoodDisk() ||
		m.isRunning() && slices.ContainsFunc(m.system.systemd.units, func(u *unit) bool { return u.isRunning() && u.has(faultStuck) })
}

// takesItsTime reports whether a unit with a fault uses the time that systemd gives it to start, to stop, or to answer for the first time.
func (u *unit) takesItsTime() bool {
	isSlow := u.stopsSlowly || u.has(faultStuck)

	return u.state == unitDeactivating && isSlow && (u.isRestarting || u.isSaving || u.system.world.now() < u.stoppedAt+stopTimeout) ||
		u.state == unitActivating && u.startsSlowly ||
		u.isActive() && u.isHung && u.isChecked() && !u.hasPassed && u.system.uptime() < u.activeAt+stopTimeout
}

func (u *unit) isChecked() bool {
	return u.short == "app" || u.short == "web" && u.system.run.settings.Has("web_check")
}

// hasUnseenFault reports whether the operator has configured nothing that could show why the service does not answer.
func (j *judge) hasUnseenFault(m *machine, service string) bool {
	return j.world.hasUnit(func(u *unit) bool {
		return u.short == service && u.isActive() && u.system.isMasterOr(m) &&
			(u.isHung && (!u.isChecked() || !j.ever["passed"]) || u.system.hidesPort() || u.system.hasLostLastAnswer())
	})
}

// hasLostLastAnswer reports whether a port has died while the gateway was silent. Its check has had only one node to ask ever since.
func (s *system) hasLostLastAnswer() bool {
	return !s.reachesClients() && s.process != nil && slices.ContainsFunc(s.process.checkers, func(c *checker) bool {
		return slices.ContainsFunc(c.checks, func(k *check) bool { return k.watchesOneNode && k.hasLostAnswers })
	})
}

// hidesPort reports whether clients do not reach the machine, and nothing watches that port, or no third machine can tell whose is dead.
func (s *system) hidesPort() bool {
	isWatched := s.run.settings.Has("address")
	isPinged := s.run.settings.Has("ping") && !s.isOnNetwork(firstPort)

	return !s.reachesClients() && (!isWatched && !isPinged || s.world.has(faultSilentGateway) && (!isWatched || !s.lacksCarrier()))
}

// isRecoveryForbidden reports whether a unit of the master or of the machine is out of order, and the operator has reserved the remedy.
// Under on_failure = "retry", the master must not go on to its later levels, but another node may take over.
func (j *judge) isRecoveryForbidden(m *machine) bool {
	return j.world.hasUnit(func(u *unit) bool {
		s := u.system.run.settings
		isReserved := s.Has("on_member_failure") || strings.Contains(s.String(), "_failure=hold") ||
			u.system.hasSkipped || u.system.machine == m && m.hasLease() && u.has(faultBroken) && strings.Contains(s.String(), "_failure=retry")

		return u.blocksDemote() || isReserved && u.system.isMasterOr(m) && (u.isOutOfOrder() || !u.hasFile())
	})
}

// blocksDemote reports whether a demote callback keeps failing, and the operator has told the master to wait for its success.
func (u *unit) blocksDemote() bool {
	policy := u.system.run.settings["demote_failure"]
	fails := u.has(faultDemoteFails) || u.lacksStore()

	return (policy == "hold" || policy == "retry") && u.isPrimary() && fails && u.system.hasLease() && u.isInDemote()
}

// lacksServiceByHand reports whether an edit, or a statement that has lost an apply, has left a node with a file that lacks the service.
// A takeover under two_node = "available" is like a statement, but is excused only for a service that no acknowledged file has.
func (j *judge) lacksServiceByHand(service string) bool {
	isUnpromised := j.reference().Has("available") && !isWanted(j.ledger.applied, service)

	return (j.ever["edit-by-hand"] || j.ledger.epoch > 0 || isUnpromised) && j.world.find(func(m *machine) bool {
		return m.isRunning() && j.reference().Lists(m.name) && m.settings() != nil && !isWanted(m.system.run.settings, service)
	}) != nil
}

// keepsCloneByHand reports whether an edit has missed a node, which still runs as a clone what the master's file allows only once.
func (j *judge) keepsCloneByHand() bool {
	hasResource := func(m *machine, kind string) bool {
		return m.isRunning() && m.settings() != nil && m.system.run.settings["resource"] == kind
	}

	return j.ever["edit-by-hand"] && j.world.find(func(m *machine) bool { return hasResource(m, "yes") && m.hasLease() }) != nil &&
		j.world.find(func(m *machine) bool { return hasResource(m, "all") && j.reference().Lists(m.name) }) != nil
}

// hasLatentFault reports whether the machine could not serve, for a reason that shows only when it tries, or never.
func (m *machine) hasLatentFault(service string) bool {
	isBroken := func(name string) bool {
		u := m.system.systemd.unit(name)

		return u != nil && (u.has(faultBroken) || u.has(faultMissing) && u.hasFile()) &&
			(u.state != unitFailed || !m.system.systemd.isOf("init", name))
	}

	return m.cannotPromote() || m.system != nil &&
		(m.system.hidesPort() || m.findsStranger(m.world.address()) || slices.ContainsFunc(needsToStart(m.settings(), service), isBroken))
}

func (m *machine) isMarked() bool { return bytes.Contains(m.state.durable, []byte(`"failed_starts"`)) }

// stopsUnheard reports whether all work of the master on the machine is a stop that is stuck, of which the others could not hear.
func (j *judge) stopsUnheard(m *machine) bool {
	return !j.always["require_stopped"] && !slices.ContainsFunc(m.system.systemd.units, func(u *unit) bool {
		return u.isMasterWork() && (u.state != unitDeactivating || !u.has(faultStuck) || j.node(m).silentAt < u.stoppedAt-j.longestLease)
	}) && m.system.masterWork() != nil
}

// couldMissMaster reports whether a probe of two_node = "available" could lately have missed a master, or its node could not give up.
func (j *judge) couldMissMaster(m *machine) bool {
	if u := m.system.masterWork(); m.agent() == nil || u != nil && u.state == unitDeactivating {
		j.hiddenAt = j.world.now()
	}

	return m.system.run.settings.Has("available") && j.world.now() < j.hiddenAt+j.longestLease+2*time.Second
}
