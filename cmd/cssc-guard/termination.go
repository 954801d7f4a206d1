package main

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/units"
)

const (
	// pollInterval is the shortest interval for checking whether killed members have ended. slowPollInterval replaces it when
	// nothing is urgent any more.
	pollInterval     = time.Millisecond
	slowPollInterval = 20 * time.Millisecond
	// inspectDelay is the time after a kill in which threads are not inspected. Most are gone by then.
	inspectDelay = 5 * time.Millisecond
	// listInterval is the interval for requesting a list of the members while their state is unknown. systemdClient merges the
	// requests if PID 1 is slow.
	listInterval = 5 * time.Millisecond
	// longestListInterval is the longest interval for listing the members after all have ended. PID 1 reports changes
	// meanwhile.
	longestListInterval = 5 * time.Second
	// killInterval is the shortest interval for killing a member again.
	killInterval = 20 * time.Millisecond
	// minStopInterval and maxStopInterval bound the interval for repeating a stop request, which doubles each time.
	minStopInterval = 500 * time.Millisecond
	maxStopInterval = 8 * time.Second
	// minKillTime and maxKillTime bound the time for killing. It is the part of the kill margin
	// that the agent has not used. A lease that was ended early has no margin, and gets at least defaultKillTime.
	minKillTime     = 20 * time.Millisecond
	defaultKillTime = 250 * time.Millisecond
	maxKillTime     = 2 * time.Second
	// minSystemdTime and maxSystemdTime bound the time for a step that only PID 1 can take: stop a member
	// without processes, or run a member's stop commands.
	minSystemdTime = time.Second
	maxSystemdTime = 30 * time.Second
	// minRebootGrace and maxRebootGrace bound the time that PID 1 has for a reboot before the
	// kernel is asked.
	minRebootGrace = 100 * time.Millisecond
	maxRebootGrace = time.Second
)

// phase is how far a member has ended.
type phase uint8

const (
	phaseServing  phase = iota // it runs and must be killed
	phaseUnknown               // it has a process that is newer than the last list: the service again, or a stop command
	phaseWaiting               // it is active without a running process, and PID 1 must stop it
	phaseStopping              // its stop command runs
	phaseEnded                 // it is inactive, and has only killed processes if any
	phaseCount
)

// memberState is what a termination knows about one member. A time of 0 means that the condition does not hold.
type memberState struct {
	units.MasterMember

	phase phase
	// hasReached holds the phases in which the member has been.
	hasReached [phaseCount]bool
	// hadProcess reports whether the first kill found a process. Without one the member has then ended, even if PID 1 has not
	// noticed it.
	hadProcess bool
	// killError is the error of the last kill.
	killError error
	// runningSince is the time since which the group has had a process that was not killed. The other times are those of the
	// conditions in [threads].
	runningSince, dyingSince, blockedSince, closingSince int64
	// killedAt and stoppedAt are the times of the last kill and the last stop request.
	killedAt, stoppedAt int64
	stopInterval        time.Duration
	// restarts counts the kills after the first.
	restarts int
}

// termination is the forced termination of the master's members at the end of one lease. The guard kills each member and asks
// PID 1 to stop it. From the deadline on, it looks for survivors.
//
// The termination continues after all members have ended, because something may start a member
// again. It ends with a new lease, or when the agent has released the lease.
type termination struct {
	term                uint64
	startedAt, deadline int64
	// killTime is how long a killed process may stay blocked. systemdTime is how long PID 1 may make no progress.
	killTime, systemdTime int64
	grace                 time.Duration

	// members is nil before the first list.
	members map[string]*memberState
	// frozen holds the groups of the members in phaseUnknown.
	frozen map[string]bool
	// progressAt is the last time at which a member came closer to its end, and heardAt the last at which PID 1 was responsive.
	progressAt, heardAt int64
	// allGone reports whether all killed processes have been gone once, and reported whether a survivor was reported.
	allGone, reported bool
	// nextLog is the earliest time of the next message about a restart. listedAt is the time of the last request for a list.
	nextLog, listedAt int64
}

// newTermination returns the termination for a record. length is that of the leases before it, because the agent may have cut
// this one short.
func newTermination(r lease.Record, length time.Duration, now int64) *termination {
	length = max(length, time.Duration(r.Until-r.From))
	killTime := time.Duration(r.Until - r.KillAt)
	if killTime < minKillTime {
		killTime = max(length/20, defaultKillTime)
	}
	killTime = min(killTime, maxKillTime)

	return &termination{
		term: r.Term, startedAt: now, deadline: now + int64(killTime), heardAt: now, frozen: map[string]bool{},
		killTime: int64(killTime), systemdTime: int64(min(max(length, minSystemdTime), maxSystemdTime)),
		grace: min(max(length/4, minRebootGrace), maxRebootGrace),
	}
}

