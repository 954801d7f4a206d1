package levels

import "time"

// LogKind says what an entry of the log is about. Later versions may add kinds.
type LogKind string

// The kinds of entries.
const (
	LogMaster        LogKind = "master"        // Node is the master of Term
	LogNoMaster      LogKind = "no-master"     // Node has known no master for some seconds
	LogTwoMasters    LogKind = "two-masters"   // both nodes were master, and Node has given up
	LogOutage        LogKind = "outage"        // a service of the master cannot be used
	LogServing       LogKind = "serving"       // all services of the master, Node, can be used
	LogNodeLost      LogKind = "node-lost"     // Node is down or unreachable
	LogNodeLeft      LogKind = "node-left"     // Node has left in order
	LogNodeBack      LogKind = "node-back"     // Node is in the cluster again
	LogBoot          LogKind = "boot"          // Node has booted, or its agent has started
	LogFailure       LogKind = "failure"       // a unit, a check or something else has failed on Node
	LogRecovery      LogKind = "recovery"      // Node restarts a unit, or a check passes again
	LogMissedCall    LogKind = "missed-call"   // a callback on Node was not called at its level
	LogFence         LogKind = "fence"         // the power of Node was switched, or an attempt has failed
	LogInSync        LogKind = "in-sync"       // an in-sync set has changed
	LogOperation     LogKind = "operation"     // a switchover, lock, shutdown or the like has begun or failed
	LogConfiguration LogKind = "configuration" // Generation is active
	LogCommand       LogKind = "command"       // any other change by an operator
)

// LogEntry is one event in the log of a cluster. Each node keeps the entries that it has made.
type LogEntry struct {
	// Time is by the clock of the first node in SeenBy.
	Time time.Time `json:"time"`
	Kind LogKind   `json:"kind"`
	Text string    `json:"text"`
	// By is the user or program that has requested a change.
	By         string `json:"by,omitempty"`
	Node       NodeID `json:"node,omitempty"`
	Unit       string `json:"unit,omitempty"`
	Term       Term   `json:"term,omitempty"`
	Generation uint64 `json:"generation,omitempty"`
	// Operation is the kind of the operation that has begun.
	Operation string `json:"operation,omitempty"`
	// Lost is the master whose loss has caused an election.
	Lost NodeID `json:"lost,omitempty"`
	// Since is when the services were last known to work, for LogMaster and LogServing. It is zero if that is not known.
	Since  time.Time `json:"since,omitzero"`
	SeenBy []NodeID  `json:"seen_by"`
	// Group is set only by cssc log, for an entry of a [[group]].
	Group string `json:"group,omitempty"`
	// Outage is set for LogOutage until the entry is stored.
	Outage Outage `json:"-"`
}
