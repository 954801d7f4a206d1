package alert

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// startupDelay is the time after the start of this node in which the others may still be booting.
	startupDelay = time.Minute
	// restartDelay is the time that a restarted agent has to find a problem again, before the problem counts as solved.
	restartDelay = 30 * time.Second
	// standbyLeases is the number of leases after an event during which a node reports it if it becomes responsible. The node
	// that was responsible may have been dead already.
	standbyLeases = 2

	// Never is the deadline of a machine that waits for nothing.
	Never = levels.Instant(math.MaxInt64)
)

// Filter selects the events of an alert.
type Filter struct {
	// Events are names from Selectable. Without any, all are selected.
	Events []string `json:",omitempty"`
	// Severity is the lowest severity of the selected problems.
	Severity levels.Severity
	// Delay is the time for which the beginning or the end of a condition must last.
	Delay time.Duration
}

// Observation is the input of a step.
type Observation struct {
	Now levels.Instant
	// Calendar is Now on the calendar clock.
	Calendar time.Time
	// Status is that of the machine's group. Cluster is that of the default group, and can be nil.
	Status, Cluster *levels.Status
	// IsUnplanned means that the master was elected because the former one was lost.
	IsUnplanned bool
	Lease       time.Duration
	Filter      Filter
}

// State is what a machine keeps across a restart of the agent.
type State struct {
	// Master and Term name the newest mastership that needs no report from this node.
	Master levels.NodeID `json:"master,omitempty"`
	Term   levels.Term   `json:"term,omitempty"`
	// StartedAt is the time of the first step in the cluster in this boot.
	StartedAt  levels.Instant `json:"started_at,omitempty"`
	Conditions []*condition   `json:"conditions,omitempty"`
	Outbox     outbox         `json:"outbox"`
}

// condition follows one finding from its first appearance until its end is reported.
type condition struct {
	Subject subject `json:"subject"`
	// IsActive means that the beginning has lasted for the delay, and the end has not. Began is the notice of the beginning.
	IsActive bool   `json:"active"`
	Began    Notice `json:"began"`
	// Reporter is the node that has reported the beginning and so reports the end, or "" if that is in doubt.
	Reporter levels.NodeID `json:"reporter,omitempty"`
	// Absent has the nodes that were absent while the condition lasted, and so may not know of its beginning.
	Absent []levels.NodeID `json:"absent,omitempty"`
	// Standby is a notice that this node leaves to another one, until StandbyUntil.
	Standby      *Notice        `json:"standby,omitempty"`
	StandbyUntil levels.Instant `json:"standby_until,omitempty"`
	// IsOwed means that this node has postponed a report that the others leave to it.
	IsOwed bool `json:"owed,omitempty"`

	// found is the newest finding, or nil if the last status had none. wasFound means that this process has had one.
	found    *finding
	wasFound bool
	// changedAt is the time since which found contradicts IsActive, if isChanging is set.
	changedAt  levels.Instant
	isChanging bool
	// isInherited means that the condition may have begun before this node could see it.
	isInherited bool
}

// Machine decides for one alert. It is not safe for concurrent use.
type Machine struct {
	state State
	// seen is the input of the current step.
	seen Observation
	// isFresh means that the machine has neither a saved state nor seen a status.
	isFresh bool
	// electedTerm is the newest term in which this node was seen as master, and electedAt the first time of that.
	electedTerm levels.Term
	electedAt   levels.Instant
	deadline    levels.Instant
	// isTakeover means that one of the terms of this node since the last report was unplanned. Those after a failed promote are not.
	isTakeover bool
}

// New returns the machine of a new alert. It reports the present problems, but not the present master.
func New() *Machine { return &Machine{isFresh: true} }

// Restore returns a machine with a saved state, which it then owns. After a boot it keeps only the problems of this node and
// the undelivered events, because other nodes have reported on the cluster meanwhile.
func Restore(state State, isSameBoot bool) *Machine {
	m := &Machine{state: state}
	m.state.Conditions = slices.DeleteFunc(m.state.Conditions, func(c *condition) bool { return c == nil })
	m.state.Outbox.restore(isSameBoot)
	if !isSameBoot {
		m.forgetCluster()
	}

	return m
}

// State returns the state to save. It is valid until the next call of the machine.
func (m *Machine) State() State {
	state := m.state
	state.Conditions = lists.Without(state.Conditions, func(c *condition) bool {
		return !c.IsActive && c.Standby == nil && !c.IsOwed
	})

	return state
}

// Deadline returns the time of the next step, unless the status changes earlier.
func (m *Machine) Deadline() levels.Instant { return min(m.deadline, m.state.Outbox.deadline()) }

