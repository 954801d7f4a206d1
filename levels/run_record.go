package levels

import (
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// ClusterReason returns the reason with which a cluster-wide operation requests an operation of one node. Its first word is
// part of the protocol: the name of the kind.
func ClusterReason(kind OperationKind, reason string) string {
	return strings.TrimSpace(kind.String() + " " + reason)
}

// ClusterOperation returns the cluster-wide operation that has caused the run, or OperationUnknown. It inverts ClusterReason.
func (r *RunRecord) ClusterOperation() OperationKind {
	name, _, _ := strings.Cut(r.OperationReason, " ")
	if kind, _ := ParseOperationKind(name); kind.OfCluster() {
		return kind
	}

	return OperationUnknown
}

// RunRecord is the history of one run. A stored record may lack the fields with omitempty.
type RunRecord struct {
	Run RunNumber `json:"run"`
	// Node is where the run took place.
	Node     NodeID   `json:"node,omitempty"`
	Sequence Sequence `json:"sequence"`
	// Role and Term are those of the node at the start of the run, for init and promote already the
	// new ones. From is the role before the run, To the role after a completed one.
	Role  Role   `json:"role"`
	From  Role   `json:"from,omitempty"`
	To    Role   `json:"to,omitempty"`
	Term  Term   `json:"term"`
	Cause string `json:"cause"`
	// Operation is the operation that caused the run, with its kind and the reason that the
	// operator gave; 0 = none.
	Operation       OperationID   `json:"operation,omitempty"`
	OperationKind   OperationKind `json:"operation_kind,omitempty"`
	OperationReason string        `json:"operation_reason,omitempty"`
	// LostLease marks a demote after a lost lease.
	LostLease bool `json:"lost_lease,omitempty"`
	// Outcome is "completed", "failed" or "canceled".
	Outcome string  `json:"outcome"`
	Reason  string  `json:"reason,omitempty"`
	Started Instant `json:"started"`
	Ended   Instant `json:"ended"`
	// Levels omits those without participants and waits.
	Levels []LevelRecord `json:"levels"`
}

// Unstopped returns the members that the run could not stop, sorted. The newest attempt on a unit counts.
func (r *RunRecord) Unstopped() []string {
	newest := map[string]Participant{}
	for _, level := range r.Levels {
		for _, participant := range level.Participants {
			before, known := newest[participant.Name]
			replaces := !known || participant.Ended > before.Ended || !succeeded(participant.Outcome)
			if participant.Kind == KindMember && participant.Stop && replaces {
				newest[participant.Name] = participant
			}
		}
	}
	maps.DeleteFunc(newest, func(_ string, participant Participant) bool { return succeeded(participant.Outcome) })

	return slices.Sorted(maps.Keys(newest))
}

// LevelRecord is the history of one level of a run.
type LevelRecord struct {
	Level   Level   `json:"level"`
	Entered Instant `json:"entered"`
	// Reached is zero if the run ended at this level without completing it.
	Reached Instant `json:"reached,omitempty"`
	// Waits are the periods in which the level waited, in ascending order.
	Waits        []Wait        `json:"waits,omitempty"`
	Participants []Participant `json:"participants"`
}

// Wait is a period in which a level had one of the phases waiting, held and cancelling, for one
// reason.
type Wait struct {
	Phase  Phase   `json:"phase"`
	Reason string  `json:"reason,omitempty"`
	Since  Instant `json:"since"`
	// Until is zero only while the wait lasts.
	Until Instant `json:"until,omitempty"`
}

// maxWaits bounds the waits of one level, in case a client retries forever. The last entry then
// covers all further waits.
const maxWaits = 64

// enterPhase changes the phase of the run and records its waits. No other code may set the phase
// within a level.
func (m *Machine) enterPhase(phase Phase, reason string) {
	run := m.state.Run
	if run.Phase == phase && run.Reason == reason {
		return
	}
	m.endWait()
	run.Phase, run.Reason = phase, reason
	switch {
	case !phase.isWaiting():
	case len(run.Waits) == maxWaits:
		last := &run.Waits[maxWaits-1]
		last.Phase, last.Reason, last.Until = phase, reason, 0
	default:
		run.Waits = append(run.Waits, Wait{Phase: phase, Reason: reason, Since: m.now})
	}
}

// isWaiting reports whether a level in this phase waits.
func (p Phase) isWaiting() bool {
	return p == PhaseWaiting || p == PhaseHeld || p == PhaseCancelling
}

// waitsInOrder checks an invariant of the run's waits.
func waitsInOrder(run *RunState) bool {
	for i, wait := range run.Waits {
		last := i == len(run.Waits)-1
		switch {
		case !wait.Phase.isWaiting() || i > 0 && wait.Since < run.Waits[i-1].Until:
			return false
		case wait.Until == 0 && (!last || run.Phase != wait.Phase):
			return false
		case wait.Until != 0 && wait.Until <= wait.Since:
			return false
		}
	}

	return true
}

// endWait closes the open wait, and removes it if it took no time.
func (m *Machine) endWait() {
	waits := m.state.Run.Waits
	if len(waits) == 0 || waits[len(waits)-1].Until != 0 {
		return
	}
	last := &waits[len(waits)-1]
	last.Until = m.now
	if last.Until <= last.Since {
		m.state.Run.Waits = waits[:len(waits)-1]
	}
}

// recordLevel adds the current level to the record of the run. The time reached is zero if the run
// ends here.
func (m *Machine) recordLevel(reached Instant) {
	run := m.state.Run
	m.endWait()
	if len(run.Participants) == 0 && len(run.Waits) == 0 {
		return
	}
	run.Levels = append(run.Levels, LevelRecord{
		Level: run.level(), Entered: run.Entered, Reached: reached, Waits: run.Waits, Participants: run.visibleParticipants(),
	})
}

// visibleParticipants returns the participants of the current level without their internal state.
func (r *RunState) visibleParticipants() []Participant {
	return lists.Map(r.Participants, func(p ParticipantState) Participant { return p.Participant })
}

// runRecord returns the record of a run that ends now.
func (m *Machine) runRecord(run *RunState, outcome, reason string) RunRecord {
	operation := m.operationByID(run.OperationID)

	return RunRecord{
		Run: run.Number, Node: run.Info.Node, Sequence: run.Sequence, Role: run.Info.Role,
		From: run.From, To: run.To, Term: run.Info.Term,
		Cause: run.Cause, Operation: run.OperationID, OperationKind: operation.Kind, OperationReason: operation.Reason, LostLease: run.LostLease,
		Outcome: outcome, Reason: reason, Started: run.Started, Ended: m.now, Levels: run.Levels,
	}
}

// operationByID returns the operation in progress or a finished one, or else the zero value.
func (m *Machine) operationByID(id OperationID) OperationView {
	if op := m.state.Operation; op != nil && op.ID == id {
		return op.OperationView
	}
	ended, _ := lists.Find(m.state.Operations, func(o OperationView) bool { return o.ID == id })

	return ended
}
