package levels

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// Versions up to 0.4 store each kind of failure in a field of its own, and ignore Snapshot.Failures.

// exportFailures fills those fields, so that a downgrade loses no delay.
func (m *Machine) exportFailures(snapshot *Snapshot) {
	snapshot.Backoff, snapshot.MemberFailure = m.backoff(), m.gaveUp()
	recovery := snapshot.Recovery
	if recovery == nil {
		return
	}
	for _, f := range m.state.Failures {
		if f.Kind == movedForFault {
			recovery.Moves = append(recovery.Moves, f.At)
		}
		if f.Lacked != 0 {
			recovery.Lacked, recovery.LackedUntil = recovery.Lacked.plus(f.Lacked), f.Until
		}
		if f.Kind == failedPromote && f.Role == RoleMaster {
			recovery.UnsteadyUntil = f.Until
		}
	}
}

// importFailures reads those fields, unless the snapshot is one of this version, and clears them.
func (m *Machine) importFailures(snapshot *Snapshot) {
	m.state.Backoff, m.state.MemberFailure = nil, nil
	if r := m.state.Recovery; r != nil {
		r.FaultSince, r.Moves, r.UnsteadyUntil, r.Lacked, r.LackedUntil = nil, nil, 0, 0, 0
		r.Request, r.HungUnits, r.IsUrgent, r.WorksSince, r.HasWorked = MoveRequest{}, nil, false, 0, false
	}
	if snapshot.Failures != nil {
		return
	}
	add := func(f failure) { m.state.Failures = append(m.state.Failures, f) }
	old := cmp.Or(snapshot.Recovery, &RecoveryState{})
	if b := snapshot.Backoff; b != nil {
		add(m.importBackoff(b, old.UnsteadyUntil))
	} else if old.UnsteadyUntil != 0 {
		add(failure{Kind: failedPromote, Role: RoleMaster, Until: old.UnsteadyUntil})
	}
	if gaveUp := cmp.Or(snapshot.MemberFailure, &MemberFailure{}); gaveUp.Requested || old.Lacked != 0 {
		add(failure{
			Kind: gaveUpWith, Fault: Fault{Text: gaveUp.Reason}, Unit: gaveUp.Unit, Term: gaveUp.Term, Count: 1, Lacked: old.Lacked,
			RecentUntil: gaveUp.Next, Until: max(gaveUp.Next, old.LackedUntil),
		})
	}
	for _, at := range old.Moves {
		add(failure{Kind: movedForFault, At: at, Until: at.Add(m.state.Config.Recovery.MoveWindow)})
	}
	for _, key := range slices.Sorted(maps.Keys(old.FaultSince)) {
		kind, name, _ := strings.Cut(key, " ")
		add(failure{Kind: hasFault, Fault: Fault{Kind: FaultKind(kind), Name: name}, Count: 1, At: old.FaultSince[key]})
	}
}

// importBackoff also reads that of version 0.2, which has only its end.
func (m *Machine) importBackoff(b *PromoteBackoff, unsteadyUntil Instant) failure {
	delay := doubling(b.Failures, 10*time.Second, time.Minute)
	f := failure{
		Kind: failedPromote, Fault: Fault{Text: b.Reason}, Role: b.Role, Count: b.Failures, At: cmp.Or(b.Since, b.Until.Add(-delay)),
		IsBarring: b.Active && b.LastUntil == 0,
	}
	if f.Until = cmp.Or(b.LastUntil, max(unsteadyUntil, f.At.Add(m.memory()))); b.IsRecent || b.Active {
		f.RecentUntil = cmp.Or(b.LastUntil, f.At.Add(delay), 1)
	}

	return f
}

// MemberFailure describes the failed service for which this node has given up the master role.
type MemberFailure struct {
	// Attempts is 1, and Requested is set. Next is when the failure is no longer recent.
	Attempts  int     `json:"attempts"`
	Next      Instant `json:"next"`
	Requested bool    `json:"requested,omitempty"`
	// Term is that of the mastership.
	Term Term `json:"term"`
	// Unit is the member that failed, for Reason.
	Unit   string `json:"unit"`
	Reason string `json:"reason"`
	// Component is set if the member is a component that reported a failure.
	Component string `json:"component,omitempty"`
}

// Member returns the member that failed.
func (f *MemberFailure) Member() *MemberView {
	return &MemberView{Unit: f.Unit, Component: f.Component, Reason: f.Reason}
}

// gaveUp returns the first service for which this node has just given up the master role, or nil.
func (m *Machine) gaveUp() *MemberFailure {
	for _, f := range m.state.Failures {
		if f.Kind == gaveUpWith && f.RecentUntil != 0 && !m.isMaster() {
			member := &MemberFailure{Attempts: 1, Next: f.RecentUntil, Requested: true, Term: f.Term, Unit: f.Unit, Reason: f.Fault.Text}
			if f.Fault.Kind == FaultComponent {
				member.Component = f.Fault.Name
			}

			return member
		}
	}

	return nil
}

// MoveRequest counts the requests for a switchover in a row. Only version 0.4 and earlier use it.
type MoveRequest struct {
	Attempts int `json:"attempts,omitempty"`
	// To is the target of the last one.
	To NodeID `json:"to,omitempty"`
	// AnswerBy is set while the last request has no answer. The next one waits until Next.
	AnswerBy Instant `json:"answer_by,omitempty"`
	Next     Instant `json:"next,omitempty"`
}

// skipLegacyTask keeps the numbers of the tasks in step during the replay of an earlier release, whose restarts are not all repeated.
func (m *Machine) skipLegacyTask(id TaskID) {
	if id == m.state.NextTask {
		m.nextTask()
	}
}
