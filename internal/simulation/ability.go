package simulation

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// This file decides whether a node could serve. In doubt it could not, so that each violation is one that a user would report.

func (m *machine) hasLease() bool {
	return m.system != nil && m.system.run.lease.Held && m.system.leaseNow() < m.system.run.lease.Until
}

// isMaster is hasLease, except on a machine without a configuration.
func (m *machine) isMaster() bool { return m.hasLease() && m.system.run.settings != nil }

// hasGoodDisk applies the limit of cssc-safety(7): a sync takes at most half of the time after which a master demotes.
func (m *machine) hasGoodDisk() bool {
	return !m.has(faultDiskReadOnly) &&
		(!m.has(faultDiskSlow) || m.faults[fault{kind: faultDiskSlow}] <= m.world.judge.reference().Lease()*3/10)
}

// trustsProbe reports whether the machine has two_node = "available", and its disk says that a probe has once found the master.
func (m *machine) trustsProbe() bool {
	return m.settings().Has("available") && m.savedState().Clauses().Probe != election.ProbeUntested
}

// savedState returns the cluster state on the machine's disk, which is zero without a readable one.
func (m *machine) savedState() *agreed.State {
	var value election.Value
	if m.state.vote != nil {
		value = m.state.vote.Value
	}
	if value != m.decodedOf {
		state, err := agreed.Decode(value)
		m.decoded = state
		m.decodedOf = value
		if err != nil {
			m.decoded = agreed.State{}
		}
	}

	return &m.decoded
}

// servesUnsaved reports whether the machine has a read-only disk, and may be master with it.
func (m *machine) servesUnsaved() bool {
	return m.has(faultDiskReadOnly) && !m.has(faultDiskSlow) && m.trustsProbe()
}

// isKeptOut reports whether a script has stopped the stand-in for keepalived.
func (m *machine) isKeptOut() bool { return m.has(faultStandInStopped) && m.settings().Has("stand_in") }

// isLossy reports whether the machine loses more datagrams than repetition makes up for.
func (m *machine) isLossy() bool { return m.faults[fault{kind: faultLossy}] > 10 }

