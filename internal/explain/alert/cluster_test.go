package alert

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

const (
	testDelay = 5 * time.Second
	testLease = 2 * time.Second
	tick      = 500 * time.Millisecond
)

type fataler interface {
	Helper()
	Fatalf(format string, args ...any)
}

// testNode is one node with the machine of one alert.
type testNode struct {
	name    levels.NodeID
	machine *Machine
	// saved is the JSON of its newest state.
	saved    []byte
	problems []levels.Problem
	// changedAt is the time of its last boot, power cut or leave. The others notice a power cut one lease later.
	changedAt levels.Instant
	// reliableAt is the time until which it may postpone a report, because it has just started.
	reliableAt       levels.Instant
	isDown, hasLeft  bool
	isCutOff         bool
	heard            map[levels.NodeID]bool
	isFailing, hangs bool
	// delivering is the notice whose command hangs.
	delivering *Notice
	lastStatus string
}

type delivery struct {
	at       levels.Instant
	reporter levels.NodeID
	Notice
}

// testCluster makes the statuses of its nodes in virtual time. Like the agent, it steps a machine only for a new status or
// at its deadline. The test decides who is master.
type testCluster struct {
	t                       fataler
	now                     levels.Instant
	nodes                   []*testNode
	master                  levels.NodeID
	term                    levels.Term
	isUnplanned, isNotReady bool
	filter                  Filter
	// attempts are all started commands, delivered those that have succeeded. The first checked of these are compared.
	attempts, delivered []delivery
	checked             int
	// group names the group of the machines, and cluster is then the status of the default group. groups are those beside a default one.
	group   string
	cluster *levels.Status
	groups  []levels.GroupView
}

// newTestCluster returns a cluster whose master n1 is reported.
func newTestCluster(t fataler, size int) *testCluster {
	t.Helper()
	c := &testCluster{t: t, now: levels.Instant(time.Second), filter: Filter{Delay: testDelay}}
	for i := range size {
		c.nodes = append(c.nodes, &testNode{name: levels.NodeID(fmt.Sprint("n", i+1)), machine: New(), heard: map[levels.NodeID]bool{}})
	}
	c.run(time.Second)
	c.elect("n1", false)
	c.want("n1: master-changed n1")

	return c
}

func (c *testCluster) node(name levels.NodeID) *testNode {
	return c.nodes[slices.IndexFunc(c.nodes, func(n *testNode) bool { return n.name == name })]
}

func (c *testCluster) elect(name levels.NodeID, isUnplanned bool) {
	c.master, c.term, c.isUnplanned = name, c.term+1, isUnplanned
}

// cutPower runs until the others have noticed it.
func (c *testCluster) cutPower(name levels.NodeID) {
	n := c.node(name)
	n.isDown, n.changedAt, n.problems = true, c.now, nil
	if c.run(testLease); c.master == name {
		c.master = ""
	}
}

func (c *testCluster) boot(name levels.NodeID) {
	n := c.node(name)
	n.isDown, n.hasLeft = false, false
	c.restore(n, false)
}

func (c *testCluster) restore(n *testNode, isSameBoot bool) {
	var state State
	if err := json.Unmarshal(n.saved, &state); err != nil {
		c.t.Fatalf("state of %s: %v", n.name, err)
	}
	n.reliableAt = max(n.reliableAt, c.now.Add(map[bool]time.Duration{true: testDelay, false: startupDelay}[isSameBoot]+tick), state.StartedAt.Add(startupDelay+tick))
	n.machine, n.heard, n.delivering, n.lastStatus = Restore(state, isSameBoot), map[levels.NodeID]bool{}, nil, ""
}

func (c *testCluster) raise(name levels.NodeID, kind levels.ProblemKind, text string) {
	c.node(name).problems = append(c.node(name).problems, levels.NewProblem(kind, text).WithNode(name))
}

