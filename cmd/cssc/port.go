package main

import (
	"context"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

// agentPort is the interface of the commands to the local agent; connection.go implements it over
// D-Bus. Every call returns when ctx ends. Errors wrap the sentinels of package levels and those
// below.
type agentPort interface {
	Status(ctx context.Context) (*levels.Status, error)
	// NodeStatus returns the status of another node, as its own agent reports it.
	NodeStatus(ctx context.Context, node string) (*levels.Status, error)
	// History returns the newest records first; limit 0 = all.
	History(ctx context.Context, limit int) ([]record, error)
	// NodeHistory is History for any node; "" is this node. Another node sends as many runs as fit
	// into one response.
	NodeHistory(ctx context.Context, node string, limit int) ([]record, error)
	// Plan checks a request and returns its steps.
	Plan(ctx context.Context, request request) ([]string, error)
	// Obstacles returns why a request would be refused.
	Obstacles(ctx context.Context, request request) ([]levels.Problem, error)
	Request(ctx context.Context, request request) (levels.OperationID, error)
	Retry(ctx context.Context, sequence levels.Sequence) error
	Skip(ctx context.Context, sequence levels.Sequence) error
	Abort(ctx context.Context, sequence levels.Sequence) error
	Sync(ctx context.Context) error
	Reload(ctx context.Context) error
	// Keys executes a key command and returns the resulting keys; it may take seconds.
	Keys(ctx context.Context, request levels.KeyRequest) ([]levels.KeyView, error)
	ResetVoter(ctx context.Context) error
	Failover(ctx context.Context, request levels.FailoverRequest) error
	// ForgetCluster removes the membership of this node in its cluster.
	ForgetCluster(ctx context.Context) error
	// Apply and Join return the changes and steps; with DryRun they change nothing.
	Apply(ctx context.Context, request levels.ApplyRequest) ([]string, error)
	Join(ctx context.Context, request levels.JoinRequest) ([]string, error)
	// Changes reports that something may have changed, including properties. The channel has
	// capacity 1.
	Changes(ctx context.Context) (<-chan struct{}, error)
	// Events subscribes to the signals and returns when the subscription is active. The channel is
	// closed when the bus connection is lost or ctx ends.
	Events(ctx context.Context) (<-chan event, error)
	Close() error
}

// Errors of the connection to the agent.
var (
	// errNoBus means that the system bus does not answer.
	errNoBus = dbusapi.ErrNoBus
	// errNoAgent means that the bus answers, but the agent is not on it.
	errNoAgent = dbusapi.ErrNoAgent
	// errDenied means that the user has no permission.
	errDenied = dbusapi.ErrAccessDenied
)

// request is a request for an operation.
type request struct {
	Kind   levels.OperationKind
	Node   string // empty means this node
	Mode   levels.Mode
	To     string // target of a switchover; empty means the vice
	Force  bool
	Reason string
}

// record is a run in the history with its calendar times.
type record struct {
	levels.RunRecord

	// Incarnation identifies the boot of the run.
	Incarnation string `json:"incarnation,omitempty"`
	StartedAt   string `json:"started_at,omitempty"`
	EndedAt     string `json:"ended_at,omitempty"`
	// Shortened means that the history had no room for the levels.
	Shortened bool `json:"shortened,omitempty"`
}

// event is a signal of the agent. AgentLost and AgentFound are generated locally when the
// connection changes.
type event struct {
	Name string `json:"event"`
	// At is the time of arrival, in RFC 3339.
	At string `json:"at"`
	// Fields holds the arguments of the signal by name.
	Fields map[string]any `json:"fields,omitempty"`
}

const (
	eventAgentLost  = "AgentLost"
	eventAgentFound = "AgentFound"
)
