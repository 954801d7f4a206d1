package election

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

// A replicated service keeps in the value which nodes have all of its acknowledged writes, and removes a node before it acknowledges
// one without it. Only those nodes are candidates. That is enough, because an elected node has every committed value (register.go).
// A node that founds the cluster anew has no such proof, so it needs an operator who accepts a loss of data.

// minLossTimeout and lossLeases, times the lease, bound the time for which an accepted loss waits for its election.
const (
	minLossTimeout = 10 * time.Second
	lossLeases     = 5
)

// InSync names the nodes that may be master. The zero value admits all.
type InSync struct {
	IsSet bool
	// Members are in every in-sync set. A node with a new state file is another identity.
	Members []Identity
}

// Admits reports whether the node may be master.
func (s InSync) Admits(id Identity) bool { return !s.IsSet || slices.Contains(s.Members, id) }

// dataLoss is an operator's permission to become master without the newest data. It is valid for one election, and is not saved.
// The operator has chosen this node's data, so the node gets it even if it knows of no set, and meanwhile votes for no other master.
type dataLoss struct {
	// acceptedUntil is set while the permission waits for that election.
	acceptedUntil Instant
	// usedIn is the term that this node has won with it.
	usedIn Term
	// chosenIn is the term for which the operator has chosen this node's data, even if there was no set to reset.
	chosenIn Term
}

// IsInSync reports whether this node is in every in-sync set of its newest value, and may believe that value.
func (m *Machine) IsInSync() bool { return m.clauses().InSync.Admits(m.me()) && !m.isUnconfirmedCopy() }

// HasAcceptedLoss reports whether this node owes its present term to an accepted loss of data, or to a [Restore]. Before it starts
// anything of the role, the owner must make it the only member of every in-sync set.
func (m *Machine) HasAcceptedLoss() bool {
	return m.loss.usedIn != 0 && m.loss.usedIn == m.Lease().Term
}

// IdentityOf returns the identity of this node, or of a node that this master hears.
func (m *Machine) IdentityOf(id NodeID) (identity Identity, isKnown bool) {
	p := m.peers[id]
	switch {
	case id == m.config.Self:
		return m.me(), true
	case !m.isMaster() || !m.isHeardInTerm(id, m.config.Lease) || p.voter == 0:
		return Identity{}, false
	}

	return Identity{id, p.voter}, true
}

// isPromotable reports whether the in-sync sets let this node be a candidate.
func (m *Machine) isPromotable() bool { return m.loss.acceptedUntil != 0 || m.IsInSync() }

// mayPromote reports whether another node is in every in-sync set.
func (m *Machine) mayPromote(id NodeID) bool {
	set := m.clauses().InSync
	p := m.peers[id]

	return !set.IsSet || p != nil && set.Admits(Identity{id, p.voter})
}

// promotableTarget returns the node to which a term is released instead of one that is not in sync, or "".
func (m *Machine) promotableTarget(to NodeID) NodeID {
	if to == "" || m.mayPromote(to) {
		return to
	}
	for _, node := range m.config.Nodes {
		if m.isReadyVice(node.ID) && m.mayPromote(node.ID) {
			return node.ID
		}
	}

	return ""
}

// outOfSyncText explains why this node is no candidate.
func (m *Machine) outOfSyncText(gone []Identity) string {
	command := advice.Failover(joinVoters(gone, ","), true)
	var others []NodeID
	members := m.clauses().InSync.Members
	for _, member := range members {
		if p := m.peers[member.Node]; member.Node != m.config.Self && (p == nil || p.mayBe(member.Voter)) {
			others = append(others, member.Node)
		}
	}
	if len(others) == 0 {
		return fmt.Sprintf(advice.InSyncNodesWiped, cmp.Or(joinVoters(members, ", "), "none"), command)
	}
	if m.isUnconfirmedCopy() {
		return fmt.Sprintf(advice.InSyncCopy, joinNodes(others, ", "), command)
	}
	if member := m.presentMember(); member != "" { // acceptLoss would refuse
		return fmt.Sprintf(advice.InSyncNodeStands, joinNodes(others, ", "), member)
	}
	if i := slices.IndexFunc(others, m.isPresent); i >= 0 {
		return fmt.Sprintf(advice.InSyncNodeAnswers, joinNodes(others, ", "), others[i], command)
	}

	return fmt.Sprintf(advice.InSyncNodesSilent, joinNodes(others, ", "), command)
}

// mayBe reports whether the node may still have that state file, and so its data.
func (p *peer) mayBe(voter VoterID) bool {
	return p.voter == 0 || p.voter == voter
}

