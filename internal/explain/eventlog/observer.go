package eventlog

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// noMasterDelay keeps an ordinary election out of the log.
	noMasterDelay = 5 * time.Second
	// heardLeases bounds the age of a last message that tells when its sender was lost. Followers rarely hear each other.
	heardLeases = 3
	// newServiceWindow is how long a new service must work before its failure begins a gap. One that crashes at once runs for a moment.
	newServiceWindow = time.Second
)

// Observation is the input of a step.
type Observation struct {
	Now levels.Instant
	// Calendar is Now on the calendar clock.
	Calendar time.Time
	Status   *levels.Status
	// IsUnplanned means that the master was elected because the former one was lost.
	IsUnplanned bool
	Lease       time.Duration
	Gossip      []levels.GossipState
}

// Observer compares successive statuses. The zero value has seen none.
type Observer struct {
	seen    Observation
	entries []levels.LogEntry

	// hasLeft has last changed at changedAt, or never if that is 0.
	hasLeft   bool
	changedAt levels.Instant
	// alive has the nodes that were seen alive, with their last state.
	alive map[levels.NodeID]bool
	// master and term name the newest mastership.
	master levels.NodeID
	term   levels.Term
	// noMasterAt is when a missing master gets its entry, or 0. lacksMaster reports that it has got it.
	noMasterAt  levels.Instant
	lacksMaster bool
	// operation and faults are the last that the master has shown since it served without any.
	operation levels.OperationKind
	faults    string

	outage    string
	isServing bool
	// awaitsEnd reports that an entry for the next service is due.
	awaitsEnd bool
	// end is the entry for the service of another master. It is recorded at endAt, unless that is 0.
	end   levels.LogEntry
	endAt levels.Instant
	// stopped has the services that an operator has kept stopped ever since the last service.
	stopped []string
	// downSince is the end of the last service, by servedBy in servedTerm. It is 0 if this node has seen none. wasCutOff reports that
	// it has lacked a master for some time since, so that it may have missed one.
	downSince  levels.Instant
	servedBy   levels.NodeID
	servedTerm levels.Term
	wasCutOff  bool

	// newUntil has the units of all services. It is 0 unless one was added while this node was master, and has yet to prove itself.
	newUntil map[string]levels.Instant

	failing  map[string]bool
	problems []levels.Problem
}

// Deadline returns the time of the next step, unless the status changes earlier.
func (o *Observer) Deadline() levels.Instant { return cmp.Or(o.noMasterAt, o.endAt, math.MaxInt64) }

// Step returns the entries for what has changed.
func (o *Observer) Step(seen Observation) []levels.LogEntry {
	status := seen.Status
	isFirst := o.seen.Status == nil
	if hasLeft := status.State.HasLeft(); hasLeft != o.hasLeft {
		*o = Observer{seen: seen, hasLeft: hasLeft, changedAt: seen.Now} // what happens meanwhile is unknown
		if !isFirst {
			o.addPresence(status.Node, !hasLeft, true, seen.Now)
		}
	}
	o.seen = seen
	if !o.hasLeft {
		o.followNodes()
		o.followChecks()
		o.followProblems()
		o.followNew()
		o.followEnd()
		o.followCause()
		o.followMaster()
		o.confirmEnd()
		o.followService()
	}
	entries := o.entries
	o.entries = nil

	return entries
}

func (o *Observer) calendar(at levels.Instant) time.Time {
	return o.seen.Calendar.Add(at.Sub(o.seen.Now))
}

func (o *Observer) add(entry levels.LogEntry) {
	entry.Time = cmp.Or(entry.Time, o.seen.Calendar)
	o.entries = append(o.entries, entry)
}

// lastHeard returns when a node that is silent now sent its last message, or else the present.
func (o *Observer) lastHeard(id levels.NodeID) levels.Instant {
	for i := range o.seen.Status.Nodes {
		if node := &o.seen.Status.Nodes[i]; node.Node == id && node.Heard != 0 && o.seen.Now.Sub(node.Heard) < heardLeases*o.seen.Lease {
			return node.Heard
		}
	}

	return o.seen.Now
}

func (o *Observer) followNodes() {
	if o.alive == nil {
		o.alive = map[levels.NodeID]bool{}
	}
	for i := range o.seen.Status.Nodes {
		node := &o.seen.Status.Nodes[i]
		wasAlive, isKnown := o.alive[node.Node]
		// What this node has heard before it left may expire just before the first answer arrives.
		isOutdated := !isKnown && o.seen.Status.State == levels.StateJoining && node.Heard < o.changedAt
		switch {
		case node.Self, node.Alive == wasAlive, isOutdated:
			continue
		case wasAlive && node.Problem.Kind != levels.ProblemNodeLeft:
			o.addPresence(node.Node, false, false, o.lastHeard(node.Node))
		case isKnown:
			o.addPresence(node.Node, node.Alive, true, o.seen.Now)
		}
		o.alive[node.Node] = node.Alive
	}
}

