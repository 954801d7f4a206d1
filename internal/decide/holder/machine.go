package holder

import (
	"time"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Situation is what the owner knows at a step.
type Situation struct {
	// Self is this machine. Its Term is that of its lease, or 0 if it is not master. Its Watchdog is not used.
	Self Entry
	// IsRequired is require_stopped. HasWatchdog reports that a watchdog is configured.
	IsRequired, HasWatchdog bool
	// TrustsMissingEntry reports that only a running master can tell whether its work needs a proof. No entry then means that it does not.
	TrustsMissingEntry bool
	// HasWatchdogFailed reports that its last check has found a fault. It then proves nothing, even if it was armed.
	HasWatchdogFailed bool
	// IsServing reports that the role has begun in this term.
	IsServing bool
	// Stored is the entry in this node's copy of the cluster state. IsCommitted reports that a quorum has saved that copy
	// in this term.
	Stored      Entry
	IsCommitted bool
	// Eligible are the nodes that may hold the role, Voters those of the record.
	Eligible []election.NodeID
	Voters   []election.Voter
	// Retirement is that method of the election.
	Retirement    func(election.Identity, election.Term) election.Evidence
	DriftPermille int
}

// Plan is what the owner must do until the next step. The zero value means nothing, and a closed gate.
type Plan struct {
	// MayStart reports that the role may begin.
	MayStart bool
	// Waits are the machines that are not retired. The owner passes them to the election, and keeps asking each of them, see NoteAnswer.
	Waits []Wait
	// Proven are those whose proof has arrived in this step.
	Proven []Proven
	// MustArm asks for the watchdog. The owner answers with NoteArmed.
	MustArm bool
	// MustWrite reports that Next must replace Situation.Stored.
	MustWrite bool
	Next      Entry
	// Wake is the time of the next step, or 0.
	Wake election.Instant
}

// Wait is a machine on which the role may still run.
type Wait struct {
	election.Suspect

	// StillRuns reports that its last answer was no proof.
	StillRuns bool
	machine   Identity
}

// HasEntry reports whether the machine is the recorded holder.
func (w Wait) HasEntry() bool { return w.machine != Identity{} }

// Proven is a machine that has stopped.
type Proven struct {
	Node  election.NodeID
	Proof election.Evidence
}

// Machine is the state of one node. Create it with New. It is not safe for concurrent use.
type Machine struct {
	mastership

	// foundedIn is the term in which an operator has founded the cluster again on this node. An entry that is not newer may
	// have been replaced by nodes that are off.
	foundedIn election.Term
}

// mastership is what ends with a term.
type mastership struct {
	term    election.Term
	answers map[election.NodeID]Answer
	proven  map[election.NodeID]bool
	// armAt is the time of the next MustArm, or 0 before the first answer. isArming reports that the answer to the last one is outstanding.
	armAt    election.Instant
	isArming bool
	watchdog time.Duration
}

// New returns a machine that knows no term.
func New() *Machine { return &Machine{} }

// Step returns the plan for the situation.
func (m *Machine) Step(now election.Instant, s *Situation) Plan {
	if s.Self.Term != m.term {
		m.mastership = mastership{term: s.Self.Term, answers: map[election.NodeID]Answer{}, proven: map[election.NodeID]bool{}}
	}
	var plan Plan
	if m.term == 0 {
		return plan
	}
	isHolder := s.Stored.Term == m.term && s.Stored.Is(s.Self.Identity)
	if isHolder { // also after a restart of the agent
		m.watchdog = max(m.watchdog, s.Stored.Watchdog)
	} else if !s.IsServing {
		m.collectWaits(s, &plan)
	}
	if s.HasWatchdogFailed {
		m.watchdog = 0
	}
	m.arm(now, s, &plan)
	if len(plan.Waits) > 0 {
		return plan
	}
	if s.IsRequired {
		plan.Next = s.Self
		plan.Next.Watchdog = m.watchdog
	}
	plan.MustWrite = plan.Next != s.Stored && !m.isArming
	plan.MayStart = !s.IsRequired || isHolder && s.IsCommitted

	return plan
}

// armRetryDelay is the time after which a watchdog that has failed is tried again.
const armRetryDelay = 10 * time.Second

// arm asks for the watchdog until it runs. A timeout that is recorded stays for the term, unless the watchdog fails.
// A restarted agent asks once more, so that a recorded time that is too short is corrected.
func (m *Machine) arm(now election.Instant, s *Situation, plan *Plan) {
	switch {
	case !s.IsRequired || !s.HasWatchdog || m.isArming || m.watchdog != 0 && m.armAt != 0:
	case now >= m.armAt:
		m.isArming = true
		plan.MustArm = true
	default:
		plan.Wake = m.armAt
	}
}

// NoteArmed records the timeout with which the watchdog runs for the term. It is 0 after a failure.
func (m *Machine) NoteArmed(now election.Instant, term election.Term, timeout time.Duration) {
	if term == m.term && m.isArming {
		m.watchdog = timeout
		m.isArming = false
		m.armAt = now.Add(armRetryDelay)
	}
}