// useAcceptedLoss ends the permission with the next mastership of any node, or after its time.
func (m *Machine) useAcceptedLoss() {
	switch {
	case m.loss.acceptedUntil == 0:
	case m.Lease().Term != 0 && m.clauses().InSync.IsSet:
		m.loss = dataLoss{usedIn: m.lease.Term, chosenIn: m.lease.Term}
	case m.Lease().Term != 0: // there is no set to reset
		m.loss = dataLoss{chosenIn: m.lease.Term}
	case m.hasOtherMaster(), m.now >= m.loss.acceptedUntil && m.phase() != PhaseCampaigning:
		m.loss = dataLoss{}
	}
}

// mayFoundWithData reports whether this node can found the cluster anew without an unnoticed loss of data. A successor with its right
// has every committed value. A sole voter that asks the others has not: an operator may have continued on one of them meanwhile.
func (m *Machine) mayFoundWithData() bool {
	hasAllWrites := m.IsInSync() && m.mayTakeOver()

	return !m.clauses().InSync.IsSet || m.loss.acceptedUntil != 0 || hasAllWrites
}

// foundingLossError is the refusal for a node without mayFoundWithData.
func (m *Machine) foundingLossError(operation string, gone []Identity) error {
	why := "this node is not in sync"
	switch {
	case !m.clauses().InSync.IsSet:
		why = "this node has no cluster state, so it cannot know whether a replicated service has newer data elsewhere"
	case m.IsInSync() && !m.hasOtherVoters():
		why = "this node cannot know whether an operator has continued on another one while it was off"
	case m.IsInSync():
		why = "this node was in sync at its last contact with a master, but without a majority it cannot know whether it still is"
	}

	return requestError(operation, ErrDataLoss, advice.FoundingLosesData, why, advice.Failover(joinVoters(gone, ","), true))
}

// lacksValue reports whether this node has no value although its cluster may have one.
func (m *Machine) lacksValue() bool {
	hasRegister := func(node Node) bool { return node.ID != m.config.Self && m.peers[node.ID].features != 0 }

	if m.decoded.decode == nil || m.state.Value.Serial != 0 {
		return false
	}
	othersMayHaveOne := m.hasOtherVoters() && slices.ContainsFunc(m.config.Nodes, hasRegister)

	return !m.isVoter() || othersMayHaveOne
}

// acceptLoss gives this node the permission of a statement, if it needs that. It refuses a statement that would bring no master, or
// lose data without need.
func (m *Machine) acceptLoss(ev FencingConfirmed, gone []Identity) error {
	isRestricted := m.clauses().InSync.IsSet
	hasVotes := m.hasVotes()
	paused := m.clauses().Pause.Master
	hasNothingToLose := !isRestricted && len(gone) == 0 && !m.lacksValue()
	mayElectWithoutLoss := m.IsInSync() || m.presentMember() != ""
	switch {
	case !ev.AcceptsDataLoss && !hasVotes && m.foundsWithoutValue(gone):
		return m.foundingLossError(takingOver, gone)
	case ev.AcceptsDataLoss && hasNothingToLose:
		return requestError(takingOver, ErrNotNeeded, "no service has an in-sync set")
	case !ev.AcceptsDataLoss && (!hasVotes || mayElectWithoutLoss):
		return nil
	case !ev.AcceptsDataLoss:
		return requestError(takingOver, ErrDataLoss, "this node is no candidate: %s", m.outOfSyncText(gone))
	case hasVotes && !m.IsInSync() && m.presentMember() != "":
		return requestError(takingOver, ErrNotNeeded, advice.LossNotNeeded, m.presentMember())
	case hasVotes && m.ownObstacle() != "":
		return requestError(takingOver, ErrNotNeeded, "this node cannot be the master: %s", m.ownObstacle())
	case m.isPausedAgainst(m.me()) && !slices.ContainsFunc(gone, paused.is):
		return requestError(takingOver, ErrNotNeeded, "%s", m.pauseText())
	case hasVotes && m.mayHaveElectedOther():
		return requestError(takingOver, ErrPending, "this node has voted for %s, and does not know the result yet", m.promise.to.Node)
	}
	m.permitLoss()

	return nil
}

func (m *Machine) permitLoss() {
	m.loss = dataLoss{acceptedUntil: m.now.Add(max(minLossTimeout, lossLeases*m.config.Lease))}
}

// foundsWithoutValue reports whether the statement would found the cluster on a node that lacks its state, and so discard that.
func (m *Machine) foundsWithoutValue(gone []Identity) bool {
	return m.lacksValue() && m.ownObstacle() == "" && m.requireNamed(takingOver, gone) == nil
}

// mayHaveElectedOther reports whether another candidate still has this node's vote, and so may be master already.
func (m *Machine) mayHaveElectedOther() bool {
	return m.promise.term > m.state.Record.Term && m.boundFor(m.me()) > 0 && m.isPresent(m.promise.to.Node)
}

// presentMember returns another node that is in sync and can be a candidate, or "".
func (m *Machine) presentMember() NodeID {
	for _, node := range m.config.Nodes {
		if node.Eligible && m.isQualifiedPeer(node.ID) && m.mayPromote(node.ID) {
			return node.ID
		}
	}

	return ""
}
