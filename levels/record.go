package levels

import (
	"maps"
	"slices"
	"strings"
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
			replaces := !known || participant.Ended > before.Ended || !participant.Outcome.Succeeded()
			if participant.Kind == KindMember && participant.Stop && replaces {
				newest[participant.Name] = participant
			}
		}
	}
	maps.DeleteFunc(newest, func(_ string, participant Participant) bool { return participant.Outcome.Succeeded() })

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