// Step returns the notice to deliver now, or nil. It returns no other until Finish is called.
func (m *Machine) Step(seen Observation) *Notice {
	m.seen = seen
	m.deadline = Never
	if isOutside(seen.Status) {
		m.forgetCluster()
	} else {
		m.state.StartedAt = cmp.Or(m.state.StartedAt, seen.Now)
		m.followMaster()
	}
	m.match(m.findConditions(seen.Status))
	for _, c := range m.state.Conditions {
		m.settle(c)
	}
	for _, c := range m.state.Conditions {
		m.assign(c)
	}
	m.state.Conditions = slices.DeleteFunc(m.state.Conditions, func(c *condition) bool {
		return !c.IsActive && c.found == nil && c.Standby == nil
	})
	m.isFresh = false

	return m.state.Outbox.next(seen)
}

// Finish ends the delivery of the notice that Step has returned. A step must follow.
func (m *Machine) Finish(now levels.Instant, isDelivered bool) {
	m.state.Outbox.finish(now, isDelivered)
}

// Retry ends the wait after a failed delivery. The rate limit still applies.
func (m *Machine) Retry() { m.state.Outbox.RetryAt = 0 }

func (m *Machine) forgetCluster() {
	m.state.Master = ""
	m.state.Term = 0
	m.state.StartedAt = 0
	m.state.Conditions = slices.DeleteFunc(m.state.Conditions, func(c *condition) bool { return !c.Subject.IsLocal })
}

// hasPassed reports whether a time has come, and otherwise requests a step for it.
func (m *Machine) hasPassed(at levels.Instant) bool {
	if m.seen.Now < at {
		m.deadline = min(m.deadline, at)
	}

	return m.seen.Now >= at
}

// followMaster reports a mastership of this node when its services are ready, and at the latest after the delay.
func (m *Machine) followMaster() {
	status := m.seen.Status
	previous := m.state.Master
	if status.Master == "" || status.Master == previous && status.Term == m.state.Term {
		return
	}
	if status.Master == status.Node && (!m.isFresh || !status.Ready) {
		if m.electedTerm != status.Term {
			m.electedTerm = status.Term
			m.electedAt = m.seen.Now
		}
		m.isTakeover = m.isTakeover || m.seen.IsUnplanned
		if !status.IsServing() && !m.hasPassed(m.electedAt.Add(m.seen.Filter.Delay)) {
			return
		}
		notice := Notice{Event: MasterChanged, Node: status.Node, PreviousMaster: previous, Text: masterText(status)}
		switch {
		case previous == "":
		case previous == status.Node:
			notice.Text += "; it was elected again"
		case m.isTakeover || isSilent(status, previous):
			notice.Text += "; it has taken over after the loss of " + string(previous)
		default:
			notice.IsPlanned = true
			notice.Text += "; " + string(previous) + " has handed the role over"
		}
		m.report(m.complete(notice, m.electedAt))
	}
	m.state.Master = status.Master
	m.state.Term = status.Term
	m.isTakeover = false
}

// match gives each finding its condition. Problems can share a subject and change their text, so equal texts match first.
func (m *Machine) match(findings []finding) {
	texts := make(map[*condition]string, len(m.state.Conditions))
	bySubject := make(map[subject][]*condition, len(m.state.Conditions))
	for _, c := range m.state.Conditions {
		texts[c] = c.Began.Text
		if c.found != nil {
			texts[c] = c.found.notice.Text
		}
		bySubject[c.Subject] = append(bySubject[c.Subject], c)
		c.found = nil
	}
	take := func(f finding, needsText bool) bool {
		for _, c := range bySubject[f.subject] {
			if c.found == nil && (!needsText || texts[c] == f.notice.Text) {
				c.found = &f
				c.wasFound = true

				return true
			}
		}

		return false
	}
	for _, f := range slices.DeleteFunc(findings, func(f finding) bool { return take(f, true) }) {
		if !take(f, false) {
			m.state.Conditions = append(m.state.Conditions, &condition{Subject: f.subject, found: &f, wasFound: true})
		}
	}
}

// settle turns a change that has lasted into a notice on standby.
func (m *Machine) settle(c *condition) {
	if c.IsActive == (c.found != nil) || c.IsActive && !canJudge(m.seen.Status, c.Subject) {
		c.isChanging = false

		return
	}
	if !c.IsActive && m.seen.isLeftToCluster(c.Subject) {
		c.isChanging = false
		m.deadline = min(m.deadline, m.seen.Now.Add(m.seen.Filter.Delay)) // a change of that status causes no step

		return
	}
	if !c.isChanging {
		c.isChanging = true
		c.changedAt = m.seen.Now
		c.isInherited = m.isFresh
	}
	if !m.hasLasted(c) {
		return
	}
	notice := endOf(c.Began, m.seen.Status)
	c.IsActive = !c.IsActive
	c.isChanging = false
	if c.IsActive {
		notice = c.found.notice
		c.Began = notice
		c.Reporter = ""
	}
	c.Standby = new(m.complete(notice, c.changedAt))
	c.StandbyUntil = m.seen.Now.Add(standbyLeases * m.seen.Lease)
	if notice.Event == MasterLost {
		m.state.Term = 0 // so that the next master is reported, even that of the same term
	}
	if !c.IsActive && !m.needsEnd(c) {
		c.Standby = nil
	}
}

