// Package checkwire is the protocol between the agent and cssc-check: JSON documents on a Unix socket. The agent sends a
// [Request] whenever its checks change. The checker sends a [Report] at each change and as a heartbeat, and ends the
// checks of a connection with that connection.
package checkwire

import (
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// Service is the unit of the checker.
	Service = names.CheckUnit
	// Socket is the path at which the checker listens. Only root can connect.
	Socket = names.CheckSocket
	// HeartbeatInterval is the longest time between two reports.
	HeartbeatInterval = time.Second
)

// Request lists all checks that must run.
type Request struct {
	Orders []Order
}

// Order is a check that must run.
type Order struct {
	// ID is unique on the connection. A check continues while each request has its ID; the other fields are read only once.
	ID    uint64
	Check config.HealthCheck
	// Data belongs to a check of [KindData].
	Data *DataOrder `json:",omitempty"`
	// IsMember means that the unit of the check belongs to a level, so that the agent itself notices its failure.
	IsMember bool
	// IsTrial means that the configuration of the check is not active yet.
	IsTrial bool `json:",omitempty"`
	// HasPassed means that the check has passed on some node. Its unit then has StartTimeout to pass it, if that exceeds the start period.
	HasPassed    bool          `json:",omitempty"`
	StartTimeout time.Duration `json:",omitempty"`
	// IsCompared means that all nodes run the unit, so that the result must also say whether it serves while it has no verdict.
	IsCompared bool `json:",omitempty"`
	// The following are the verdict from which the check continues after a restart of the agent.
	State      levels.CheckState
	Output     string
	Failure    levels.CheckFailure `json:",omitempty"`
	SinceStart bool                `json:",omitempty"`
	IsOccupied bool                `json:",omitempty"`
	StopTime   time.Duration       `json:",omitempty"`
}

// Report has the results of all checks that run.
type Report struct {
	Results []Result
}

// Result is the state of an order.
type Result struct {
	ID    uint64
	State levels.CheckState
	// Failures counts the failed attempts in a row of a check that still passes.
	Failures int `json:",omitempty"`
	// AnswersWrongly is that of levels.CheckView.
	AnswersWrongly bool `json:",omitempty"`
	// HasBacklog, Failure, SinceStart, IsOccupied and StopTime are those of levels.CheckView.
	HasBacklog bool                `json:",omitempty"`
	Failure    levels.CheckFailure `json:",omitempty"`
	SinceStart bool                `json:",omitempty"`
	IsOccupied bool                `json:",omitempty"`
	StopTime   time.Duration       `json:",omitempty"`
	// IsNotServing is that of levels.CheckView.
	IsNotServing bool `json:",omitempty"`
	// Untested and PeerLost are those of levels.CheckView.
	Untested bool `json:",omitempty"`
	PeerLost bool `json:",omitempty"`
	// HasLostAnswers means that an untested port has had answers, and now gets none. Only another node can tell whether anybody is left.
	HasLostAnswers bool `json:",omitempty"`
	// Output is one line of plain text.
	Output string `json:",omitempty"`
	// ExitStatus is that of the last attempt of a command that has failed, or else 0.
	ExitStatus int `json:",omitempty"`
	// Interface is the interface that a check of a link or a port has found by its network.
	Interface string `json:",omitempty"`
	// Owner is the unit of the process that an order of [KindListener] has found.
	Owner string `json:",omitempty"`
	// Data answers Order.Data.
	Data DataResult `json:",omitzero"`
}
