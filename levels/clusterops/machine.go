package clusterops

import (
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// Config is the configuration of a machine.
type Config struct {
	Self levels.NodeID
	// Hold reports that one of two voters is a majority (two_node = "hold").
	Hold   bool
	Limits Limits
}

// Limits holds the time limits and intervals of the machine.
type Limits struct {
	// RetryInterval separates the attempts of an item.
	RetryInterval time.Duration
	// MaxPermitAge ends a permit whose end was not reported. The owner applies it.
	MaxPermitAge time.Duration
	// ShutdownTimeout bounds the shutdown of one node, RebootTimeout the time until it is up again.
	ShutdownTimeout, RebootTimeout time.Duration
	// PreconditionTimeout bounds the wait for the preconditions of an item.
	PreconditionTimeout time.Duration
	// NodeTimeout is the time without messages after which a node counts as lost.
	NodeTimeout time.Duration
}

// DefaultLimits returns the limits for a cluster in which the shutdown of a node takes at most
// leave.
func DefaultLimits(leave time.Duration) Limits {
	return Limits{
		RetryInterval: 500 * time.Millisecond, MaxPermitAge: leave + 5*time.Minute,
		ShutdownTimeout: leave, RebootTimeout: 20 * time.Minute, PreconditionTimeout: 2 * time.Minute, NodeTimeout: 5 * time.Second,
	}
}

const (
	// maxAttempts limits how often a StartItem without a reply is sent.
	maxAttempts = 5
	// maxFinishedOperations limits the ended operations that the status shows.
	maxFinishedOperations = 8
	// maxIterations detects a plan that never becomes stable.
	maxIterations = 1000
)

// Options are the arguments of [New].
type Options struct {
	Config Config
	// Incarnation identifies this boot.
	Incarnation string
	// Plan is the cluster-wide operation that was saved before the agent's restart, or nil.
	Plan *Plan
}

// Result is the result of one step.
type Result struct {
	Actions []Action
	// Wake is the time of the next Ticked, or 0 if none is needed. It may be earlier than necessary.
	Wake levels.Instant
	// Err rejects a ClusterOperationRequested. Then nothing has changed.
	Err error
	// Plan answers a ClusterOperationRequested with DryRun, one line for each step.
	Plan []string
	// Number is the operation that a ClusterOperationRequested has begun, joined or canceled.
	Number levels.OperationID
}

// Machine decides which operations need a permit, and runs cluster-wide operations for one node. It is not safe for
// concurrent use.
type Machine struct {
	config      Config
	incarnation string

	// State of the cluster; observed holds since when each other node shows its operation.
	clusterKnown bool
	cluster      Cluster
	observed     map[levels.NodeID]observedOperation

	// lastOwnEnded is the newest operation of this node that has ended.
	lastOwnEnded OperationEnded

	plan *Plan
	// planChecked reports that a saved plan was compared with the current boot. Until
	// masterWaitUntil, a restarted coordinator may be without the mastership.
	planChecked     bool
	masterWaitUntil levels.Instant
	dirty           bool

	nextItemRequest ItemRequestID
	ended           []levels.OperationView

	// State of the current step.
	now    levels.Instant
	result Result
}

// observedOperation is an operation in the gossip state of a node.
type observedOperation struct {
	incarnation string
	number      levels.OperationID
	since       levels.Instant
}

// New returns a machine that has no snapshot of the cluster yet.
func New(options Options) *Machine {
	m := &Machine{
		config: options.Config, incarnation: options.Incarnation,
		observed:        map[levels.NodeID]observedOperation{},
		nextItemRequest: 1, planChecked: true,
	}
	if options.Plan != nil && len(options.Plan.Items) > 0 {
		m.plan = options.Plan.clone()
		m.planChecked = false
	}

	return m
}

// Step applies one event. Time must not go backward between steps.
func (m *Machine) Step(now levels.Instant, event Event) Result {
	m.now = now
	m.result = Result{}
	m.applyEvent(event)
	m.resume()
	m.advance()
	if m.dirty {
		m.dirty = false
		m.result.Actions = slices.Insert(m.result.Actions, 0, Action(PersistPlan{Plan: m.plan.clone()}))
	}
	m.result.Wake = m.wake()

	return m.result
}

func (m *Machine) applyEvent(event Event) {
	switch event := event.(type) {
	case ClusterObserved:
		m.updateCluster(event.Cluster)
	case Configured:
		m.config = event.Config
	case Ticked:
	case OperationRequested:
		m.handleOperationRequest(event)
	case OperationEnded:
		m.operationEnded(event)
	case ClusterOperationRequested:
		m.handleClusterRequest(event)
	case ReturnReplied:
		m.handleReturn(event)
	case ItemReplied:
		m.handleItemReply(event)
	case ItemEnded:
		m.handleItemEnd(event)
	}
}

func (m *Machine) emit(action Action) { m.result.Actions = append(m.result.Actions, action) }

func (m *Machine) log(format string, args ...any) { m.emit(Log{Text: fmt.Sprintf(format, args...)}) }

// updateCluster replaces the snapshot of the cluster.
func (m *Machine) updateCluster(next Cluster) {
	next.Nodes = slices.Clone(next.Nodes)
	m.cluster = next
	m.clusterKnown = true
	m.trackOperations()
}

func (m *Machine) operationEnded(ev OperationEnded) {
	m.handleOwnItemEnd(ev)
	if ev.Number > m.lastOwnEnded.Number {
		m.lastOwnEnded = ev
	}
}

// trackOperations records since when each node shows its current operation.
func (m *Machine) trackOperations() {
	for i := range m.cluster.Nodes {
		node := &m.cluster.Nodes[i]
		last := m.observed[node.Node]
		switch {
		case node.Operation == levels.OperationUnknown:
			delete(m.observed, node.Node)
		case last.number != node.Number || last.incarnation != node.Incarnation:
			m.observed[node.Node] = observedOperation{incarnation: node.Incarnation, number: node.Number, since: m.now}
		}
	}
}