func (c *testCluster) status(n *testNode) *levels.Status {
	status := &levels.Status{Node: n.name, Cluster: "lab", State: levels.StateUp, Term: c.term, Diagnosis: slices.Clone(n.problems)}
	if !n.isCutOff && c.master != "" {
		status.Master, status.MasterReady, status.Ready = c.master, !c.isNotReady, true
	}
	status.Group, status.Groups = c.group, c.groups
	reachable := 0
	for _, other := range c.nodes {
		view := levels.NodeView{Node: other.name, Self: other == n, State: levels.StateUp}
		isSilent := other.isDown && (!n.heard[other.name] || c.now.Sub(other.changedAt) >= testLease)
		view.Alive = view.Self || !isSilent && !other.hasLeft && other.isCutOff == n.isCutOff
		n.heard[other.name] = n.heard[other.name] || view.Alive
		switch {
		case other.hasLeft:
			view.State, view.Problem.Kind = levels.StateDown, levels.ProblemNodeLeft
		case !n.heard[other.name]:
			view.State, view.Problem.Kind = levels.StateDown, levels.ProblemNodeUnseen
		}
		if view.Alive || other.hasLeft {
			reachable++
		}
		status.Nodes = append(status.Nodes, view)
	}
	if n.hasLeft {
		status.State, status.Master = levels.StateDown, ""
	}
	if 2*reachable <= len(c.nodes) {
		status.Diagnosis = append(status.Diagnosis, levels.NewProblem(levels.ProblemNoQuorum, "no quorum"))
	}

	return status
}

func (c *testCluster) run(duration time.Duration) {
	stable := c.now.Add(testLease) // no status changes later
	for end := c.now.Add(duration); c.now < end; c.now = c.now.Add(tick) {
		for _, n := range c.nodes {
			if !n.isDown && (c.now <= stable || c.now >= n.machine.Deadline()) {
				c.step(n)
			}
		}
	}
}

func (c *testCluster) step(n *testNode) {
	status := c.status(n)
	text := fmt.Sprint(status.Master, status.Term, status.MasterReady, status.State, status.Diagnosis)
	for _, node := range status.Nodes {
		text += fmt.Sprint(node.Alive, node.State)
	}
	isDue := text != n.lastStatus || c.now >= n.machine.Deadline()
	for n.lastStatus = text; ; isDue = false {
		if n.delivering != nil && !n.hangs {
			if n.machine.Finish(c.now, !n.isFailing); !n.isFailing {
				c.delivered = append(c.delivered, delivery{c.now, n.name, *n.delivering})
			}
			n.delivering, isDue = nil, true
		}
		if !isDue {
			return
		}
		notice := n.machine.Step(Observation{
			Now: c.now, Calendar: time.Unix(0, int64(c.now)), Status: status, IsUnplanned: c.isUnplanned, Lease: testLease, Filter: c.filter,
			Cluster: c.cluster,
		})
		if n.machine.Deadline() <= c.now || notice != nil && n.delivering != nil {
			c.t.Fatalf("%s at %d: deadline %d, notice %v while %v is delivered", n.name, c.now, n.machine.Deadline(), notice, n.delivering)
		}
		if n.saved, _ = json.Marshal(n.machine.State()); notice != nil {
			n.delivering, c.attempts = notice, append(c.attempts, delivery{c.now, n.name, *notice})
		}
	}
}

func (d delivery) String() string {
	return strings.Join(strings.Fields(fmt.Sprintf("%s: %s %s %s", d.reporter, d.Event, d.Node, d.Kind)), " ")
}

// want runs for two minutes, and compares the deliveries since the last call.
func (c *testCluster) want(want ...string) []delivery {
	c.t.Helper()
	c.run(2 * time.Minute)
	var got []string
	news := c.delivered[c.checked:]
	for _, one := range news {
		got = append(got, one.String())
	}
	if c.checked = len(c.delivered); !slices.Equal(got, want) {
		c.t.Fatalf("got the alerts %q, want %q", got, want)
	}

	return news
}
