package election

// A node that cannot save its vote, or cannot stop its services, blocks every election that needs it. It still answers, so no rule for a
// lost node applies. Therefore it asks to be retired, in its answers to probes. An answer counts only for a probe that the receiver has
// sent since its own last promise, mastership and resignation. Otherwise the sender could have been elected since, or each of two nodes
// could retire the other.

// Resignation is a node's request to be retired.
type Resignation uint8

// The requests.
const (
	ResignsNot     Resignation = iota
	ResignsUnsaved             // it cannot save its state, and nothing of the role runs
	ResignsStuck               // it cannot stop its services, so it must be powered off
)

// resigning is the state of a node that resigns, or hears others resign.
type resigning struct {
	// cannotSave and cannotStop are those of the last ReadinessChanged.
	cannotSave, cannotStop bool
	// isRecordInDoubt reports that a failed save may have left other voters on the disk than this node has announced.
	isRecordInDoubt bool
	// askedAfter is the last round whose answer counts as no resignation.
	askedAfter Round
}

// isUnsaved reports whether a save has failed, or would.
func (m *Machine) isUnsaved() bool { return m.isFailing || m.cannotSave }

// mayHaveSavedOtherVoters reports whether this node could find a record after a boot that no other node knows. Rule 19.
func (m *Machine) mayHaveSavedOtherVoters() bool {
	return m.isRecordInDoubt || m.writing != nil && len(m.writing.Record.Voters) != len(m.state.Record.Voters)
}

// resign completes the answer to a probe. Rule 19.
func (m *Machine) resign(report *Message) {
	switch {
	case m.mayTakeRole() || !m.hasRecord() || m.mayHaveSavedOtherVoters():
		return
	case m.hasOwnPause():
		return
	case m.serving && m.cannotStop:
		report.Resignation = ResignsStuck
	case !m.serving && m.isUnsaved():
		report.Resignation = ResignsUnsaved
	default:
		return
	}
	m.askedAfter = m.round
	m.endRight("this node has resigned")
	m.endFallback()
}

// mayTakeRole reports whether this node is master or about to be. An heir would then serve beside it (rule 19).
func (m *Machine) mayTakeRole() bool {
	return m.isMaster() || m.ballot != nil || m.isAttempting()
}

// noteResignation applies the newest message of a node.
func (m *Machine) noteResignation(message Message, sender *peer) {
	if message.Serial != sender.serial || !message.tellsOfResignation() {
		return
	}
	sender.resignation = message.Resignation
	sender.resignedIn = message.Round
	switch resignation := m.resignationOf(message.From); {
	case m.knowsMaster():
	case resignation == ResignsUnsaved:
		m.retire(message.sender(), m.state.Record.Term, EvidenceResignation)
	case resignation == ResignsStuck && m.clauses().Pause.Master.is(message.sender()): // no node is powered off in a pause
		m.endPause(string(message.From) + " has given it up, and cannot stop its services")
	}
}

// tellsOfResignation reports whether the message states a resignation or refutes one. A node that has resigned still sends the others.
func (m Message) tellsOfResignation() bool {
	if m.Kind == KindProbe || m.Kind == KindRelease {
		return false
	}

	return m.Kind == KindReport || m.Refusal == RefusalNone
}

// resignationOf returns the resignation of a node, if it counts.
func (m *Machine) resignationOf(id NodeID) Resignation {
	p := m.peers[id]
	isFresh := p != nil && p.resignedIn > m.askedAfter && p.resignedIn <= m.round // rule 20: else it may have been elected since
	if !isFresh || p.record != m.state.Record.RecordNumber {
		return ResignsNot
	}

	return p.resignation
}

// yieldIfStuck gives up the lease of a master whose stop has failed, if another node can power it off and serve better.
func (m *Machine) yieldIfStuck() {
	isStuck := m.cannotStop && !m.isCaretaker
	if !isStuck || m.IsPaused() || !m.config.isFenceable(m.config.Self) {
		return
	}
	servesBetter := func(id NodeID) bool {
		if !m.isAnswering(id) || !m.mayPromote(id) {
			return false
		}
		other := m.peers[id].readiness

		wouldPowerOff := m.peers[id].features >= featureResignation && other.Qualified && other.mayReplace(m.readiness)

		return wouldPowerOff && (!m.progress.Ready || m.readiness.servesWorseThan(other))
	}
	if m.anyEligible(servesBetter) {
		m.loseMastership("its services do not stop, so it asks to be powered off")
	}
}

// HasHeir reports whether this is one of two voters, and the other one would go on alone if this one resigned.
func (m *Machine) HasHeir() bool {
	if m.trustsProbe() && m.alive(m.Twin(), m.config.Lease) {
		return true
	}
	other := m.otherVoter().Node
	wouldListen := other != "" && m.isAnswering(other) && m.peers[other].features >= featureResignation
	if !wouldListen || m.mayHaveSavedOtherVoters() {
		return false
	}

	return m.reportedRight() != RightNone || m.isPairWith(other) // rule 21
}