func (o *Observer) addPresence(node levels.NodeID, isPresent, isPlanned bool, at levels.Instant) {
	kind := levels.LogNodeLost
	text := " is down or unreachable"
	if isPresent {
		kind = levels.LogNodeBack
		text = " is back in the cluster"
	} else if isPlanned {
		kind = levels.LogNodeLeft
		text = " has left the cluster"
	}
	o.add(levels.LogEntry{Time: o.calendar(at), Kind: kind, Node: node, Text: string(node) + text})
}

func (o *Observer) followChecks() {
	status := o.seen.Status
	for _, check := range status.Checks {
		entry := levels.LogEntry{Kind: levels.LogFailure, Node: status.Node, Unit: check.Unit}
		switch wasFailing := o.failing[check.Name]; {
		case check.IsOfNode: // the default group logs it
		case check.State == levels.CheckFailing && !wasFailing:
			if o.failing == nil {
				o.failing = map[string]bool{}
			}
			entry.Text = fmt.Sprintf("check %s fails on %s: %s", check.Name, status.Node, check.Output)
			o.failing[check.Name] = true
			o.add(entry)
		case check.State == levels.CheckPassing && wasFailing:
			entry.Kind = levels.LogRecovery
			entry.Text = fmt.Sprintf("check %s passes again on %s", check.Name, status.Node)
			o.add(entry)

			fallthrough
		case check.State == levels.CheckIdle:
			delete(o.failing, check.Name)
		}
	}
}

// followProblems records the errors of this node for which there is no other entry, and its failed hooks and routes with their end.
func (o *Observer) followProblems() {
	status := o.seen.Status
	before := o.problems
	o.problems = nil
	for _, problem := range status.Diagnosis {
		isCovered := slices.Contains([]levels.ProblemKind{
			levels.ProblemNoMaster, levels.ProblemNoQuorum, levels.ProblemMemberFailed, levels.ProblemServiceDown, levels.ProblemAwaitsStop,
			levels.ProblemMastershipLost,
		}, problem.Kind)
		isDetailed := diagnose.IsOfHooksOrRoutes(problem)
		if problem.Node != status.Node || problem.Severity != levels.SeverityError && !isDetailed || isCovered {
			continue
		}
		o.problems = append(o.problems, problem)
		isKnown := func(old levels.Problem) bool {
			return isSameSubject(old, problem) && (!isDetailed || old.Text == problem.Text)
		}
		if !slices.ContainsFunc(before, isKnown) {
			o.add(levels.LogEntry{Kind: levels.LogFailure, Node: status.Node, Unit: problem.Unit, Text: problemText(problem)})
		}
	}
	for _, old := range before {
		lasts := slices.ContainsFunc(o.problems, func(problem levels.Problem) bool { return isSameSubject(old, problem) })
		if diagnose.IsOfHooksOrRoutes(old) && !lasts {
			o.add(levels.LogEntry{Kind: levels.LogRecovery, Node: status.Node, Unit: old.Unit, Text: "ended: " + problemText(old)})
		}
	}
}

func isSameSubject(a, b levels.Problem) bool { return a.Kind == b.Kind && a.Unit == b.Unit }

// problemText returns a problem with its node and without its advice.
func problemText(problem levels.Problem) string {
	if diagnose.IsOfHooksOrRoutes(problem) { // the text names the node
		return advice.Fact(problem.Text)
	}

	return string(problem.Node) + ": " + advice.Fact(problem.Text)
}

func (o *Observer) followNew() {
	status := o.seen.Status
	before := o.newUntil
	o.newUntil = map[string]levels.Instant{}
	for i := range status.Services {
		service := &status.Services[i]
		until, isKnown := before[service.Unit]
		isUnproven := func(check levels.CheckView) bool {
			return check.Judges(service.Unit) && check.State != levels.CheckPassing
		}
		switch {
		case o.servedBy != status.Node, status.Master != status.Node, isKnown && until <= o.seen.Now:
			until = 0
		case service.State == levels.ServiceRunning && !slices.ContainsFunc(status.Checks, isUnproven):
			until = min(cmp.Or(until, math.MaxInt64), o.seen.Now.Add(newServiceWindow))
		default:
			until = math.MaxInt64
		}
		o.newUntil[service.Unit] = until
	}
}

