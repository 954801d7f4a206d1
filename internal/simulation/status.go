package simulation

import (
	"context"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// claimNoReason is the claim of a status that shows no master, and no reason for that.
const claimNoReason = "no-reason"

// statusTime is how long a status may be wrong.
func (j *judge) statusTime() time.Duration { return 30*time.Second + 4*j.longestLease }

// doubtsStatus reports whether some status seems wrong or a standby is missing, which may still be corrected in time.
func (j *judge) doubtsStatus() bool {
	return slices.ContainsFunc(j.nodes[:], func(record nodeRecord) bool { return record.falseClaim != "" }) ||
		j.world.hasUnit(func(u *unit) bool { return u.returnOwedSince != 0 })
}

func (j *judge) checkStatuses(ctx context.Context) {
	for _, m := range j.world.machines {
		record := j.node(m)
		claim := ""
		if p := m.agent(); p != nil {
			claim = j.falseClaim(m, p.agent.Status())
		}
		if claim != record.falseClaim {
			record.falseClaim = claim
			record.falseSince = j.world.now()
		}
		limit := j.statusTime()
		if claim == claimNoReason { // the wait after a boot is shorter than the other limit
			limit = j.calmTime()
		}
		if claim == "" || j.world.now()-max(record.falseSince, j.lastStep) <= limit {
			continue
		}
		record.falseSince = j.world.now()
		if j.falseClaim(m, m.freshStatus(ctx)) == claim {
			j.fail(InvariantTrueStatus, "claim:"+claim, m, "has claimed %q in its status for %v", claim, limit)
		}
	}
}

// falseClaim names what a status says and is not so, or is empty.
func (j *judge) falseClaim(m *machine, status *levels.Status) string {
	if status == nil || m.agent() == nil || m.settings() == nil || m.system.process.hasLeft() ||
		j.world.operator.nodes[m.index].mayHaveLeft() || m.hasDroppedGroup(status) {
		return ""
	}
	for i := range status.Nodes {
		if other := j.world.machine(string(status.Nodes[i].Node)); status.Nodes[i].Alive && other.system == nil {
			return "alive"
		}
	}
	if !m.has(faultDiskReadOnly) && slices.ContainsFunc(status.Problems, blamesOwnDisk) {
		return "unwritable"
	}
	if stopped := m.system.run.settings["stopped"]; m.system.systemd.unit(unitOf(stopped)).isActive() && !j.world.operator.mayBePaused() {
		return "stopped"
	}
	named := j.world.machine(string(status.Master))
	master := j.lastMaster
	switch {
	case status.Master == "" && !m.system.isPreparing && !namesReason(status):
		return claimNoReason
	case status.Master == "" && j.hearsOfMaster(m) && namesStatement(status):
		return "statement"
	case j.hidesAdapter(m, status):
		return "adapter"
	case j.hidesProgram(m, status):
		return "program"
	case j.misreportsFiles(m, status):
		return "files"
	case m.misreportsGroup(status):
		return "group"
	case status.IsServing() && !named.runsServices() && !j.excusesOutage(named, j.world.side):
		return "serving"
	case status.IsServing() && j.lacksClient(named):
		return "serving"
	case status.IsServing() && named.hasLease() && named.lacksSharedUnit(func(u *unit) bool { return u.state == unitFailed }):
		return "serving"
	case status.MayBeServing() && j.world.has(faultSilentGateway):
		return ""
	case !status.IsServing() && master != nil && master.hasLease() && m.talksTo(master) && j.isAllServed() &&
		master.system.masterWork() != nil && master.isFlawless() && len(m.faults) == 0 && m.isMemberWith(master) &&
		(len(m.etc.keys) == 0 || slices.Contains(master.etc.keys, m.etc.keys[0])):
		return "down"
	default:
		return j.falsePortClaim(m, status)
	}
}

// lacksClient reports whether the client of a service gets no answer, and no exception keeps the master from knowing that.
func (j *judge) lacksClient(master *machine) bool {
	return j.countServices(func(service string) bool { return !j.isServed(service) && !j.excusesOutage(master, service) }) > 0
}

// namesReason reports whether the status of a node without a master says why it has none, where an operator looks first.
func namesReason(status *levels.Status) bool {
	why := status.Why[strings.LastIndex(status.Why, " ")+1:] // a problem rewords its beginning

	return slices.ContainsFunc(diagnose.Attention(status), func(problem levels.Problem) bool {
		return problem.Kind == levels.ProblemOtherCluster || problem.Kind == levels.ProblemNotListed ||
			why != "" && strings.Contains(problem.Text, why)
	})
}

// hearsOfMaster reports whether the machine is cut off from a master that serves, and works with a voter that works with that master.
func (j *judge) hearsOfMaster(m *machine) bool {
	master := j.lastMaster
	if master == nil || !master.hasLease() || m.talksTo(master) || !j.isVoter(m) || !j.isAllServed() {
		return false
	}
	hasSameFiles := m.settings().String() == master.settings().String() && slices.Equal(m.etc.keys, master.etc.keys)

	return hasSameFiles && slices.ContainsFunc(j.voters(), func(v election.Voter) bool {
		voter := j.world.machine(string(v.Node))

		return voter != nil && j.canVote(voter, m) && j.canVote(voter, master)
	})
}

func namesStatement(status *levels.Status) bool {
	return slices.ContainsFunc(diagnose.Attention(status), func(p levels.Problem) bool { return strings.Contains(p.Text, "cssc failover") })
}

func blamesOwnDisk(problem string) bool {
	return strings.Contains(problem, syscall.EROFS.Error()) && !nodePattern.MatchString(problem)
}

// isMemberWith reports whether two machines list each other, and their disks name no different clusters.
func (m *machine) isMemberWith(other *machine) bool {
	if m.isWitness() {
		return other.settings().WitnessID() == m.world.judge.reference().WitnessID()
	}
	a := m.state.vote
	b := other.state.vote

	return m.settings().Lists(other.name) && other.settings().Lists(m.name) &&
		(a == nil || b == nil || a.Cluster == 0 || b.Cluster == 0 || a.Cluster == b.Cluster)
}

// runsServices reports whether the machine is master, and all units of that role are active.
func (m *machine) runsServices() bool {
	return m.hasLease() && !slices.ContainsFunc(m.system.systemd.units, func(u *unit) bool {
		return m.system.systemd.isOf("master", u.name) && !u.isActive() && u.short != history.Exporter
	})
}

func (m *machine) isFlawless() bool {
	isAway := func(u *unit) bool { return u.isOutOfOrder() || u.isRunning() && !u.isActive() }
	if m.lacksSharedUnit(func(u *unit) bool { return u.isOutOfOrder() || !u.isActive() || m.cluster().hasWrongCheck() }) {
		return false
	}

	return len(m.faults) == 0 && !m.hasWrongCheck() && m.runsServices() && !slices.ContainsFunc(m.system.systemd.units, isAway)
}

func (m *machine) hasWrongCheck() bool {
	return m.system != nil && m.system.run.settings.Has("wrong_check")
}
