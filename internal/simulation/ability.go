package simulation

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// This file decides whether a node could serve. In doubt it could not, so that each violation is one that a user would report.

func (m *machine) hasLease() bool {
	return m.system != nil && m.system.run.lease.Held && m.system.leaseNow() < m.system.run.lease.Until
}

func (m *machine) hasGoodDisk() bool { return !m.has(faultDiskReadOnly) && !m.has(faultDiskSlow) }

func (m *machine) hasClearLink(other *machine) bool {
	return m == other || m.isLinked(other) && !m.has(faultLossy) && !other.has(faultLossy)
}

// connectsTo reports whether one of two machines has an open TCP port.
func (m *machine) connectsTo(other *machine) bool {
	return m == other || !m.has(faultPortClosed) || !other.has(faultPortClosed)
}

// talksTo reports whether both agents run in a cluster, and datagrams get through. Keys and node tables are cssc's own business.
func (m *machine) talksTo(other *machine) bool {
	switch {
	case m.isWitness():
		return other.talksToWitness()
	case other.isWitness():
		return m.talksToWitness()
	}

	return m.agent() != nil && other.agent() != nil && (m == other || m.listener() != nil && other.listener() != nil) && m.hasClearLink(other)
}

// reference returns the settings of the newest generation of cssc.toml on any disk.
func (j *judge) reference() history.Settings {
	var newest *machine
	for _, m := range j.world.machines {
		if m.settings() != nil && (newest == nil || m.state.applied.Generation > newest.state.applied.Generation) {
			newest = m
		}
	}
	if newest == nil {
		return nil
	}

	return newest.settings()
}

// voters returns the newest record of the voters on the disk of a listed node.
func (j *judge) voters() []election.Voter {
	var newest election.Record
	reference := j.reference()
	for _, m := range j.world.machines {
		if vote := m.state.vote; vote != nil && reference.Lists(m.name) &&
			(vote.Record.Term > newest.Term || vote.Record.Term == newest.Term && vote.Record.Version > newest.Version) {
			newest = vote.Record
		}
	}

	return newest.Voters
}

// hasMajority reports whether the machine reaches a majority of the votes, its own included. A node that has lost its state counts
// again after a settled contact with a master.
func (j *judge) hasMajority(m *machine) bool {
	if m.agent() == nil || m.settings() == nil {
		return false
	}
	if m.settings()["nodes"] == m.name {
		return true
	}
	if j.ever["available"] && !m.hasLease() && j.world.find(func(other *machine) bool { return other != m && other.talksTo(m) }) == nil {
		return false // even a sole voter needs a probe
	}
	voters := j.voters()
	if len(voters) == 0 {
		return j.couldFound(m)
	}
	reached, all := 0, 0
	for _, voter := range voters {
		other := j.world.machine(string(voter.Node))
		switch {
		case other == nil: // the vote of a node that was replaced
		case !j.canVote(other, m):
		case other.hasLease(): // only a master has its second vote
			reached += voter.Votes
		default:
			reached++
		}
		all += voter.Votes
	}

	isVoter := slices.ContainsFunc(voters, func(voter election.Voter) bool { return string(voter.Node) == m.name })

	return 2*reached > all && (isVoter || m.hasLease()) && !j.node(m).isWiped
}

// couldFound reports whether all listed nodes have the same file and reach each other, as the founding of a cluster requires.
func (j *judge) couldFound(m *machine) bool {
	for _, a := range m.settings().Nodes() {
		if m.settings().Has("cssc_witness") && !j.canVote(j.world.witness(), j.world.machine(a)) {
			return false
		}
		for _, b := range m.settings().Nodes() {
			if !j.canVote(j.world.machine(a), j.world.machine(b)) {
				return false
			}
		}
	}

	return !j.ever["edit-by-hand"]
}

