package levels

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	simStep = 20 * time.Millisecond
	// simInterval is that of the checks. Two attempts in a row change their state; one does for the link.
	simInterval       = time.Second
	simService        = "web.service" // of the master
	simProxy          = "proxy.service"
	simGossipDelay    = 60 * time.Millisecond
	simElectionDelay  = 40 * time.Millisecond
	simUnitDelay      = 60 * time.Millisecond
	simCheckTimingLag = 2 * simInterval
)

// simCluster runs the machines of several nodes against a model of the election, gossip, systemd and the checker. The machines
// get Ticked only when they ask for it.
type simCluster struct {
	t     *testing.T
	now   Instant
	nodes []*simNode
	later []simCall
	log   []string

	master, vice *simNode
	term         Term
	successor    NodeID
	electAt      Instant
	// isGatewayDown is a fault of all nodes.
	isGatewayDown bool
	// isQuiet means that nothing has changed since the last step.
	isQuiet bool
}

type simCall struct {
	at Instant
	do func()
}

type simNode struct {
	id      NodeID
	machine *Machine
	wake    Instant
	view    *View
	// units holds running, hung, stopping, failed or stopped.
	units              map[string]string
	isUnplugged        bool
	cannotStart        bool
	checks             []simCheck
	published, visible Peer
	sent               map[reflect.Type]Event
}

type simCheck struct {
	view   CheckView
	next   Instant
	passes int
}

func newSimCluster(t *testing.T, random *rand.Rand, size int, settings RecoveryConfig) *simCluster {
	t.Helper()
	c := &simCluster{t: t, now: Instant(time.Hour)}
	settings.Checks = map[string]CheckTiming{"gateway": {RiseLag: simCheckTimingLag}, "proxy": {RiseLag: simCheckTimingLag}}
	for i := range size {
		node := &simNode{id: NodeID(fmt.Sprint("n", i+1)), units: map[string]string{}, sent: map[reflect.Type]Event{}}
		config := DefaultConfig(node.id)
		config.Recovery = settings
		config.Recovery.Sequences = []Sequence{Init, Promote, Demote}
		node.machine = New(Options{Config: config, Qualified: true})
		for _, check := range []CheckView{{Name: "link", Kind: checkOfLink}, {Name: "gateway", Kind: checkByPing}, {Name: "web", Unit: simService}, {Name: "proxy", Unit: simProxy}} {
			node.checks = append(node.checks, simCheck{view: check, next: c.now.Add(time.Duration(random.Int64N(int64(simInterval))))})
		}
		c.nodes = append(c.nodes, node)
		_ = c.step(node, MembersObserved{Members: map[Target][]string{RoleTarget(RoleMaster, 0): {simService}, ReadyTarget(): {simProxy}}})
	}
	c.run(20 * time.Second)
	if !c.isServed() || c.term != 1 {
		c.fail("the cluster has not started")
	}

	return c
}

func (c *simCluster) note(format string, args ...any) {
	c.log = append(c.log, fmt.Sprintf("%v: ", time.Duration(c.now))+fmt.Sprintf(format, args...))
}

func (c *simCluster) fail(format string, args ...any) {
	c.t.Helper()
	c.note(format, args...)
	for _, node := range c.nodes {
		c.log = append(c.log, node.machine.Describe())
	}
	c.t.Fatal(strings.Join(c.log[max(0, len(c.log)-60):], "\n"))
}

func (c *simCluster) after(delay time.Duration, do func()) {
	c.later = append(c.later, simCall{c.now.Add(delay), do})
}

func (c *simCluster) step(node *simNode, event Event) error {
	result := node.machine.Step(c.now, event)
	c.isQuiet = false
	node.wake, node.view = result.Wake, node.machine.ViewSummary()
	if result.Wake != 0 && result.Wake <= c.now {
		c.fail("%s asks for a tick in the past after %T", node.id, event)
	}
	for _, action := range result.Actions {
		c.perform(node, action)
	}

	return result.Err
}

// send steps the machine if the event differs from the last one of its type.
func (c *simCluster) send(node *simNode, event Event) {
	if kind := reflect.TypeOf(event); !reflect.DeepEqual(node.sent[kind], event) {
		node.sent[kind] = event
		_ = c.step(node, event)
	}
}