// terminate does the due steps of the forced termination and returns the time of the next check.
func (g *guard) terminate(now int64) int64 {
	if g.termination == nil || g.termination.term != g.lastRecord.Term {
		g.thawAll()
		g.termination = newTermination(g.lastRecord, g.leaseLength, now)
		g.host.forbidStarts()
		g.host.expediteList()
	}
	t := g.termination
	list := g.host.members()
	members := g.killNewMembers(list, now)
	g.host.removeAddresses(unitNames(list.members)) // a killed process may have added one meanwhile
	var count [phaseCount]int
	isDying := false
	for _, m := range members {
		g.observe(m, list, now)
		count[m.phase]++
		isDying = isDying || m.dyingSince != 0
	}
	g.killRestarted(members, now)
	g.freezeUnknown(members)
	g.requestStops(members, list, now)
	if t.members != nil && !t.allGone && !isDying && count[phaseServing] == 0 {
		t.allGone = true
		g.host.log(msgTerminated, field{"term", number(t.term)},
			field{"after_us", number(uint64(g.host.now()-t.startedAt) / 1000)},
			field{"before_end_us", signed((g.lastRecord.Until - g.host.now()) / 1000)})
	}
	g.noteQuiet(members, list, now)
	g.reportSurvivor(members, list, now)
	// A list from before the kill may lack members, and one from before the deadline of PID 1 proves no failure.
	needsList := list.since <= t.startedAt || count[phaseUnknown] > 0 ||
		count[phaseWaiting] > 0 && now >= t.systemdDeadline() && list.since < t.systemdDeadline()
	g.refreshList(needsList, now)

	return g.nextPoll(count[phaseServing]+count[phaseUnknown] > 0 || !t.allGone && now < t.deadline, needsList || isDying, now)
}

// nextPoll returns the time of the next check during a termination.
func (g *guard) nextPoll(isUrgent, isWaiting bool, now int64) int64 {
	t := g.termination
	interval := g.tick
	switch {
	case isUrgent && !t.reported:
		interval = pollInterval
	case isWaiting && now < t.deadline:
		interval = listInterval
	case isUrgent, isWaiting:
		interval = slowPollInterval
	}
	if now < t.systemdDeadline() {
		return min(now+int64(interval), t.systemdDeadline())
	}

	return now + int64(interval)
}

// refreshList requests a list if one is due. The interval grows while nothing happens, because the agent may be down for hours.
func (g *guard) refreshList(isUrgent bool, now int64) {
	t := g.termination
	interval := listInterval
	if !isUrgent {
		interval = min(max(g.tick, time.Duration(now-max(t.startedAt, t.progressAt))/8), longestListInterval)
	}
	if now >= t.listedAt+int64(interval) {
		t.listedAt = now
		g.host.requestList()
	}
}

// killNewMembers kills the members that are listed for the first time and requests their stop. It returns the states of all
// listed members.
func (g *guard) killNewMembers(list memberList, now int64) []*memberState {
	t := g.termination
	isFirst := t.members == nil && list.since != 0
	if isFirst {
		t.members = map[string]*memberState{}
		t.deadline = now + t.killTime
	}
	var added []*memberState
	all := make([]*memberState, len(list.members))
	for i, member := range list.members {
		m := t.members[member.Unit]
		if m == nil {
			m = &memberState{}
			t.members[member.Unit] = m
			added = append(added, m)
		}
		all[i] = m
		m.MasterMember = member
	}
	err := g.kill(added, now)
	if len(added) > 0 {
		g.host.noteEnded(t.term, lists.FilterMap(added, func(m *memberState) (string, bool) { return m.Unit, m.hadProcess }))
	}
	if isFirst {
		lateness := (now - g.lastRecord.KillAt) / 1000
		fields := []field{{"term", number(t.term)}, {"members", number(uint64(len(all)))}, {"late_us", signed(lateness)}}
		if err != nil {
			fields = append(fields, field{"error", err.Error()})
		}
		g.host.log(msgTerminating, fields...)
	}

	return all
}

// kill kills the members and requests their stop. It asks PID 1 to kill only those that it cannot kill itself, because that
// request may arrive late and hit a stop command.
func (g *guard) kill(members []*memberState, now int64) (err error) {
	var stops, kills []string
	for _, m := range members {
		if m.Group != "" {
			g.killProcesses(m, now)
		}
		if m.killError != nil {
			err = m.killError
		}
		if !m.claimStopRequest(now) {
			continue
		}
		stops = append(stops, m.Unit)
		if m.killError != nil {
			kills = append(kills, m.Unit)
		}
	}
	if len(stops) > 0 {
		g.host.stop(stops)
	}
	if len(kills) > 0 {
		g.host.kill(kills)
	}

	return err
}

