package election

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

// An operator's statement has one meaning: the voters that it names are gone. They are retired, and if the others are then no electorate,
// this node becomes the only voter.

const (
	takingOver = "take over"
	// catchUpTimeout is how long a node without a record takes one from other nodes after a statement.
	catchUpTimeout = 10 * time.Second
)

// isReplaced reports whether the node answers with another state file than that of the voter.
func (p *peer) isReplaced(voter VoterID) bool { return voter != 0 && p.voter != 0 && p.voter != voter }

// formerVoter returns a voter that still counts although its name now belongs to another one, or the zero value.
func (m *Machine) formerVoter(id NodeID) Identity {
	if at := slices.IndexFunc(m.suspects, func(s Suspect) bool { return s.Node == id && s.IsReplaced }); at >= 0 {
		return m.suspects[at].Identity
	}
	now := peer{voter: m.state.Voter}
	if p := m.peers[id]; p != nil {
		now.voter = p.voter
	} else if id != m.config.Self {
		return Identity{}
	}
	if paused := m.clauses().Pause.Master; m.IsPaused() && paused.Node == id && now.isReplaced(paused.Voter) {
		return paused
	}
	for _, v := range m.state.Record.Voters {
		if v.Node == id && now.isReplaced(v.ID) {
			return Identity{id, v.ID}
		}
	}

	return Identity{}
}

// IsReplaced reports whether a voter still counts although another one now answers under its name.
func (m *Machine) IsReplaced(id NodeID) bool { return m.formerVoter(id).Node != "" }

// goneVoters returns the voters that a statement about the nodes means. It refuses a node that answers as the same voter.
func (m *Machine) goneVoters(names []NodeID) ([]Identity, error) {
	var gone []Identity
	for _, id := range names {
		isKnown := m.peers[id] != nil || slices.ContainsFunc(m.suspects, func(s Suspect) bool { return s.Node == id })
		switch former := m.formerVoter(id); {
		case id == m.Twin() && !m.isPresent(id) && m.isTwinServing() && !m.isDryRun: // advice has the condition that it is off
			return nil, requestError(takingOver, ErrNotNeeded, "%s still answers for the master's address, so it is not off; "+
				"switch it off first", id)
		case id == m.state.OutdatedBy && m.isRejectedBy(id):
			return nil, requestError(takingOver, ErrNotNeeded, "%s is not off: %s", id, m.rejectionText())
		case isKnown && !m.isPresent(id):
			gone = append(gone, Identity{Node: id})
		case former.Node != "":
			gone = append(gone, former)
		case m.resignationOf(id) == ResignsUnsaved:
			gone = append(gone, Identity{id, m.peers[id].voter})
		case m.peers[id] == nil:
			return nil, requestError(takingOver, ErrUnknownNode, "%q is not another node of the table", id)
		default:
			return nil, requestError(takingOver, ErrNotNeeded, "%s still answers, so it is not off: its last message arrived %v ago; "+
				"if it does not hand over, switch it off first",
				id, m.now.Sub(m.peers[id].lastMessageAt))
		}
	}

	return gone, nil
}

// SilentNodes returns the nodes that may vote or hold a role, and do not answer.
func (m *Machine) SilentNodes() (silent []NodeID) {
	m.eachNode(func(node Node) bool { return m.votesOrEligible(node) && !m.isPresent(node.ID) },
		func(id NodeID) { silent = append(silent, id) })

	return silent
}

// requireNamed refuses a statement that leaves a silent node out.
func (m *Machine) requireNamed(operation string, gone []Identity) error {
	silent := m.SilentNodes()
	if !slices.ContainsFunc(silent, func(id NodeID) bool { return !slices.Contains(gone, Identity{Node: id}) }) {
		return nil
	}

	return requestError(operation, ErrSilent, "name every node that is unreachable and off: %s%s", joinNodes(silent, ","), m.wayOutText())
}

// requireListedMaster refuses a statement on a node whose table lacks the last master of another. It could not tell whether that one
// is silent.
func (m *Machine) requireListedMaster(operation string) error {
	for _, node := range m.config.Nodes {
		p := m.peers[node.ID]
		if p == nil || !m.isPresent(node.ID) || p.cluster != 0 {
			continue
		}
		if _, isListed := m.config.node(p.master); !isListed && p.master != "" && p.hash != m.config.Hash {
			return requestError(operation, ErrNotNeeded, advice.TableLacksMaster, node.ID, p.master)
		}
	}

	return nil
}

