package main

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/units"
)

// stopInOrder asks PID 1 to stop what the guard would kill, if an agent has exited and none is back in time. Members without a process,
// such as mounts, are left to the termination: they must outlast the services, and its kill must not hit their stop commands.
func (g *guard) stopInOrder(now int64) {
	r := g.lastRecord
	list := g.host.members() // at each check, so that a new primary is listed before it must be killed
	if !r.Held || r.StopAt == 0 || now < r.StopAt {
		g.stoppedAt = 0

		return
	}
	if g.stoppedAt != 0 || list.since == 0 || r.Due(now) && !r.MayOutlast {
		return
	}
	running := lists.FilterMap(list.members, func(m units.MasterMember) (string, bool) { return m.Unit, g.hasProcess(m) })
	g.stoppedAt = now
	g.savingAt = now
	g.host.forbidStarts()
	g.host.stop(running)
	g.host.noteEnded(r.Term, running)
	g.host.log(msgStopping, field{"term", number(r.Term)}, field{"members", number(uint64(len(running)))})
}

func (g *guard) hasProcess(m units.MasterMember) bool {
	return m.Group != "" && g.host.populated(m.Group)
}

// awaitsStop reports whether the termination waits for a stop that may outlast the lease. A list may overtake the request, or fall
// between two stop jobs, so only one that is minSystemdTime later proves that nothing stops.
func (g *guard) awaitsStop(now int64) bool {
	if !g.lastRecord.MayOutlast || g.stoppedAt == 0 || g.termination != nil {
		return false
	}
	list := g.host.members()
	if slices.ContainsFunc(list.members, func(m units.MasterMember) bool { return m.IsDeactivating }) {
		g.savingAt = now
	}

	return slices.ContainsFunc(list.members, g.hasProcess) && list.since < g.savingAt+int64(minSystemdTime)
}
