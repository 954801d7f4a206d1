package main

import (
	"path"
	"slices"
	"strconv"
	"time"
)

const (
	// maxMemberRestarts bounds the kills of a member that is started again. Beyond it the termination has failed.
	maxMemberRestarts = 20
	// exitTimeout bounds the time for which a killed process may free its memory or wait for a CPU.
	exitTimeout = 2 * time.Minute
)

// systemdDeadline returns the time by which PID 1 must have made further progress.
func (t *termination) systemdDeadline() int64 { return max(t.deadline, t.progressAt) + t.systemdTime }

// needsStop reports whether a member without a process holds something until PID 1 stops it, such as a mount or an address.
func (m *memberState) needsStop() bool {
	if isResource(m.Unit) {
		return true
	}

	return !m.hadProcess && !m.IsIdle && !slices.Contains([]string{".target", ".slice", ".timer", ".path", ".device"}, path.Ext(m.Unit))
}

// isSystemdHung reports whether the guard has waited long enough for a list. A PID 1 that is busy but answers gets more time.
func (t *termination) isSystemdHung(since, now int64) bool {
	return now >= t.systemdDeadline() && now >= max(since, t.heardAt)+t.systemdTime ||
		now >= max(since, t.systemdDeadline())+int64(maxSystemdTime)
}

// whySurvives returns why a member has not ended in time, or "".
func (t *termination) whySurvives(m *memberState, list memberList, now int64) string {
	hasLasted := func(since, length int64) bool { return since != 0 && now >= since+length }
	isLate := now >= t.systemdDeadline()
	switch {
	case hasLasted(m.blockedSince, t.killTime/2) && hasLasted(m.dyingSince, t.killTime),
		hasLasted(m.closingSince, t.systemdTime),
		hasLasted(m.dyingSince, int64(exitTimeout)),
		m.phase == phaseServing && m.killError != nil:
		return "it survives SIGKILL"
	case m.phase == phaseServing && m.restarts > maxMemberRestarts && now >= t.deadline+t.systemdTime:
		return "it keeps being restarted"
	case m.phase == phaseStopping && isLate && hasLasted(m.runningSince, t.systemdTime),
		m.phase == phaseWaiting && isLate && m.needsStop() && (list.since >= t.systemdDeadline() || t.isSystemdHung(0, now)):
		return "PID 1 does not stop it"
	case m.phase == phaseUnknown && t.isSystemdHung(m.runningSince, now):
		return "PID 1 does not report its state"
	}

	return ""
}

// findSurvivor returns a member that has not ended in time, and why. It prefers one with a process, for which the others may wait.
func (t *termination) findSurvivor(members []*memberState, list memberList, now int64) (unit, why string) {
	if t.members == nil && t.isSystemdHung(0, now) {
		return "", "PID 1 does not list the members"
	}
	for _, m := range members {
		switch reason := t.whySurvives(m, list, now); {
		case reason == "":
		case m.runningSince != 0 || m.dyingSince != 0:
			return m.Unit, reason
		case why == "":
			unit = m.Unit
			why = reason
		}
	}

	return unit, why
}

// reportSurvivor reports the first member that has not ended in time. With self_fence it reboots the node.
func (g *guard) reportSurvivor(members []*memberState, list memberList, now int64) {
	t := g.termination
	if g.host.isSystemdResponsive() {
		t.heardAt = now
	}
	if t.reported || now < t.deadline {
		return
	}
	unit, why := t.findSurvivor(members, list, now)
	if why == "" {
		return
	}
	t.reported = true
	listed := "never"
	if list.since > t.startedAt {
		listed = time.Duration(now - list.since).String()
	}
	g.host.log(msgMemberSurvives, field{"term", number(t.term)}, field{"unit", unit}, field{"reason", why},
		field{"fence", strconv.FormatBool(g.lastRecord.SelfFence)}, field{"listed", listed}, field{"pid1", g.host.lastError()})
	if g.lastRecord.SelfFence {
		g.host.reboot(t.grace, rebootReason{Term: t.term, Unit: unit, Reason: why})
	}
}