func (j *judge) canVote(voter, candidate *machine) bool {
	if voter.isWitness() {
		return voter.talksTo(candidate) && voter.hasGoodDisk() && !j.node(voter).isWiped &&
			candidate.settings().WitnessID() == j.reference().WitnessID()
	}

	return voter.talksTo(candidate) && voter.connectsTo(candidate) && voter.hasGoodDisk() && !j.node(voter).isWiped &&
		voter.settings().Lists(candidate.name) && candidate.settings().Lists(voter.name) && !j.world.operator.nodes[voter.index].mayHaveLeft
}

// isHealthy reports whether the machine has all that it needs to run a service.
func (j *judge) isHealthy(m *machine, service string) bool {
	own, reference := m.settings(), j.reference()
	if m.agent() == nil || !own.IsEligible(m.name) || !reference.IsEligible(m.name) || !isWanted(own, service) ||
		m.has(faultNoCarrier) || !m.hasGoodDisk() || m.has(faultWatchdogFails) || m.system.isStopping || m.lacksAdapter() {
		return false
	}
	if len(slices.DeleteFunc(j.world.resolve("all"), func(one *machine) bool { return !one.has(faultPortClosed) })) > 1 {
		return false // neither of two such nodes can open a connection to the other
	}
	for f := range m.faults {
		isNeeded := slices.Contains(needsToStart(own, service), unitOf(f.of))
		if f.kind == faultStuck && m.system.systemd.unit(unitOf(f.of)) != nil ||
			isNeeded && (f.kind == faultBroken || f.kind == faultMissing || f.kind == faultBusy || f.kind == faultPlanted) {
			return false
		}
	}

	return true
}

// couldServe reports whether cssc could let the machine serve, without an operator and without a risk.
func (j *judge) couldServe(m *machine, c *client) bool {
	o := &j.world.operator
	if !j.isHealthy(m, c.service) || o.mayBePaused() || o.nodes[m.index].lock != lockClear || o.nodes[m.index].mayHaveLeft ||
		m.system.process.hasLeft() || j.isExcused(c.service) || m.settings()["no_vote"] == m.name {
		return false
	}
	if !j.wouldServeMore(m) || j.awaitsNextTry(m) {
		return false
	}
	if j.ledger.mayHaveSet && (!slices.Contains(j.ledger.members, m) || m.writes != j.ledger.writes) {
		return false
	}

	if _, wasWiped := j.node(m).events["wiped"]; wasWiped && j.ever["require_stopped"] && j.node(m).mayBeHolder {
		return false // it cannot speak for its former self
	}

	return (j.hasMajority(m) || j.couldFenceMaster(m, c) || j.couldClaim(m)) &&
		j.world.find(func(other *machine) bool { return other != m && !j.couldStop(other, m) }) == nil
}

func (p *process) hasLeft() bool { return p.peers != nil && p.peers.hasLeft }

// couldFenceMaster reports whether the machine is the vice of two voters with fence devices, and was in contact with the master
// until the outage began. A vice that lacks a service cannot know whether a silent master still serves, unless that is off.
func (j *judge) couldFenceMaster(m *machine, c *client) bool {
	const slack = 5 * time.Second
	record := j.node(m)
	lacksService := j.countServices(func(service string) bool { return !j.isHealthy(m, service) }) > 0 || m.hasFor(faultErrors, "web") ||
		m.hasFor(faultBackendDown, "web") || m.has(faultWebClosed)
	if lacksService && j.lastMaster != nil && j.lastMaster.system != nil {
		return false
	}

	return j.always["two_node"] && len(j.voters()) == 2 && record.mayFence && !record.isWiped && record.contactAt+slack >= c.downSince
}