func (m *machine) hasClearLink(other *machine) bool {
	return m == other || m.isLinked(other) && !m.isLossy() && !other.isLossy()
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

func (m *machine) isCutOff() bool {
	return m.world.find(func(other *machine) bool { return other != m && other.talksTo(m) }) == nil
}

// reference returns the settings of the newest generation of cssc.toml on any disk. They are nil if no disk has one.
func (j *judge) reference() history.Settings {
	newest := j.world.cluster().machines[0]
	for _, m := range j.world.cluster().machines {
		if m.settings() != nil && (newest.settings() == nil || m.state.applied.Generation > newest.state.applied.Generation) {
			newest = m
		}
	}

	return newest.in(j.world).settings()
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

// isVoter reports whether the newest record has the vote on the machine's disk.
func (j *judge) isVoter(m *machine) bool {
	return slices.ContainsFunc(j.voters(), func(v election.Voter) bool { return m.state.vote != nil && v.ID == m.state.vote.Voter })
}

// hasMajority reports whether the machine reaches a majority of the votes, its own included.
func (j *judge) hasMajority(m *machine) bool {
	s := m.settings()
	voters := j.voters()
	switch {
	case m.agent() == nil || s == nil || s["nodes"] == m.name:
		return m.agent() != nil && s != nil
	case j.ever["available"] && !m.hasLease() && m.isCutOff():
		return false // even a sole voter needs a probe
	case len(voters) == 0: // the founding takes all nodes, with one file
		return j.world.find(func(other *machine) bool {
			lacksVote := func(one *machine) bool { return s.Lists(one.name) && !j.canVote(other, one) }

			return s.Lists(other.name) && other.settings().String() != s.String() ||
				(s.Lists(other.name) || other.isWitness() && s.Has("cssc_witness")) && j.world.find(lacksVote) != nil
		}) == nil
	}
	reached := 0
	all := 0
	mayStand := m.hasLease()
	for _, voter := range voters {
		other := j.world.machine(string(voter.Node))
		switch {
		case other == nil || !j.canVote(other, m): // nil for a node that was replaced
		case other.hasLease(): // only a master has its second vote
			reached += voter.Votes
		default:
			reached++
		}
		all = all + voter.Votes
		mayStand = mayStand || other == m
	}

	return 2*reached > all && mayStand && j.node(m).blankAt == 0
}

// worksWith reports whether two machines can exchange and save votes.
func (m *machine) worksWith(other *machine) bool {
	return m.talksTo(other) && m.hasGoodDisk() && other.hasGoodDisk() && (m == other || !m.has(faultPortClosed) || !other.has(faultPortClosed))
}

func (j *judge) canVote(voter, candidate *machine) bool {
	isListed := voter.settings().Lists(candidate.name) && candidate.settings().Lists(voter.name)
	mayHaveLeft := j.world.operator.nodes[voter.index].mayHaveLeft() || voter.listener() != nil && voter.listener().isLeaving

	return voter.worksWith(candidate) && j.node(voter).blankAt == 0 && !mayHaveLeft &&
		(isListed || voter.isWitness() && voter.isMemberWith(candidate))
}

// knowsItsRemoval reports whether the cluster state on the machine's disk has a later configuration than its file, without the machine.
func (h *hardware) knowsItsRemoval() bool {
	m := h.cluster()
	c := &m.savedState().Configuration

	return c.Generation > m.state.applied.Generation && len(c.Addresses) > 0 && len(c.Addresses[m.id()]) == 0
}

// isHealthy reports whether the machine has all that it needs to run a service.
func (j *judge) isHealthy(m *machine, service string) bool {
	own := m.settings()
	reference := j.reference()
	if m.agent() == nil || !own.IsEligible(m.name) || !reference.IsEligible(m.name) || !isWanted(own, service) ||
		!m.reachesClients() || !m.hasGoodDisk() && !m.servesUnsaved() || m.cannotPromote() ||
		m.has(faultNoBus) && !m.serves(service) ||
		m.has(faultWatchdogFails) || m.isKeptOut() || m.system.isStopping || m.awaitsOtherGroup() || m.lacksAdapter() || m.knowsItsRemoval() {
		return false
	}
	if own.Has("address") && m.findsStranger(m.world.address()) && !m.system.holds(m.world.address()) {
		return false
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
func (j *judge) couldServe(m *machine, service string) bool {
	o := &j.world.operator
	if !j.isHealthy(m, service) || o.mayBePaused() || o.hasMissedResume(m) || o.nodes[m.index].lock != lockClear ||
		o.nodes[m.index].mayHaveLeft() || m.system.process.hasLeft() || m.settings()["no_vote"] == m.name {
		return false
	}
	if j.ledger.mayHaveSet && (!slices.Contains(j.ledger.members, m.id()) || m.writes != j.ledger.writes) || j.mayBeHeldBack(m) {
		return false
	}
	isReplaced := func(m *machine) bool { return m.state.vote != nil && m.state.vote.ReplacedBy != "" }
	if j.hasSeen(m, "declared-off") && (isReplaced(m) || isReplaced(m.cluster())) {
		return false // an operator has founded a cluster in its place, which would not ask it
	}
	if j.knowsOfHeir(m) {
		return false
	}
	if j.hasSeen(m, "wiped") && j.ever["require_stopped"] && j.node(m).mayBeHolder {
		return false // it cannot speak for its former self
	}

	return (j.hasMajority(m) || j.couldFenceMaster(m) || j.couldEndHandover(m) || j.couldClaim(m)) &&
		j.world.find(func(other *machine) bool { return other != m && !j.couldStop(other, m) }) == nil
}

func (p *process) hasLeft() bool { return p.peers != nil && p.peers.hasLeft }

// couldFenceMaster reports whether the machine is the standby of a pair whose fence devices have promised to survive a fault of its master.
func (j *judge) couldFenceMaster(m *machine) bool {
	master := j.lastMaster

	return j.isSingleFault && master != nil && master != m && m.settings().Has("two_node") && len(j.voters()) == 2 && master.hasWorkingBoard()
}

// couldEndHandover reports whether the machine is one of a pair with fence devices, and the other has lost its power in a switchover.
func (j *judge) couldEndHandover(m *machine) bool {
	s := m.settings()
	isLost := func(other *machine) bool {
		return s.Lists(other.name) && other.system == nil && other.hasWorkingBoard()
	}

	return j.isHandoverFault && s.Has("two_node") && len(s.Nodes()) == 2 && len(j.voters()) == 2 && !j.ledger.mayHaveSet &&
		j.world.find(isLost) != nil
}

// couldClaim reports whether two_node = "available" lets the machine serve, because no other one answers for an address of the master
// and may keep it. A whole and calm pair must have proven its probe.
func (j *judge) couldClaim(m *machine) bool {
	s := m.settings()
	isProven := m.trustsProbe() || j.isSingleFault && s.Has("available") && !s.Has("blind")

	return isProven && !j.mayHaveFileSet() && s.Has("address") && !slices.ContainsFunc(s.MasterAddresses(), func(address string) bool {
		holder := m.otherHolder(address)
		isAwaited := m.absence == nil // no master lets go for a node that an operator has declared off

		return holder != nil && (holder.holdsByOldTool() || !isAwaited || !j.mustLetGo(holder)) || m.findsStranger(address)
	})
}

// mustLetGo reports whether the agent of a master knows that it serves no client, so that it must not be in the way of an unheard node.
func (j *judge) mustLetGo(m *machine) bool {
	return m.agent() != nil && j.countServices(func(service string) bool {
		return !m.lacksCarrier() && !m.hasFor(faultBroken, service) || m.serves(service)
	}) == 0
}

// couldStop reports whether a new master could be sure enough that nothing of the role runs on another machine.
func (j *judge) couldStop(other, m *machine) bool {
	canFence := (j.always["fence"] || j.always["two_node"]) && other.hasWorkingBoard() && m.settings().IsEligible(other.name)
	if other.system != nil && slices.ContainsFunc(other.system.systemd.units, func(u *unit) bool {
		return u.isOfMaster && u.isRunning() && (u.has(faultStuck) || other.has(faultNoBus))
	}) {
		return canFence
	}
	if !j.ever["require_stopped"] || other.boots == 0 || other.isWitness() ||
		j.always["require_stopped"] && !j.node(other).mayBeHolder {
		return true
	}

	return !j.hasSeen(other, "wiped") && (canFence || other.talksTo(m) && m.settings().Lists(other.name)) ||
		j.always["watchdog"] && j.always["require_stopped"] && j.isHolderRecorded && !j.ever[faultWatchdogFails] && len(j.voters()) > 2
}

// helpless returns a service that is down, and that an operator could bring back on a healthy node. It is empty if there is none.
// The database goes first, because its data decide which node may be master.
func (j *judge) helpless() string {
	for _, c := range slices.Backward(j.clients) {
		if !j.isServed(c.service) && len(j.candidates(c.service)) > 0 && !j.except("erratic-machine", j.world.find((*machine).isErratic) != nil) {
			return c.service
		}
	}

	return ""
}

// candidates returns the healthy machines on which an operator would try to start a service: those with the best copy of the data.
func (j *judge) candidates(service string) []*machine {
	return j.withBestData(func(m *machine) bool { return j.isHealthy(m, service) })
}

func (j *judge) withBestData(passes func(*machine) bool) []*machine {
	var best []*machine
	for _, m := range j.world.machines {
		switch {
		case !passes(m):
		case len(best) == 0 || m.writes > best[0].writes:
			best = []*machine{m}
		case m.writes == best[0].writes:
			best = append(best, m)
		}
	}

	if holders := slices.DeleteFunc(slices.Clone(best), j.mayBeHeldBack); len(holders) > 0 {
		return holders
	}

	return best
}