func (g *guard) killProcesses(m *memberState, now int64) {
	if m.killedAt == 0 {
		m.hadProcess = g.host.populated(m.Group)
	}
	m.killedAt = now
	m.killError = g.host.killGroup(m.Group)
	if m.killError == nil {
		m.runningSince = 0
		track(&m.dyingSince, true, now)
	}
}

// claimStopRequest reports whether another stop request may be sent now, and if so counts it as sent.
func (m *memberState) claimStopRequest(now int64) bool {
	if now < m.stoppedAt+int64(m.stopInterval) {
		return false
	}
	m.stoppedAt = now
	m.stopInterval = min(max(2*m.stopInterval, minStopInterval), maxStopInterval)

	return true
}

// track updates the time since which a condition has held.
func track(since *int64, holds bool, now int64) {
	switch {
	case !holds:
		*since = 0
	case *since == 0:
		*since = now
	}
}

// observe updates the state of a member from the kernel and the list.
func (g *guard) observe(m *memberState, list memberList, now int64) {
	var found threads
	switch {
	case m.Group == "" || !g.host.populated(m.Group):
	case m.dyingSince != 0 && now < m.dyingSince+int64(inspectDelay):
		found.hasDying = true
	default:
		found = g.host.inspect(m.Group)
	}
	isDying := m.dyingSince != 0 && found.hasDying // the children of a stop command exit too
	track(&m.dyingSince, isDying, now)
	track(&m.blockedSince, isDying && found.hasBlocked, now)
	track(&m.closingSince, isDying && found.hasClosing, now)
	track(&m.runningSince, found.hasRunning, now)
	switch isListed := list.since > m.runningSince; {
	case !found.hasRunning && m.IsActive:
		m.phase = phaseWaiting
	case !found.hasRunning:
		m.phase = phaseEnded
	case isListed && m.IsStopping, g.host.isResourceStopping(m.Group):
		m.phase = phaseStopping
	case isListed, m.killError != nil:
		m.phase = phaseServing
	default:
		m.phase = phaseUnknown
	}
	if m.phase == phaseEnded && list.since > m.stoppedAt {
		m.stopInterval = 0
	}
	if m.phase == phaseUnknown && !m.hasReached[phaseUnknown] {
		g.host.expediteList() // a stop command stays frozen until the next list
	}
	if isDying || !m.hasReached[m.phase] { // other stop jobs may wait for this member
		m.hasReached[m.phase] = true
		g.termination.progressAt = now
	}
}

// killRestarted kills the members that run after the first kill.
func (g *guard) killRestarted(members []*memberState, now int64) {
	t := g.termination
	var due []*memberState
	for _, m := range members {
		if m.phase == phaseServing && (m.restarts == 0 && m.killError == nil || now >= m.killedAt+int64(killInterval)) {
			m.restarts++
			due = append(due, m)
		}
	}
	if len(due) > 0 && g.kill(due, now) == nil && now >= t.nextLog {
		t.nextLog = now + int64(logInterval)
		g.host.log(msgMemberRestarted, field{"term", number(t.term)}, field{"unit", due[0].Unit}, field{"members", number(uint64(len(due)))})
	}
}

// requestStops repeats the stop requests that may have been lost, refused or canceled. It waits for a newer list or an error, so
// that requests do not pile up in front of a slow PID 1.
func (g *guard) requestStops(members []*memberState, list memberList, now int64) {
	var due []string
	hasFailed := g.host.lastError() != ""
	for _, m := range members {
		if m.phase == phaseWaiting && (list.since > m.stoppedAt || hasFailed) && m.claimStopRequest(now) {
			due = append(due, m.Unit)
		}
	}
	if len(due) > 0 {
		g.host.stop(due)
	}
}

// freezeUnknown freezes processes that were started after the first kill, and thaws all other groups. Each may be a stop
// command, or the service again if PID 1 restarted it before it read the stop request. A group is
// not frozen while PID 1 waits for exec in it, because PID 1 would then wait forever.
func (g *guard) freezeUnknown(members []*memberState) {
	var groups []string
	for _, m := range members {
		awaitsKill := m.phase == phaseServing && m.runningSince != 0 && m.killError == nil
		if (m.phase == phaseUnknown || awaitsKill) && !g.host.isStartPending(m.Group) {
			groups = append(groups, m.Group)
			g.termination.frozen[m.Group] = true
			g.host.freeze(m.Group, true)
		}
	}
	for group := range g.termination.frozen {
		if !slices.Contains(groups, group) {
			g.thaw(group)
		}
	}
}

// thaw thaws a group that this termination has frozen.
func (g *guard) thaw(group string) {
	delete(g.termination.frozen, group)
	g.host.freeze(group, false)
}

func unitNames(members []units.MasterMember) []string {
	return lists.Map(members, func(member units.MasterMember) string { return member.Unit })
}
