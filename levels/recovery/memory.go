package recovery

import (
	"hash/fnv"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// steadyTime is how long something must work for its next failure to count as a new one.
	steadyTime = 30 * time.Second
	// gaveUpTime is how long a node says that it has just given up the master role.
	gaveUpTime = time.Minute
	// minMemory outlasts the longest back-off, whatever flap_window is.
	minMemory = 90 * time.Second
	// BlockedDelay gives a component the time to register, and a retry the time to succeed. Without it, a slow start would cause a failover.
	BlockedDelay = 5 * time.Second
)

// Memory is what the node remembers of its faults, its masterships and its peers. Create it with Restore.
type Memory struct {
	Mastership

	// failures is the record of what has failed lately, the oldest first. The back-off, the damping and the Standing follow from it.
	failures []*Failure
	// byKey finds one of them.
	byKey map[failureKey]*Failure
	// lastSteps are the decisions behind the last steps. They are only shown, so they are not saved.
	lastSteps []levels.Decision
}

// Mastership is what the node knows of its own masterships, and of the nodes that could follow it.
type Mastership struct {
	// Peers is the last observation, if HasPeers is set. A change replaces the slice.
	Peers []PeerState `json:"peers,omitempty"`
	// HasPeers is false until the first observation.
	HasPeers bool `json:"has_peers,omitempty"`
	// MasterSince is when this node became a ready master.
	MasterSince levels.Instant `json:"master_since,omitempty"`
	// ElectedAt is when its promote began.
	ElectedAt levels.Instant `json:"elected_at,omitempty"`
	// FormerMaster is the last master other than this node.
	FormerMaster levels.NodeID `json:"former_master,omitempty"`
	// Yielded means that an operator has moved the master role away from this node.
	Yielded bool `json:"yielded,omitempty"`
}

// failureKind says what a failure is about.
type failureKind string

const (
	hasFault       failureKind = "fault"   // the node has the fault, or had it less than steadyTime ago
	lacksComponent failureKind = "absent"  // a required component has not registered
	gaveUpWith     failureKind = "gave up" // the node had the fault when it gave up the master role
	cameWithRole   failureKind = "came"    // it had the fault soon after it became master, so that change of master did not help
	movedForFault  failureKind = "move"    // it has handed over for the fault
	letGoFor       failureKind = "let go"  // it has left the role to a node that it does not hear
	askedInVain    failureKind = "request" // a move was refused by the named node, or has failed; At is ahead while the answer is open
	failedPromote  failureKind = "promote" // promote has failed, or the watchdog has reset the node
)

// Failure is an entry in the record of what has failed lately.
type Failure struct {
	// Kind says what it is about.
	Kind failureKind `json:"kind"`
	// Fault tells it from the others of its kind.
	Fault levels.Fault `json:"fault,omitzero"`
	// Step is the first member or callback that has failed in a promote, or the cause of a request for a move.
	Step levels.Fault `json:"step,omitzero"`
	// Unit is that of the fault.
	Unit string `json:"unit,omitempty"`
	// Role is that of a promote.
	Role levels.Role `json:"role,omitempty"`
	// Term is that of the mastership which the node has given up.
	Term levels.Term `json:"term,omitempty"`
	// Count is how often it has happened. It is 0 once the node has had the role again.
	Count int `json:"count,omitempty"`
	// At is when it has happened last.
	At levels.Instant `json:"at,omitempty"`
	// RecentUntil is 0 once it has passed.
	RecentUntil levels.Instant `json:"recent_until,omitempty"`
	// Until is when the entry is forgotten. It is 0 while a fault lasts.
	Until levels.Instant `json:"until,omitempty"`
	// Lacked is its part of Standing.Lacked.
	Lacked levels.Handicap `json:"lacked,omitempty"`
	// IsBarring means that the node takes no role.
	IsBarring bool `json:"barring,omitempty"`
}

// faultKey identifies a fault, whatever its text is.
type faultKey struct {
	// kind is that of the fault.
	kind levels.FaultKind
	// name is that of what has failed.
	name string
}

func keyOf(f levels.Fault) faultKey { return faultKey{f.Kind, f.Name} }

// FaultBits returns the bits of a fault in Standing.Failed. All versions must agree on them.
func FaultBits(f levels.Fault) uint32 {
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(string(f.Kind) + " " + f.Name)) // it cannot fail
	sum := hash.Sum32()

	return 1<<(sum%32) | 1<<(sum>>8%32) | 1<<(sum>>16%32)
}

type failureKey struct {
	faultKey

	// about is the kind of the failure.
	about failureKind
}

func (m *Memory) recall(kind failureKind, fault levels.Fault) *Failure {
	return m.byKey[failureKey{keyOf(fault), kind}]
}

// find returns the oldest failure that satisfies the condition, or nil.
func (m *Memory) find(is func(*Failure) bool) *Failure {
	found, _ := lists.Find(m.failures, is)

	return found
}

func (m *Memory) add(f Failure) *Failure {
	m.failures = append(m.failures, &f)
	m.byKey[failureKey{keyOf(f.Fault), f.Kind}] = &f

	return &f
}

// remember counts a failure that happens now.
func (m *Memory) remember(n *Node, kind failureKind, fault levels.Fault) *Failure {
	f := m.recall(kind, fault)
	if f == nil {
		f = m.add(Failure{Kind: kind, Fault: fault})
	}
	f.Fault = fault
	f.Count++
	f.At = n.Now
	f.Until = n.Now.Add(n.memory())

	return f
}