func (c *simCluster) perform(node *simNode, action Action) {
	switch action := action.(type) {
	case StartUnits:
		c.after(simUnitDelay, func() { c.finishTask(node, action.Task, action.Target, action.Units, node.start) })
	case StopUnits:
		c.after(simUnitDelay, func() {
			c.finishTask(node, action.Task, action.Target, action.Units, func(unit string) Outcome { return node.stop(unit, action.Kill || action.Overdue > 0) })
		})
	case ReleaseRole:
		c.after(0, func() {
			if c.master == node {
				c.master, c.vice, c.successor, c.electAt = nil, nil, action.To, c.now.Add(simElectionDelay)
			}
			_ = c.step(node, RoleReleased{})
		})
	case RequestSwitchover:
		c.after(simStep, func() { c.switchOver(node, action) })
	case ReportRestart:
		c.note("%s restarts %s: %s", node.id, action.Unit, action.Reason)
	default:
	}
}

func (c *simCluster) switchOver(node *simNode, request RequestSwitchover) {
	for _, other := range c.nodes {
		if other.id == request.To && other.view.Recovery.Standing.IsWorseThan(other.visible.Standing) {
			_ = c.step(node, SwitchoverRefused{})

			return
		}
	}
	err := c.step(node, OperationRequested{Kind: OperationSwitchover, To: request.To, By: request.By})
	c.note("%s moves to %s: %s: %v", node.id, request.To, request.Reason, err)
	if err != nil {
		_ = c.step(node, SwitchoverRefused{})
	}
}

// finishTask reports the results of a task when all its units have finished.
func (c *simCluster) finishTask(node *simNode, id TaskID, target Target, units []string, do func(string) Outcome) {
	if len(units) == 0 {
		units = node.machine.members[target]
	}
	finished := TaskFinished{Task: id}
	for _, unit := range units {
		outcome := do(unit)
		if outcome == OutcomeRunning {
			if node.machine.findTask(id) != nil {
				c.after(simInterval, func() { c.finishTask(node, id, target, units, do) })
			}

			return
		}
		finished.Members = append(finished.Members, Member{Unit: unit, Outcome: outcome})
	}
	delete(node.sent, reflect.TypeFor[MembersEnded]())
	_ = c.step(node, finished)
}

func (n *simNode) start(unit string) Outcome {
	switch state := n.units[unit]; {
	case state == "running" || state == "hung":
		return OutcomeAlready
	case n.cannotStart:
		n.units[unit] = "failed"

		return OutcomeFailed
	default:
		n.units[unit] = "running"

		return OutcomeDone
	}
}

// stop ends a unit. A hung one needs SIGKILL.
func (n *simNode) stop(unit string, kill bool) Outcome {
	if state := n.units[unit]; (state == "hung" || state == "stopping") && !kill {
		n.units[unit] = "stopping"

		return OutcomeRunning
	}
	n.units[unit] = "stopped"

	return OutcomeDone
}

// fittest returns the first of the fittest nodes that may take a role.
func (c *simCluster) fittest(preferred NodeID) (best *simNode) {
	for _, node := range c.nodes {
		switch {
		case node == c.master || node.view.Barred != nil:
		case node.id == preferred:
			return node
		case best == nil || node.view.Recovery.Standing.Handicap < best.view.Recovery.Standing.Handicap:
			best = node
		}
	}

	return best
}

func (c *simCluster) elect() {
	if c.master == nil && c.now >= c.electAt {
		if c.master = c.fittest(c.successor); c.master != nil {
			c.term, c.successor = c.term+1, ""
			c.note("%s is master", c.master.id)
		}
	}
	decision, progress := RoleChanged{Term: c.term}, MasterProgress{}
	if c.master != nil {
		decision.Master = c.master.id
		if c.vice = c.fittest(""); c.vice != nil {
			decision.Vice = c.vice.id
		}
		progress = MasterProgress{Master: c.master.id, Term: c.term, Complete: c.master.view.Ready, Ready: c.master.view.Role == RoleMaster && c.master.view.MasterReady}
	}
	for _, node := range c.nodes {
		switch {
		case c.master == nil:
		case node == c.master:
			decision.Role = RoleMaster
		case node == c.vice:
			decision.Role = RoleVice
		default:
			decision.Role = RoleSpare
		}
		c.send(node, decision)
		c.send(node, progress)
	}
}

func (c *simCluster) observeUnits(node *simNode) {
	units := node.machine.ObservedUnits()
	var ended MembersEnded
	for _, unit := range units {
		if outcome, hasEnded := map[string]Outcome{"failed": OutcomeFailed, "stopped": OutcomeDone, "stopping": OutcomeWaiting}[node.units[unit]]; hasEnded {
			ended.Members = append(ended.Members, Member{Unit: unit, Outcome: outcome})
		}
	}
	if len(units) > 0 {
		c.send(node, ended)
	}
}