// hasLasted reports whether the change of a condition is due.
func (m *Machine) hasLasted(c *condition) bool {
	mayBeStartup := c.found != nil && c.found.mayBeStartup
	c.isInherited = c.isInherited || mayBeStartup
	switch {
	case !m.hasPassed(c.changedAt.Add(m.seen.Filter.Delay)):
		return false
	case mayBeStartup && !m.hasPassed(m.state.StartedAt.Add(startupDelay)):
		c.IsOwed = c.IsOwed || m.responsibleNode(c) == m.seen.Status.Node

		return false
	default:
		return c.wasFound || c.Began.Event != ProblemBegan || m.hasPassed(c.changedAt.Add(restartDelay))
	}
}

// needsEnd reports whether the end of a condition is an event.
func (m *Machine) needsEnd(c *condition) bool {
	status := m.seen.Status
	if c.Subject.Kind == levels.ProblemNoMaster { // the master reports its election itself
		return c.Reporter == status.Node && status.Master != status.Node
	}

	return c.Subject.Kind != levels.ProblemNodeSilent || isAlive(status, c.Subject.Node) // else it was removed from the node table
}

// complete adds the facts that all notices have.
func (m *Machine) complete(notice Notice, at levels.Instant) Notice {
	notice.Time = m.seen.Calendar.Add(at.Sub(m.seen.Now))
	notice.Master = m.seen.Status.Master
	notice.Term = m.seen.Status.Term

	return notice
}

// assign reports the notice on standby if this node is responsible, and drops it once another node has had the time to.
func (m *Machine) assign(c *condition) {
	status := m.seen.Status
	if node := findNode(status, c.Reporter); node == nil || !node.Alive && !isUnseen(node) {
		c.Reporter = ""
	}
	for i := range status.Nodes {
		if node := &status.Nodes[i]; c.found != nil && !node.Alive && !slices.Contains(c.Absent, node.Node) {
			c.Absent = append(c.Absent, node.Node)
		}
	}
	responsible := m.responsibleNode(c)
	if c.IsActive && c.Reporter == "" && responsible == status.Node {
		c.Reporter = status.Node
	}
	if c.Standby == nil || c.isChanging || responsible == "" {
		return
	}
	if c.IsActive && (responsible == status.Node || !c.isInherited) {
		c.Reporter = responsible
	}
	if responsible == status.Node {
		m.report(*c.Standby)
	} else if !m.hasPassed(c.StandbyUntil) {
		return
	}
	c.Standby = nil
	c.StandbyUntil = 0
	c.IsOwed = false
}

// responsibleNode returns the node that reports the next event of a condition. It is "" during a change of master.
func (m *Machine) responsibleNode(c *condition) levels.NodeID {
	status := m.seen.Status
	knows := func(node levels.NodeID) bool { // only a node that knows the beginning can report the end
		return node == status.Node || c.IsActive || c.found != nil || !slices.Contains(c.Absent, node)
	}
	switch {
	case c.Subject.IsLocal, c.IsOwed:
		return status.Node
	case !c.IsActive && isAlive(status, c.Reporter):
		return c.Reporter
	case status.Master == "":
		if !slices.ContainsFunc(m.state.Conditions, func(c *condition) bool { return c.IsActive && c.Subject.Kind == levels.ProblemNoMaster }) {
			return ""
		}
	case !isAlive(status, status.Master):
		return ""
	case c.Subject == subject{Kind: levels.ProblemNodeSilent, Node: status.Master}: // a master does not know that it was absent
	case knows(status.Master):
		return status.Master
	}
	for i := range status.Nodes {
		node := &status.Nodes[i]
		isStaying := node.Alive && node.State != levels.StateShuttingDown && !node.State.HasLeft()
		if isStaying && knows(node.Node) && (node.Self || node.Node != c.Subject.Node) {
			return node.Node
		}
	}

	return ""
}

// report queues a notice that passes the filter.
func (m *Machine) report(notice Notice) {
	filter := m.seen.Filter
	isSelected := len(filter.Events) == 0 || slices.Contains(filter.Events, string(notice.Event))
	if isSelected && (notice.Kind == "" || filter.Severity != levels.SeverityError || notice.Severity == levels.SeverityError) {
		m.state.Outbox.add(m.seen.Now, notice)
	}
}