// lacksOnlyNew reports whether the outage is that of a new service, while all others run. Clients lose nothing then, so it is no gap.
func (o *Observer) lacksOnlyNew() bool {
	status := o.seen.Status
	unit := status.OutageCause.Name
	if at := slices.IndexFunc(status.Checks, func(check levels.CheckView) bool { return check.Name == unit }); at >= 0 {
		unit = status.Checks[at].Unit
	}

	return unit != "" && o.newUntil[unit] != 0 && !slices.ContainsFunc(status.Services, func(s levels.ServiceView) bool {
		return s.Wanted && !s.Optional && o.newUntil[s.Unit] == 0 && s.State != levels.ServiceRunning
	})
}

// followEnd notes when the services have stopped working, and why.
func (o *Observer) followEnd() {
	status := o.seen.Status
	isInDoubt := status.OutageCause.Kind == levels.OutageDoubt || status.MayBeServing() // that neither begins nor ends an outage
	isInterrupted := !status.MasterReady || status.Term != o.servedTerm
	isUnconfirmed := o.endAt != 0 // between the restart of a unit and the first answer to its check, a master reports no outage
	hasEnded := isInterrupted || !status.IsServing() && (!isInDoubt || isUnconfirmed)
	if o.isServing && hasEnded {
		o.isServing = false
		o.wasCutOff = false
	}
	if o.servedBy != "" && hasEnded && (isInterrupted || !o.lacksOnlyNew()) {
		o.downSince = cmp.Or(o.downSince, o.seen.Now)
	}
	isReplaced := o.seen.IsUnplanned && status.Term != o.servedTerm // the election can come before the master counts as lost
	if isAlive, isKnown := o.alive[o.servedBy]; o.downSince != 0 && isKnown && (!isAlive || isReplaced) {
		o.downSince = min(o.downSince, o.lastHeard(o.servedBy))
	}
	if outage := advice.Fact(status.Outage); outage != o.outage && outage != "" && status.Master != "" && !isInDoubt {
		o.add(levels.LogEntry{Kind: levels.LogOutage, Text: "outage: " + outage, Outage: status.OutageCause})
		o.awaitsEnd = true
	}
	o.outage = advice.Fact(status.Outage)
}

// since returns when the services were last known to work, or zero if another master may have served unseen.
func (o *Observer) since() time.Time {
	if o.downSince == 0 || o.wasCutOff && o.seen.Status.Term > o.servedTerm+1 {
		return time.Time{}
	}

	return o.calendar(o.downSince)
}

// followCause notes why the master may hand over. Its own entry about that can be lost with it.
func (o *Observer) followCause() {
	status := o.seen.Status
	if status.IsServing() && status.Term == o.term {
		o.operation = levels.OperationUnknown
		o.faults = ""
	}
	for i := range o.seen.Gossip {
		if state := &o.seen.Gossip[i]; state.Node == o.master {
			o.operation = cmp.Or(state.Operation, o.operation)
		}
	}
	for i := range status.Nodes {
		if node := &status.Nodes[i]; node.Node == o.master {
			o.faults = cmp.Or(levels.DescribeFaults(node.Faults), o.faults)
			if node.TroubleKind == levels.ProblemCannotVote {
				o.faults = cmp.Or(o.faults, advice.Fact(node.Trouble))
			}
		}
	}
}

// cause returns what followCause has noted, for the end of a text.
func (o *Observer) cause() string {
	var parts []string
	if o.operation != levels.OperationUnknown {
		parts = append(parts, operationText(o.master, levels.OperationView{Kind: o.operation}))
	}
	if o.faults != "" {
		parts = append(parts, o.faults)
	}
	if len(parts) == 0 {
		return ""
	}

	return " (" + strings.Join(parts, ": ") + ")"
}

func (o *Observer) followMaster() {
	status := o.seen.Status
	if status.Master == "" {
		o.followNoMaster()

		return
	}
	entry := levels.LogEntry{Kind: levels.LogMaster, Node: status.Master, Term: status.Term}
	entry.Text = fmt.Sprintf("%s is master (term %d)", status.Master, status.Term)
	isSelf := status.Master == status.Node
	isAlive, isKnown := o.alive[o.master]
	switch {
	case o.lacksMaster && !isSelf: // the election may have been long ago
		text := fmt.Sprintf("%s follows the master %s", status.Node, status.Master)
		o.add(levels.LogEntry{Kind: levels.LogNodeBack, Node: status.Node, Text: text})
	case status.Master == o.master && status.Term == o.term:
	case o.master == "" && (!isSelf || status.Ready): // it was master before this agent started
	case o.master == "", o.master == status.Master:
		o.add(entry)
	case o.seen.IsUnplanned, isKnown && !isAlive && !hasLeft(status, o.master):
		entry.Lost = o.master
		entry.Since = o.since()
		entry.Text = entry.Text + ", after the loss of " + string(o.master) + o.cause()
		o.add(entry)
	default:
		entry.Text += ", after " + string(o.master) + o.cause()
		o.add(entry)
	}
	if status.Term != o.term {
		o.operation = levels.OperationUnknown
		o.faults = ""
	}
	o.master = status.Master
	o.term = status.Term
	o.noMasterAt = 0
	o.lacksMaster = false
}

