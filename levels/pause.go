package levels

import (
	"time"
)

// The limits of PauseRequest.Length.
const (
	MinPause = time.Second
	MaxPause = 24 * time.Hour
)

// PauseRequest asks to pause the cluster for Length from now. It replaces a pause that is in effect.
type PauseRequest struct {
	Length     time.Duration
	Reason, By string
}

// PauseResult describes a pause that a quorum has stored.
type PauseResult struct {
	Until time.Time
	// Missed are the voters and eligible nodes that have not confirmed it. They are too few to elect a master.
	Missed []NodeID
}

// PauseView describes the pause that is in effect.
type PauseView struct {
	// Master is the only node that can be master until the end.
	Master NodeID    `json:"master"`
	By     string    `json:"by"`
	Reason string    `json:"reason,omitempty"`
	Since  time.Time `json:"since"`
	Until  time.Time `json:"until"`
	// Obstacle says why the master would refuse a resume, and what to do instead. It is usually empty.
	Obstacle string `json:"obstacle,omitempty"`
}

// MovesRoles reports whether the purpose of the operation is to take a role from a node. A pause refuses those.
func (o OperationKind) MovesRoles() bool {
	return o == OperationSwitchover || o == OperationDisqualify || o == OperationRollingReboot
}