func (c *simCluster) observeChecks(node *simNode) {
	var observed ChecksObserved
	for i := range node.checks {
		check := &node.checks[i]
		_, isStarted := node.machine.checkedTarget(check.view.Unit)
		mustRun := isStarted && !node.machine.hasEnded(check.view.Unit)
		isDue := c.now >= check.next
		if isDue {
			check.next = check.next.Add(simInterval)
		}
		switch view := &check.view; {
		case view.Name == "link":
			view.State = map[bool]CheckState{false: CheckPassing, true: CheckFailing}[node.isUnplugged]
		case view.Unit != "" && !mustRun:
			view.State, view.Failures, check.passes = CheckIdle, 0, 0
		case view.State == CheckIdle || view.State == "":
			view.State = CheckUnknown
		case isDue && view.Unit == "":
			check.attempt(!c.isGatewayDown && !node.isUnplugged)
		case isDue:
			check.attempt(node.units[view.Unit] == "running")
		}
		observed.Checks = append(observed.Checks, check.view)
	}
	c.send(node, observed)
}

func (c *simCheck) attempt(passes bool) {
	if passes {
		c.passes, c.view.Failures = c.passes+1, 0
	} else {
		c.passes, c.view.Failures = 0, min(c.view.Failures+1, 2)
	}
	if c.passes >= 2 || passes && c.view.State == CheckUnknown {
		c.view.State = CheckPassing
	} else if c.view.Failures == 2 {
		c.view.State = CheckFailing
	}
}

func (c *simCluster) gossip(node *simNode) {
	own := Peer{
		Node: node.id, CanTakeOver: node.view.State == StateUp && node.view.Barred == nil,
		Faults: PackFaults(node.view.Faults).Unpack(), Standing: node.view.Recovery.Standing,
	}
	if !reflect.DeepEqual(own, node.published) {
		node.published = own
		c.after(simGossipDelay, func() { node.visible = own })
	}
	var observed PeersObserved
	for _, other := range c.nodes {
		if peer := other.visible; other != node && node.view.Role == RoleMaster {
			peer.IsPreferred = other.id < node.id
			observed.Peers = append(observed.Peers, peer)
		}
	}
	c.send(node, observed)
}

func (c *simCluster) advance() {
	c.now = c.now.Add(simStep)
	if c.isQuiet && len(c.later) == 0 && c.now > c.electAt.Add(simStep) && !slices.ContainsFunc(c.nodes, c.isDue) {
		return
	}
	c.isQuiet = true
	calls := c.later
	c.later = nil
	for _, call := range calls {
		if call.at <= c.now {
			call.do()
			c.isQuiet = false
		} else {
			c.later = append(c.later, call)
		}
	}
	c.elect()
	for _, node := range c.nodes {
		if node.wake != 0 && node.wake <= c.now {
			_ = c.step(node, Ticked{})
		}
		c.observeUnits(node)
		c.observeChecks(node)
		c.gossip(node)
	}
	if len(slices.DeleteFunc(slices.Clone(c.nodes), func(n *simNode) bool { return !n.runs(simService) })) > 1 {
		c.fail("the service runs on two nodes")
	}
}

func (c *simCluster) isDue(node *simNode) bool {
	return node.wake != 0 && node.wake <= c.now || slices.ContainsFunc(node.checks, func(check simCheck) bool { return check.next <= c.now })
}

func (n *simNode) runs(unit string) bool {
	return n.units[unit] == "running" || n.units[unit] == "hung" || n.units[unit] == "stopping"
}

func (c *simCluster) run(duration time.Duration) {
	c.isQuiet = false
	for end := c.now.Add(duration); c.now < end; {
		c.advance()
	}
}

func (c *simCluster) isServed() bool {
	m := c.master

	return m != nil && m.view.MasterReady && !m.isUnplugged && m.units[simService] == "running" && m.units[simProxy] == "running"
}

func (c *simCluster) requireServed(within time.Duration) {
	c.t.Helper()
	c.isQuiet = false
	for end := c.now.Add(within); !c.isServed(); c.advance() {
		if c.now >= end {
			c.fail("not served within %v", within)
		}
	}
}

// breakUnit lets a running unit fail or hang.
func (c *simCluster) breakUnit(node *simNode, unit, state string) {
	if node.units[unit] == "running" {
		c.note("%s on %s: %s", unit, node.id, state)
		node.units[unit] = state
	}
}