// hasVotes reports whether the nodes that answer could elect a master.
func (m *Machine) hasVotes() bool {
	isMember := m.hasRecord() && m.state.ReplacedBy == "" && m.rejecter() == ""
	if !isMember || !m.isElectorate(m.canVote) || m.isReplacedInPair() {
		return false
	}

	return m.hasOtherVoters() || m.inquiryEnd() == 0 // a sole voter may have been retired while it was off
}

// isReplacedInPair reports whether the record has this node's former state file and the only other voter. Unless this node has seen a
// master, that one has no second node for an election, whatever its votes.
func (m *Machine) isReplacedInPair() bool {
	others := 0
	m.eachNode(func(node Node) bool { return node.Vote }, func(NodeID) { others++ })
	isPair := others == 1 && m.self().Vote && len(m.state.Record.Voters) == 2

	return isPair && m.state.Record.find(m.me()) < 0 && m.state.Master.Node == ""
}

// failOver applies an operator's statement that nodes are off, or that data may be lost, or both.
func (m *Machine) failOver(ev FencingConfirmed) error {
	if ev.IsLastResort {
		return m.lastResort(leap{ev.Time, ev.Leap})
	}
	if m.hasOtherMaster() || m.isMaster() && len(ev.Nodes) == 0 {
		return m.masterRefusal(ev)
	}
	if text := m.hearsayText(); text != "" { // it ends within a lease if the master has just gone
		return requestError(takingOver, ErrPending, "%s", text)
	}
	if err := m.catchUp(takingOver, ev.AcceptsDataLoss); err != nil {
		return err
	}
	gone, err := m.goneVoters(ev.Nodes)
	if err != nil {
		return err
	}
	if m.isMaster() {
		return m.retireAsMaster(gone)
	}
	before := m.loss
	if err = m.acceptLoss(ev, gone); err == nil && !m.hasVotes() {
		err = m.foundAnew(takingOver, gone, leap{ev.Time, ev.Leap})
	} else if err == nil && !m.isDryRun {
		m.retireAll(gone)
		m.resetBackoff()
	}
	if err != nil {
		m.loss = before
	}

	return err
}

func (m *Machine) masterRefusal(ev FencingConfirmed) error {
	switch _, err := m.goneVoters(ev.Nodes); {
	case err != nil:
		return err
	case ev.AcceptsDataLoss && m.knowsMaster():
		return requestError(takingOver, ErrNotNeeded, advice.LockMasterFirst, m.masterID)
	case m.isMaster():
		return requestError(takingOver, ErrNotNeeded, "this node is the master")
	}

	return requestError(takingOver, ErrNotNeeded, "%s is the master", m.masterID)
}

// catchUp returns an error if a node that answers has a newer state, and begins to fetch it. On a one-way link that never succeeds.
func (m *Machine) catchUp(operation string, acceptsLoss bool) error {
	i := slices.IndexFunc(m.config.Nodes, func(node Node) bool {
		p := m.peers[node.ID]
		isMember := p != nil && m.isPresent(node.ID) && p.cluster == 0

		return isMember && p.features >= featureResignation && m.knowsMore(node)
	})
	switch {
	case i < 0 || m.isMaster() || m.isDryRun:
		return nil
	case m.now >= m.catchUpUntil:
		m.catchUpUntil = m.now.Add(catchUpTimeout)
		m.probeAt = m.now
	case m.hasFetchFailed():
		ahead := m.config.Nodes[i].ID

		return requestError(operation, ErrPending, advice.StateUnfetched, ahead, advice.Failover(string(ahead), acceptsLoss))
	}

	return requestError(operation, ErrPending, "this node fetches the cluster state from the nodes that answer")
}

func (m *Machine) hasFetchFailed() bool { return m.now >= m.catchUpUntil.Add(-catchUpTimeout/2) }

// knowsMore reports whether another node has reported a newer record or register.
func (m *Machine) knowsMore(node Node) bool {
	p := m.peers[node.ID]

	return p != nil && (m.isAhead(node) || m.mayAdopt(p.stamp))
}

func (m *Machine) retireAll(gone []Identity) {
	m.endLettingGo()
	for _, voter := range gone {
		m.retire(voter, m.state.Record.Term, EvidenceOperator)
		if voter.Node == m.Twin() {
			m.peers[voter.Node].isOff = true
		}
	}
}

