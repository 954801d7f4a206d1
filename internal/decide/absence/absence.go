// Package absence answers one question: has the cluster gone on without this node?
//
// While a node was off, an operator may have retired it, together with enough others to elect a master. So a node that has known no
// master since its boot asks, and takes no role until it has the answers or the time is up. Three kinds of nodes can tell it:
//
//	listed nodes that admit it          by their reports in the election (this file)
//	listed nodes that do not            by their table or their keys (rejection.go)
//	nodes that its cluster has removed  which still list it, and may have taken over (removed.go)
//
// The election owns the Machine, and withholds its vote and its candidacy by it. All others read the Verdict. The machine is pure, and
// a copy of it is independent. docs/internals/voters.md has the rules, and model_test.go explores them.
package absence

import (
	"cmp"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

const (
	// BootTimeout bounds the wait of a sole voter after the start of the agent. A switch port with classic spanning tree takes 30 s to
	// forward. inquiryLeases, times the lease, bounds it on a node whose network is up already.
	BootTimeout   = 35 * time.Second
	inquiryLeases = 3
	// ContactTimeout is how long a silent node delays any other voter.
	ContactTimeout = 2 * time.Second
	// ClockEra is the lowest term that comes from the wall clock.
	ClockEra = 1 << 30
	// Forever is an instant that is never reached.
	Forever = Instant(1<<63 - 1)
)

// Instant is a time of the lease clock.
type Instant int64

// Record identifies a record of the voters.
type Record struct {
	Cluster, Term uint64
	Version       uint32
}

// Self is what the election knows of this node.
type Self struct {
	Now    Instant
	Lease  time.Duration
	Record Record
	// Twin is the other node of an available pair, or empty.
	Twin                      string
	HasRecord, HasOtherVoters bool
	IsMaster, HasOtherMaster  bool
}

func (s Self) after(timeout time.Duration) Instant {
	return s.Now + Instant(max(timeout, inquiryLeases*s.Lease))
}

// Marks name the nodes that have shown that the cluster has gone on. The owner saves them, since those nodes may be off at the next boot.
type Marks struct {
	// ReplacedBy is in a cluster that an operator has founded in place of this one, or is the twin that has removed this node.
	ReplacedBy string
	// OutdatedBy has other keys, and has stated a newer record.
	OutdatedBy string
	// TakenOverBy is a removed node that has continued the cluster in TakeoverTerm.
	TakenOverBy  string
	TakeoverTerm uint64
}

// Verdict is the answer. The zero value means that nothing suggests that the cluster has gone on.
type Verdict struct {
	// IsCertain reports that it has, IsLikely also that a listed node does not list this one.
	IsCertain, IsLikely bool
	// IsOpen reports that a removed node has taken over, or has yet to deny that.
	IsOpen bool
}

// Machine is the state of one node.
type Machine struct {
	marks Marks
	// listed are the other nodes of the election's table.
	listed []string
	// isInformed reports that the node has known a master. firstContact is the time of its first message from another node, or 0.
	isInformed   bool
	firstContact Instant
	// until ends the wait of a sole voter. confirmedBy have answered it without a newer record.
	until       Instant
	confirmedBy []string
	rejections  []rejection
	isUnlisted  bool
	removed     removedNodes
}

// New returns the machine of a process. knewMaster means that the last process of this boot had one.
func New(saved Marks, knewMaster bool) Machine { return Machine{marks: saved, isInformed: knewMaster} }

// Marks returns what must be saved.
func (m *Machine) Marks() Marks { return m.marks }

// Verdict returns the answer. hasLostVote means that the node has a record which lacks it.
func (m *Machine) Verdict(knowsMaster, hasLostVote bool) Verdict {
	isMarked := m.marks.ReplacedBy != "" || m.marks.OutdatedBy != ""
	isRetired := isMarked || m.isUnlisted && hasLostVote
	isCertain := m.marks.TakenOverBy != "" || isRetired && !knowsMaster

	return Verdict{IsCertain: isCertain, IsLikely: isCertain || m.isUnlisted && !knowsMaster, IsOpen: m.AwaitsRemoved()}
}

// List sets the other nodes of the table.
func (m *Machine) List(nodes []string) {
	m.listed = nodes
	// Copies of the machine may share its lists, so none is changed in place.
	m.confirmedBy = lists.Without(m.confirmedBy, func(node string) bool { return !slices.Contains(nodes, node) })
	m.rejections = lists.Without(m.rejections, func(r rejection) bool { return !slices.Contains(nodes, r.by) })
}

// Inquire makes a sole voter wait for new reports, for the timeout or inquiryLeases, whichever is longer. It is false on other nodes.
func (m *Machine) Inquire(self Self, timeout time.Duration) bool {
	if !self.HasRecord || self.HasOtherVoters || self.IsMaster {
		return false
	}
	m.until = max(m.until, self.after(timeout))
	m.confirmedBy = nil

	return true
}

// Hear notes a message of another node.
func (m *Machine) Hear(now Instant) { m.firstContact = cmp.Or(m.firstContact, now) }

// Prolong follows a report with a newer record that the node cannot take yet.
func (m *Machine) Prolong(now Instant) { m.firstContact = now }

// FirstContact returns the time from which the wait of a node with other voters counts, or 0.
func (m *Machine) FirstContact() Instant { return m.firstContact }

// Confirm follows an answer to this inquiry without a newer record. A twin gives one only if it lists this node again.
func (m *Machine) Confirm(self Self, by string, cluster uint64) {
	if self.Now < m.until && !m.HasConfirmed(by) {
		m.confirmedBy = append(slices.Clip(m.confirmedBy), by)
	}
	m.dropRejection(by)
	if by == m.marks.OutdatedBy {
		m.marks.OutdatedBy = ""
	}
	if by == self.Twin && by == m.marks.ReplacedBy && cluster == self.Record.Cluster {
		m.marks.ReplacedBy = ""
	}
}

// HasConfirmed reports whether the node has answered the inquiry of this sole voter.
func (m *Machine) HasConfirmed(node string) bool { return slices.Contains(m.confirmedBy, node) }

// SilenceEnd returns the time until which a listed node that has not answered keeps this one from an election, or 0.
func (m *Machine) SilenceEnd(self Self) Instant {
	end := m.until
	if self.HasOtherVoters {
		if m.isInformed || m.firstContact == 0 {
			return 0
		}
		end = m.firstContact + Instant(max(ContactTimeout, self.Lease))
	}
	if self.Now >= end {
		return 0
	}

	return end
}

// Follow notes a renewal of another master, which outweighs all that listed nodes have said.
func (m *Machine) Follow() {
	m.isInformed = true
	m.rejections = nil
	m.marks.ReplacedBy = ""
	m.marks.OutdatedBy = ""
}

// Lead notes that this node is master.
func (m *Machine) Lead() {
	m.isInformed = true
	m.marks.OutdatedBy = ""
}

// Found notes that this node has become the only voter, because no other listed node is or becomes master.
func (m *Machine) Found() {
	m.Follow()
	m.EndInquiry()
}

// EndInquiry ends the wait of a sole voter that is elected.
func (m *Machine) EndInquiry() {
	m.until = 0
	m.confirmedBy = nil
}

// Return notes that the node starts after it has left the cluster.
func (m *Machine) Return() {
	m.firstContact = 0
	m.isInformed = false
}

// Forget notes that the node no longer belongs to its cluster.
func (m *Machine) Forget() {
	m.marks = Marks{}
	m.removed = removedNodes{}
}