// couldStop reports whether a new master could be sure enough that nothing of the role runs on another machine.
func (j *judge) couldStop(other, m *machine) bool {
	canFence := (j.always["fence"] || j.always["two_node"]) && other.hasWorkingBoard() && m.settings().IsEligible(other.name)
	if other.system != nil && slices.ContainsFunc(other.system.systemd.units, func(u *unit) bool {
		return u.isOfMaster && u.isRunning() && u.has(faultStuck)
	}) {
		return canFence
	}
	if !j.ever["require_stopped"] || other.boots == 0 || other.isWitness() ||
		j.always["require_stopped"] && !j.node(other).mayBeHolder {
		return true
	}
	_, wasWiped := j.node(other).events["wiped"]

	return canFence && !wasWiped || other.talksTo(m) && !wasWiped && m.settings().Lists(other.name) ||
		j.always["watchdog"] && j.always["require_stopped"] && !j.ever[faultWatchdogFails] && len(j.voters()) > 2
}

// isPassive reports whether a unit has had a fault under a policy that forbids the recovery.
func (j *judge) isPassive() bool {
	hasPolicy := j.ever["on_member_failure"] || j.ever["compat=recover_roles_only"] || j.ever["promote_failure=hold"] ||
		j.ever["promote_failure=continue"] || j.ever["init_failure=continue"] || j.ever["promote_failure=retry"] ||
		j.ever["init_failure=retry"] || j.ever["demote_failure=hold"] || j.ever["demote_failure=retry"]

	return hasPolicy && j.ever["unit-fault"] || j.repairsInPlace()
}

// repairsInPlace reports whether the master keeps its role although a service has a fault there, because another one is kept stopped.
// A fault of the node ends that.
func (j *judge) repairsInPlace() bool {
	m := j.lastMaster
	if m == nil || !m.hasLease() || m.system.run.settings["stopped"] == "" || m.has(faultNoCarrier) {
		return false
	}
	for f := range m.faults {
		if slices.Contains(history.Services(), f.of) && f.kind != faultMissing {
			return true
		}
	}

	return false
}

// isExcused reports whether the operator has given cssc no means to see the outage, has told it not to act, has added the service
// by hand on some nodes only, or waits for the stop of a restart, which only systemd limits.
func (j *judge) isExcused(service string) bool {
	return j.isPassive() || j.world.find(func(m *machine) bool {
		if !m.isRunning() {
			return false
		}
		u, own := m.system.systemd.unit(unitOf(service)), m.settings()
		if j.ever["edit-by-hand"] && j.reference().Lists(m.name) && own != nil && !isWanted(m.system.run.settings, service) {
			return true
		}

		return u.isRunning() && u.isRestarting || u.isActive() && (u.isHung && (!u.isChecked() || !j.ever["passed"]) ||
			m.has(faultNoCarrier) && (!own.Has("address") || own["compat"] == "ignore_links"))
	}) != nil
}

// helpless returns a service that is down, and that an operator could bring back on a healthy node. It is empty if there is none.
// The database goes first, because its data decide which node may be master.
func (j *judge) helpless() string {
	for _, c := range slices.Backward(j.clients) {
		if !j.isServed(c.service) && len(j.candidates(c.service)) > 0 {
			return c.service
		}
	}

	return ""
}

// candidates returns the healthy machines on which an operator would try to start a service: those with the best copy of the data.
func (j *judge) candidates(service string) []*machine {
	isStuck := func(m *machine) bool {
		return m.system != nil && slices.ContainsFunc(m.system.systemd.units, func(u *unit) bool { return u.isRunning() && u.has(faultStuck) })
	}
	if j.isExcused(service) || j.world.find(func(m *machine) bool { return isStuck(m) || m.has(faultLossy) || m.has(faultDiskSlow) }) != nil {
		return nil
	}
	var best []*machine
	for _, m := range j.world.machines {
		switch {
		case !j.isHealthy(m, service) || !j.wouldServeMore(m):
		case len(best) == 0 || m.writes > best[0].writes:
			best = []*machine{m}
		case m.writes == best[0].writes:
			best = append(best, m)
		}
	}

	return best
}
