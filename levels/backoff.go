package levels

// PromoteBackoff keeps this node without a role after a failed promote. Its duration grows with each failure, and is short
// while no other node is a ready master. A retry of promote, an unlock, a successful promote and a boot end it.
type PromoteBackoff struct {
	// Failures is the number of promotes to Role that failed in a row.
	Failures int  `json:"failures"`
	Role     Role `json:"role"`
	// Active means that the node takes no role. It ends at Until.
	Active bool    `json:"active"`
	Until  Instant `json:"until"`
	// Reason is that of the last failure.
	Reason string `json:"reason"`
	// Step has the name and the reason of the first member or callback that has failed then, if one has.
	Step Fault `json:"-"`
	// Since is when the back-off began. IsRecent means that the failure counts as a fault.
	Since    Instant `json:"since,omitempty"`
	IsRecent bool    `json:"recent,omitempty"`
	// LastUntil is set after ResetsCounted. The node takes a role, but goes last until then.
	LastUntil Instant `json:"last_until,omitempty"`
}

// ReasonResets is the reason of the back-off that ResetsCounted begins.
const ReasonResets = "the node was reset with an armed watchdog"
