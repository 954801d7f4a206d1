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
	// CanPowerOff reports that the node of Stored has a fence device, which may be used now.
	CanPowerOff bool
	// PoweredOff is the node whose confirmed power-off has made this node master, or empty.
	PoweredOff    election.NodeID
	Lease         time.Duration
	DriftPermille int
}

// Plan is what the owner must do until the next step. The zero value means nothing, and a closed gate.
type Plan struct {
	// MayStart reports that the role may begin.
	MayStart bool
	// Waits are the machines for which a proof is missing. The owner keeps asking each of them, see NoteAnswer.
	Waits []Wait
	// Proven are those whose proof has arrived in this step.
	Proven []Proven
	// MustArm asks for the watchdog. The owner answers with NoteArmed.
	MustArm bool
	// PowerOff is the node that an attempt must power off, see NotePowerOff. When it is empty, the owner cancels the attempt.
	PowerOff election.NodeID
	// MustWrite reports that Next must replace Situation.Stored.
	MustWrite bool
	Next      Entry
	// Wake is the time of the next step, or 0.
	Wake election.Instant
}

// Wait is a machine on which the role may still run.
type Wait struct {
	Node election.NodeID
	// Term is that of its entry, or 0 if it has none.
	Term election.Term
	// StillRuns reports that its last answer was no proof, IsReplaced that another machine has its name.
	StillRuns, IsReplaced bool
	// Until is the end of the wait for its watchdog, or Forever.
	Until election.Instant
}

// Proven is a machine that has stopped.
type Proven struct {
	Node  election.NodeID
	Proof Proof
}

// Machine is the state of one node. Create it with New. It is not safe for concurrent use.
type Machine struct {
	evidence
	mastership
}

// mastership is what ends with a term.
type mastership struct {
	term election.Term
	// since is the first step of this process in the term, which is not before the election.
	since   election.Instant
	answers map[election.NodeID]Answer
	proven  map[election.NodeID]bool
	// powerOffAt is the time of the next attempt. poweredOff is the node that one has confirmed as off.
	powerOffAt election.Instant
	poweredOff election.NodeID
	// armAt is the time of the next MustArm, or 0 before the first answer. isArming reports that the answer to the last one is outstanding.
	armAt    election.Instant
	isArming bool
	watchdog time.Duration
}

// New returns a machine that knows of no proof.
func New() *Machine { return &Machine{evidence: newEvidence()} }

// Step returns the plan for the situation.
func (m *Machine) Step(now election.Instant, s *Situation) Plan {
	if s.Self.Term != m.term {
		m.mastership = mastership{
			term: s.Self.Term, since: now, powerOffAt: now.Add(s.Lease),
			answers: map[election.NodeID]Answer{}, proven: map[election.NodeID]bool{},
		}
	}
	var plan Plan
	if m.term == 0 {
		return plan
	}
	isHolder := s.Stored.Term == m.term && s.Stored.Is(s.Self.Identity)
	if isHolder { // also after a restart of the agent
		m.watchdog = max(m.watchdog, s.Stored.Watchdog)
	} else if !s.IsServing {
		m.collectProofs(now, s, &plan)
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

// collectProofs adds to the plan what is proven and what is missing.
func (m *Machine) collectProofs(now election.Instant, s *Situation, plan *Plan) {
	wake := election.Forever
	for _, suspect := range m.suspects(s) {
		if m.proven[suspect.Node] {
			continue
		}
		if proof := m.proofFor(now, s, suspect); proof != ProofNone {
			m.proven[suspect.Node], plan.Proven = true, append(plan.Proven, Proven{suspect.Node, proof})

			continue
		}
		_, hasAnswered := m.answers[suspect.Node]
		wait := Wait{Node: suspect.Node, IsReplaced: m.isReplaced(s, suspect), Until: m.watchdogEnd(s, suspect)}
		wait.StillRuns, wake = hasAnswered && !wait.IsReplaced, min(wake, wait.Until)
		if suspect == s.Stored {
			wait.Term = suspect.Term
		}
		switch mayPowerOff := suspect == s.Stored && s.CanPowerOff && !wait.IsReplaced; {
		case mayPowerOff && now >= m.powerOffAt:
			plan.PowerOff = suspect.Node
		case mayPowerOff:
			wake = min(wake, m.powerOffAt)
		}
		plan.Waits = append(plan.Waits, wait)
	}
	if wake != election.Forever {
		plan.Wake = wake
	}
}

// armRetryDelay is the time after which a watchdog that has failed is tried again.
const armRetryDelay = 10 * time.Second

// arm asks for the watchdog until it runs. A timeout that is recorded stays for the term, unless the watchdog fails.
// A restarted agent asks once more, because an earlier release may have recorded too short a time.
func (m *Machine) arm(now election.Instant, s *Situation, plan *Plan) {
	switch {
	case !s.IsRequired || !s.HasWatchdog || m.isArming || m.watchdog != 0 && m.armAt != 0:
	case now >= m.armAt:
		m.isArming, plan.MustArm = true, true
	case plan.Wake == 0 || m.armAt < plan.Wake:
		plan.Wake = m.armAt
	}
}

// NoteArmed records the timeout with which the watchdog runs for the term. It is 0 after a failure.
func (m *Machine) NoteArmed(now election.Instant, term election.Term, timeout time.Duration) {
	if term == m.term && m.isArming {
		m.watchdog, m.isArming, m.armAt = timeout, false, now.Add(armRetryDelay)
	}
}

// NotePowerOff records the end of an attempt that began in the term. After a failure, the next one begins at retryAt.
func (m *Machine) NotePowerOff(term election.Term, node election.NodeID, isConfirmed bool, retryAt election.Instant) {
	switch {
	case term != m.term:
	case isConfirmed:
		m.poweredOff = node
	default:
		m.powerOffAt = retryAt
	}
}