// retireAsMaster applies a statement that ends a wait of this master: for a suspect, its successor or its twin, or for a quorum in a pause.
// Any other statement takes the votes of the named nodes, so that the master survives the loss of a further voter.
func (m *Machine) retireAsMaster(gone []Identity) error {
	isAwaited := func(s Suspect) bool { return slices.ContainsFunc(gone, s.is) }
	switch {
	case m.isCaretaker:
		return requestError(takingOver, ErrPending, "this node is changing the cluster state")
	case m.IsPaused() && !m.IsAnswered():
		if err := m.requireNamed(takingOver, gone); err != nil {
			return err
		}
		if m.isUnsaved() || m.hasDraft() || !m.isRecordSaved() {
			return requestError(takingOver, ErrUnsaved, "on %s", m.config.Self)
		}
		m.note(TopicVoters, "this node becomes the only voter")
		m.write(draft{voters: []Voter{{ID: m.state.Voter, Node: m.config.Self, Votes: 1}}}) // the pause has kept the others from electing
	case m.mayHaveRight() && slices.ContainsFunc(gone, m.successor().is):
		m.peers[m.successor().Node].isOff = true
	case slices.Contains(gone, Identity{Node: m.Twin()}):
	case !slices.ContainsFunc(m.suspects, isAwaited):
		return m.takeVotes(gone)
	}
	m.retireAll(gone)

	return nil
}

// takeVotes makes the master remove the silent voters from the record until they answer again. That is an ordinary change, which a
// quorum must store, and it retires nobody. So it is safe even if the statement is wrong.
func (m *Machine) takeVotes(gone []Identity) error {
	if m.ceasing {
		return requestError(takingOver, ErrPending, "no majority answers this master; repeat the command when it has given up its role")
	}
	hasTaken := false
	for _, v := range m.state.Record.Voters {
		if p := m.peers[v.Node]; p != nil && slices.Contains(gone, Identity{Node: v.Node}) {
			p.isOff = true
			hasTaken = true
		}
	}
	if !hasTaken {
		return requestError(takingOver, ErrNotNeeded, "this node is the master, and has no vote to take from %s", joinVoters(gone, ", "))
	}

	return nil
}

// foundAnew founds the cluster again after an operator has confirmed that no other node is or becomes master. The term leaps above
// those that the silent nodes may have reached (record_founding.go).
func (m *Machine) foundAnew(operation string, gone []Identity, by leap) error {
	switch {
	case m.isMaster():
		return requestError(operation, ErrNotNeeded, "this node is the master")
	case m.knowsMaster():
		return requestError(operation, ErrNotNeeded, "%s is the master", m.masterID)
	case m.ownObstacle() != "" && m.isUnsaved() && m.Twin() == "":
		return requestError(operation, ErrNotNeeded, "this node cannot save its state; make /var/lib/cssc writable, "+
			"or if the disk cannot be repaired, %s", m.deadDiskText())
	case m.ownObstacle() == notQualified:
		return requestError(operation, ErrNotNeeded, advice.UnlockFirst, notQualified)
	case m.ownObstacle() != "":
		return requestError(operation, ErrNotNeeded, "this node cannot be the master: %s", m.ownObstacle())
	case m.stoppingNode() != "":
		return m.stoppingError(operation)
	}
	if err := m.requireListedMaster(operation); err != nil {
		return err
	}
	if err := m.requireNamed(operation, gone); err != nil {
		return err
	}
	if !m.mayFoundWithData() {
		return m.foundingLossError(operation, gone)
	}
	m.foundAlone(gone, by)

	return nil
}

func (m *Machine) stoppingError(operation string) error {
	return requestError(operation, ErrServing, "services of the last master %s have not stopped; stop them, or switch that node off",
		m.stoppingNode())
}

// foundAlone is foundAnew without its conditions.
func (m *Machine) foundAlone(gone []Identity, by leap) {
	if m.isDryRun {
		return
	}
	m.abandonBallot("an operator founds the cluster again")
	m.endPause("an operator founds the cluster again")
	m.becomeSoleVoter("an operator has confirmed that no other node is master; off: "+joinVoters(gone, ", "), m.leapTerm(by))
	m.retireAll(gone)
	m.masterChanges = nil
}

// deadDiskText says how the cluster gets a master without this node. Switching it off helps only another one that answers.
func (m *Machine) deadDiskText() string {
	if m.anyEligible(func(id NodeID) bool { return id != m.config.Self && m.isPresent(id) }) {
		return "switch this node off"
	}

	return "bring another node back"
}

func joinVoters(voters []Identity, separator string) string {
	names := make([]NodeID, len(voters))
	for i, voter := range voters {
		names[i] = voter.Node
	}

	return joinNodes(names, separator)
}
