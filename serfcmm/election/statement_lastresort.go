package election

import (
	"errors"
	"slices"
)

// lastResort is the statement that every node which does not answer is off, and that this one must be master at any cost. No pause, vote or
// in-sync set refuses it. The nodes that answer may be electing a master, so the owner starts the role only a lease after the election.
func (m *Machine) lastResort(by leap) error {
	if err := m.RequireNoOtherMaster(); err != nil {
		return err
	}
	if m.hasOtherMaster() { // a silent one stays known during a long promise
		m.forgetMaster("an operator has confirmed that " + string(m.masterID) + " is off")
	}
	switch {
	case m.isMaster():
		m.loss.chosenIn = m.lease.Term
		if err := m.retireAsMaster(m.allGone()); !errors.Is(err, ErrNotNeeded) {
			return err
		}

		return nil
	case m.ownObstacle() != "":
		return requestError(takingOver, ErrNotNeeded, "this node cannot be the master: %s", m.ownObstacle())
	case !m.hasProbed(), m.isAttempting() && !m.powerOff.attempt.OnlyIfOff && m.powerOff.failedAttempts == 0:
		return requestError(takingOver, ErrPending, "this node finds out which nodes answer")
	}
	if err := m.catchUp(takingOver, true); err != nil && !m.hasFetchFailed() {
		return err
	}
	m.permitLoss()
	m.foundAlone(m.allGone(), by)

	return nil
}

// IsDataChosen reports whether an operator has said, for this node's present term, that its data count even if others are newer.
func (m *Machine) IsDataChosen() bool {
	return m.loss.chosenIn != 0 && m.loss.chosenIn == m.Lease().Term
}

// RequireNoOtherMaster returns the refusal of the last resort: another node shows that it is master, or still runs its services.
func (m *Machine) RequireNoOtherMaster() error {
	switch {
	case m.hasOtherMaster() && m.isPresent(m.masterID):
		return requestError(takingOver, ErrNotNeeded, "%s answers as the master; if it cannot serve, switch it off first", m.masterID)
	case m.isMaster():
	case m.stoppingNode() != "":
		return m.stoppingError(takingOver)
	case m.isTwinServing():
		return requestError(takingOver, ErrNotNeeded, "%s still answers for the master's address; switch it off first", m.Twin())
	}

	return nil
}

// allGone returns every voter that a statement could name.
func (m *Machine) allGone() (gone []Identity) {
	add := func(id NodeID) {
		voter := m.formerVoter(id)
		if !m.isPresent(id) {
			voter = Identity{Node: id}
		}
		if voter.Node != "" && !slices.Contains(gone, voter) {
			gone = append(gone, voter)
		}
	}
	m.eachNode(m.votesOrEligible, add)
	add(m.config.Self)
	for _, suspect := range m.suspects {
		add(suspect.Node)
	}

	return gone
}