func (m *Memory) forget(isVoid func(*Failure) bool) {
	m.failures = slices.DeleteFunc(m.failures, func(f *Failure) bool {
		if !isVoid(f) {
			return false
		}
		delete(m.byKey, failureKey{keyOf(f.Fault), f.Kind})

		return true
	})
}

// Expire forgets what is too old to count. A back-off ends by EndBackoff.
func (m *Memory) Expire(now levels.Instant) {
	for _, f := range m.failures {
		if now >= f.RecentUntil && !f.IsBarring {
			f.RecentUntil = 0
		}
	}
	m.forget(func(f *Failure) bool { return f.Until != 0 && now >= f.Until && !f.IsBarring })
}

// Wake returns the next time at which Expire or EndBackoff changes something, or 0.
func (m *Memory) Wake(n *Node) (at levels.Instant) {
	for _, f := range m.failures {
		if !f.IsBarring {
			at = at.Earlier(f.RecentUntil).Earlier(f.Until)
		} else if !n.IsUndoingPromote {
			at = at.Earlier(n.backoffEnd(f))
		}
	}

	return at
}

// Forget ends all delays, because an operator says that their cause is gone. It reports whether there were any.
func (m *Memory) Forget() (hadAny bool) {
	before := len(m.failures)
	m.forget(func(f *Failure) bool { return f.Kind != hasFault && f.Kind != lacksComponent }) // those are facts of the present
	hadAny = m.Yielded || len(m.failures) < before
	m.Yielded = false

	return hadAny
}

// TrackComponents records since when each of the needed components is absent.
func (m *Memory) TrackComponents(now levels.Instant, needed []string, isAbsent func(component string) bool) {
	m.forget(func(f *Failure) bool { return f.Kind == lacksComponent && !isAbsent(f.Fault.Name) })
	for _, name := range needed {
		fault := levels.Fault{Kind: levels.FaultComponent, Name: name, Text: "it has not registered; check that its service runs"}
		if isAbsent(name) && m.recall(lacksComponent, fault) == nil {
			m.add(Failure{Kind: lacksComponent, Fault: fault, RecentUntil: now.Add(BlockedDelay)})
		}
	}
}

// LacksComponent reports whether one of them is absent.
func (m *Memory) LacksComponent() bool {
	return m.find(func(f *Failure) bool { return f.Kind == lacksComponent }) != nil
}

// TrackFaults records when each fault began and ended, and under which master.
func (m *Memory) TrackFaults(s *Supervision, situation *Situation, isAtRest bool) {
	if s.hasOtherMaster() {
		m.FormerMaster = s.Master
	}
	m.trackFirstVerdicts(&s.Node)
	faults := newGatherer(s, m, situation).faults
	isPresent := lists.Set(faults, (*Fault).key)
	isSettledVice := s.Role == levels.RoleVice && isAtRest
	for _, f := range m.failures {
		if f.Kind == hasFault && f.Until == 0 && !isPresent[keyOf(f.Fault)] {
			f.Until = s.Now.Add(steadyTime)
		}
		if f.Kind == gaveUpWith && isSettledVice && s.Targets.WantedBy(levels.RoleVice, f.Unit) {
			// the vice runs the unit, so its present state counts
			f.Lacked = 0
			f.RecentUntil = 0
		}
	}
	for _, fault := range faults {
		if entry := m.recall(hasFault, fault.Fault); entry == nil || entry.Until != 0 {
			m.remember(&s.Node, hasFault, levels.Fault{Kind: fault.Kind, Name: fault.Name}).Until = 0
		}
	}
}

// trackFirstVerdicts records the checks that a new master fails although their units answer, also in the start period.
func (m *Memory) trackFirstVerdicts(n *Node) {
	if !n.IsMaster || n.Now >= m.MasterSince.Add(steadyTime) {
		return
	}
	for _, c := range n.Checks.all {
		fault := levels.Fault{Kind: levels.FaultCheck, Name: c.Name}
		if c.AnswersWrongly && m.recall(cameWithRole, fault) == nil {
			m.remember(n, cameWithRole, fault)
		}
	}
}

// NoteSteps keeps the decisions behind a step, because its fault is often gone before anybody asks. A restart on a master keeps the reason
// why the role has stayed too.
func (m *Memory) NoteSteps(now levels.Instant, decisions ...levels.Decision) {
	decisions = slices.DeleteFunc(decisions, func(d levels.Decision) bool {
		isDue := !d.IsWithheld && d.At == 0

		return d.IsInProgress() || !isDue && d.Action != levels.RecoveryMove
	})
	for i := range decisions {
		decisions[i].TakenAt = now
	}
	isRestart := func(d levels.Decision) bool { return d.Action == levels.RecoveryRestart }
	isReplaced := lists.Set(decisions, isRestart)
	m.lastSteps = append(slices.DeleteFunc(m.lastSteps, func(old levels.Decision) bool { return isReplaced[isRestart(old)] }), decisions...)
}

// LastSteps returns why the recovery has last moved the role and last restarted a unit. The caller must not keep the slice.
func (m *Memory) LastSteps() []levels.Decision { return m.lastSteps }