func hasLeft(status *levels.Status, id levels.NodeID) bool {
	return slices.ContainsFunc(status.Nodes, func(n levels.NodeView) bool { return n.Node == id && n.Problem.Kind == levels.ProblemNodeLeft })
}

func (o *Observer) followNoMaster() {
	status := o.seen.Status
	if o.lacksMaster {
		return
	}
	if o.noMasterAt = cmp.Or(o.noMasterAt, o.seen.Now.Add(noMasterDelay)); o.seen.Now < o.noMasterAt {
		return
	}
	entry := levels.LogEntry{Time: o.calendar(o.noMasterAt.Add(-noMasterDelay)), Kind: levels.LogNoMaster, Node: status.Node}
	entry.Text = string(status.Node) + " knows no master"
	if status.Why != "" {
		entry.Text += ": " + advice.Fact(status.Why)
	}
	o.add(entry)
	o.noMasterAt = 0
	o.lacksMaster = true
	o.wasCutOff = true
}

// confirmEnd records the service of another master when it has lasted a lease: the first renewals of a restarted agent lack its outage.
func (o *Observer) confirmEnd() {
	switch {
	case !o.isServing:
		o.endAt = 0
	case o.endAt != 0 && o.seen.Now >= o.endAt:
		o.add(o.end)
		o.endAt = 0
		o.awaitsEnd = false
	}
}

// followService records that the master serves. Another node does so only the first time and after an outage, and names no gap,
// because it cannot tell one from its own isolation.
func (o *Observer) followService() {
	status := o.seen.Status
	var stopped, newlyStopped []string
	for i := range status.Services {
		if service := &status.Services[i]; service.KeptStopped && (o.isServing || slices.Contains(o.stopped, service.Name)) {
			stopped = append(stopped, service.Name)
		} else if service.KeptStopped {
			newlyStopped = append(newlyStopped, service.Name)
		}
	}
	o.stopped = stopped
	if o.isServing || !status.IsServing() || o.awaitsEnd && lacksVerdict(status) {
		return
	}
	entry := levels.LogEntry{Kind: levels.LogServing, Node: status.Master, Term: status.Term, Text: string(status.Master) + " serves"}
	isSelf := status.Master == status.Node
	if len(newlyStopped) > 0 { // the gap has not ended for these
		entry.Text += ", except for what is stopped: " + strings.Join(newlyStopped, ", ")
	} else if since := o.since(); isSelf && !since.IsZero() {
		entry.Since = since
		entry.Text = entry.Text + ", after a gap of " + gapText(o.seen.Calendar.Sub(since))
	}
	if isSelf {
		o.add(entry)
		o.awaitsEnd = false
	} else if o.servedBy == "" || o.awaitsEnd {
		entry.Time = o.seen.Calendar
		o.end = entry
		o.endAt = o.seen.Now.Add(o.seen.Lease)
		o.awaitsEnd = true
	}
	o.isServing = true
	o.downSince = 0
	o.servedBy = status.Master
	o.servedTerm = status.Term
	o.stopped = append(stopped, newlyStopped...)
}

// lacksVerdict reports whether this node is the master, and a check of a required service has yet to pass, as just after a restart.
func lacksVerdict(status *levels.Status) bool {
	return status.Master == status.Node && slices.ContainsFunc(status.Checks, func(check levels.CheckView) bool {
		isJudged := func(s levels.ServiceView) bool {
			return s.Wanted && !s.Optional && s.Unit != "" && check.Judges(s.Unit)
		}

		return check.State != levels.CheckPassing && slices.ContainsFunc(status.Services, isJudged)
	})
}

// gapText rounds, because the start of a gap is known only to a renewal or an attempt of a check.
func gapText(gap time.Duration) string {
	switch {
	case gap < 100*time.Millisecond:
		return "under 0.1s"
	case gap < time.Minute:
		return fmt.Sprintf("%.1fs", gap.Seconds())
	default:
		return gap.Round(time.Second).String()
	}
}
