package levels

// FenceState is what a node has last learned from a fence device.
type FenceState string

// The states of a fence device.
const (
	FenceUnknown   FenceState = "unknown"   // it has not been asked yet
	FenceOn        FenceState = "on"        // it reports that the power is on
	FenceOff       FenceState = "off"       // it reports that the power is off
	FenceReachable FenceState = "reachable" // it answers, but its agent cannot report the power
	FenceFailed    FenceState = "failed"    // its agent has failed or has not ended in time
	FenceMiswired  FenceState = "miswired"  // it does not switch its node, so it is not used
)

// FenceDevice is the state of one [[fence]] entry, as a node that would use it sees it.
type FenceDevice struct {
	// Name is the node that the device switches and the number of its entry, as in "n1/2".
	Name   string     `json:"name"`
	Node   NodeID     `json:"node"`
	Agent  string     `json:"agent"`
	Method int        `json:"method"`
	State  FenceState `json:"state"`
	// Error is the reason for the states failed and miswired.
	Error string `json:"error,omitempty"`
	// CheckedAt is the time of the last result in RFC 3339, or empty.
	CheckedAt string `json:"checked_at,omitempty"`
	// IsChecking means that a check is due or in progress.
	IsChecking bool `json:"checking,omitempty"`
}

// IsUsable reports whether the device has answered, and is not known to switch another machine.
func (d FenceDevice) IsUsable() bool {
	return d.State == FenceOn || d.State == FenceOff || d.State == FenceReachable
}

// FenceAction is what a node does with fence devices.
type FenceAction string

// The actions. A client may request all but FenceActionOff.
const (
	FenceActionOff    FenceAction = "off"
	FenceActionOn     FenceAction = "on"
	FenceActionStatus FenceAction = "status"
	FenceActionTest   FenceAction = "test"
)

// FenceOutcome is the result of an attempt.
type FenceOutcome string

// The outcomes. Only FenceConfirmed says anything about the power of the node.
const (
	FenceRunning     FenceOutcome = "running"
	FenceConfirmed   FenceOutcome = "confirmed"
	FenceUnconfirmed FenceOutcome = "failed"
	FenceCanceled    FenceOutcome = "canceled"
	FenceInterrupted FenceOutcome = "interrupted" // the agent or its node has stopped meanwhile
)

// FenceAttempt is the record of one attempt to switch a node off or on, or of one test of its wiring.
type FenceAttempt struct {
	// ID counts the attempts of Node, which makes them. Target is the node that is switched.
	ID     uint64      `json:"id"`
	Node   NodeID      `json:"node"`
	Target NodeID      `json:"target"`
	Action FenceAction `json:"action"`
	Cause  string      `json:"cause"`
	Term   Term        `json:"term"`
	// StartedAt is in RFC 3339.
	StartedAt string       `json:"started_at"`
	TookUSec  int64        `json:"took_usec"`
	Outcome   FenceOutcome `json:"outcome"`
	Error     string       `json:"error,omitempty"`
	// Steps are the runs of fence agents that have ended, in that order.
	Steps []FenceStep `json:"steps"`
}

// FenceStep is one run of a fence agent.
type FenceStep struct {
	Device   string      `json:"device"`
	Agent    string      `json:"agent"`
	Action   FenceAction `json:"action"`
	TookUSec int64       `json:"took_usec"`
	// State is the state of the device afterwards.
	State FenceState `json:"state"`
	Error string     `json:"error,omitempty"`
	// Effect is set for a confirmed power-off.
	Effect FenceEffect `json:"effect,omitempty"`
}

// FenceEffect says what a confirmed power-off has done to the machine.
type FenceEffect string

// The effects.
const (
	FenceSwitchedOff    FenceEffect = "switched-off"     // the machine ran, and has lost its memory
	FenceWasOff         FenceEffect = "was-off"          // the hardware had no power already
	FenceOffOrSuspended FenceEffect = "off-or-suspended" // the device is not known to have stopped it, so a power-on may resume it
)

// FenceRequest asks a node to check its devices, to test the wiring of a node, or to switch a node on.
type FenceRequest struct {
	Action FenceAction
	// Node is empty for FenceActionStatus.
	Node NodeID
	// Method limits a test to one method, unless it is 0.
	Method int
	// DryRun only checks that the request would be accepted.
	DryRun bool
	// By names the caller.
	By string
}
