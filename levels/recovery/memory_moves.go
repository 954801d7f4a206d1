package recovery

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// The node remembers the changes of its role, so that a failover is not repeated in vain.

// moveAnswerTimeout bounds the wait for the switchover or its refusal.
const moveAnswerTimeout = 5 * time.Second

// NoteGivingUp remembers the faults with which this node gives up the role. The faults of the master's services vanish when those stop.
// Without this record, the node would look healthy at once and get the role back.
func (m *Memory) NoteGivingUp(s *Supervision, facts *Facts) {
	for _, fault := range facts.faults {
		f := *fault
		if f.isUnconfirmable() || facts.settingFor(&f) == FailureReport { // it is no reason to avoid this node
			continue
		}
		entry := m.remember(&s.Node, gaveUpWith, f.Fault)
		entry.Unit = f.Unit
		entry.Term = s.Term
		entry.Lacked = 0
		if f.isRequested { // it is no failure, so only this node heeds it, if the role comes back
			entry.Count = 0

			continue
		}
		if !f.IsOfMaster() || f.Kind == levels.FaultMissing { // a standby goes on showing it
			continue
		}
		s.noteLasted(&f, facts)
		f.course = s.of(f.Unit).course
		if f.isSilent() && f.check.SinceStart && f.runsHereAlone { // it has never answered, which is as good as a failed start
			s.MarkFailedStart(f.Target, f.Unit)
		}
		entry.RecentUntil = s.Now.Add(gaveUpTime)
		if u := s.of(f.Unit); facts.needsMove(&f) || u.hasFailedStart || u.isInLoop {
			entry.Lacked = f.handicap
		}
	}
}

// NoteElected begins a mastership, in which the node can show that it has been repaired. faults are those that it has now.
func (m *Memory) NoteElected(n *Node, faults []levels.Fault) {
	m.ElectedAt = n.Now
	m.MasterSince = n.Now
	for _, c := range n.Checks.all {
		if c.IsNotServing { // a fault only beside a standby that serves, which the last master is not yet
			faults = append(faults, levels.Fault{Kind: levels.FaultCheck, Name: c.Name})
		}
	}
	isPresent := lists.Set(faults, keyOf)
	m.forget(func(f *Failure) bool {
		mayHavePassed := f.Lacked == 0 && !isPresent[keyOf(f.Fault)] // nothing has shown that it lasts

		return f.Kind == gaveUpWith && f.Count > 0 && mayHavePassed
	})
	for _, f := range m.failures {
		if f.Kind == gaveUpWith {
			f.Count = 0
			f.RecentUntil = 0
			f.Lacked = 0
		}
	}
}

// NoteMasterReady records that the services of this master have started.
func (m *Memory) NoteMasterReady(now levels.Instant) {
	m.MasterSince = now
	m.Yielded = false
}

// ForgetGivingUp drops the faults with which this node has given up the role.
func (m *Memory) ForgetGivingUp() {
	m.forget(func(f *Failure) bool { return f.Kind == gaveUpWith })
}

// GaveUp returns the first fault for which this node has just given up the master role, or nil.
func (m *Memory) GaveUp(n *Node) *Failure {
	return m.find(func(f *Failure) bool { return f.Kind == gaveUpWith && f.RecentUntil != 0 && !n.IsMaster })
}

// NoteLettingGo records that the master steps down for a node that it cannot ask.
func (m *Memory) NoteLettingGo(n *Node, cause levels.Fault) {
	m.remember(n, letGoFor, cause).Term = n.Term
}

// LettingGo returns the fault for which this node lets go now, or nil.
func (m *Memory) LettingGo(n *Node) *Failure {
	return m.find(func(f *Failure) bool { return f.Kind == letGoFor && f.Term == n.Term && n.MustReleaseRole })
}

// NoteRequest records that the master has asked for a move to a node.
func (m *Memory) NoteRequest(n *Node, move *Move) {
	request := m.remember(n, askedInVain, levels.Fault{Name: string(move.To)})
	request.At = n.Now.Add(moveAnswerTimeout)
	request.Step = levels.Fault{}
	if f := move.Cause; f != nil && !f.isRequested {
		request.Step = f.origin()
	}
}

// openRequest returns the request for a move that has no answer yet, or nil.
func (m *Memory) openRequest(now levels.Instant) *Failure {
	return m.find(func(f *Failure) bool { return f.Kind == askedInVain && f.At > now })
}

// NoteAnswer begins the delay of the next request to that node. Meanwhile other nodes are asked, or units are restarted.
func (m *Memory) NoteAnswer(now levels.Instant) {
	if request := m.openRequest(now); request != nil {
		request.At = now
		request.Until = now.Add(steadyTime)
	}
}

// IsOwnRequest reports whether the requester of an operation is the recovery.
func IsOwnRequest(by string) bool { return by == levels.ByFailedMember || by == levels.ByFailback }

// NoteSwitchover records a switchover that begins.
func (m *Memory) NoteSwitchover(n *Node, by string) {
	if request := m.openRequest(n.Now); request != nil && request.Step.Name != "" && by == levels.ByFailedMember {
		m.add(Failure{Kind: movedForFault, Fault: request.Step, At: n.Now, Until: n.Now.Add(n.MoveWindow)})
	}
	m.NoteAnswer(n.Now)
	m.Yielded = !IsOwnRequest(by) && by != levels.ByAgentStop
}

// NoteOperationEnd ends the delays after a switchover that has succeeded, and begins one after a move that has not.
func (m *Memory) NoteOperationEnd(n *Node, kind levels.OperationKind, by string, result levels.OperationResult) {
	if kind == levels.OperationSwitchover && result == levels.ResultDone {
		m.forget(func(f *Failure) bool { return f.Kind == askedInVain })
	} else if IsOwnRequest(by) {
		m.remember(n, askedInVain, levels.Fault{})
	}
}

// retryTime returns when the node may be asked again to take over. A refusal delays only the requests to that node. A failed move delays
// the requests to all nodes, because each such move interrupts the services.
func (m *Memory) retryTime(now levels.Instant, node levels.NodeID) (at levels.Instant) {
	if open := m.openRequest(now); open != nil && open.Fault.Name == string(node) { // that request must not look obsolete
		return 0
	}
	if failed := m.recall(askedInVain, levels.Fault{}); failed != nil {
		at = failed.At.Add(Doubling(failed.Count, time.Second, time.Minute))
	}
	if asked := m.recall(askedInVain, levels.Fault{Name: string(node)}); asked != nil {
		at = max(at, asked.At).Add(retryDelay(asked.Count))
	}

	return at
}

// dampedUntil has an entry for each fault for which this node has reached its limit of moves. Those for other faults may have helped.
func (m *Memory) dampedUntil(n *Node) map[faultKey]levels.Instant {
	until := map[faultKey]levels.Instant{}
	moves := map[faultKey]int{}
	for _, f := range slices.Backward(m.failures) {
		if f.Kind != movedForFault {
			continue
		}
		key := keyOf(f.Fault)
		moves[key]++
		if moves[key] == n.MoveLimit {
			until[key] = f.At.Add(n.MoveWindow)
		}
	}

	return until
}
