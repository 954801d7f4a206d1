package levels

// Succession says whether two voters with two_node = "fence" or "available" can fail over by themselves.
type Succession struct {
	// Master is the master, or without one the other voter. Successor is the node that would take over from it.
	Master    NodeID `json:"master"`
	Successor NodeID `json:"successor"`
	// Ready reports that the successor has the right to do so, and a working device or probe. Otherwise Why says what is missing.
	Ready bool   `json:"ready"`
	Why   string `json:"why,omitempty"`
	// ByProbe reports two_node = "available": Successor powers nothing off, and takes over if nobody answers for the master's address.
	ByProbe bool `json:"by_probe,omitempty"`
	// Probe is set with ByProbe.
	Probe ProbeState `json:"probe,omitempty"`
	// Fencing reports that this node is trying to power off Master.
	Fencing bool `json:"fencing,omitempty"`
}

// ProbeState is what two nodes have found out about the probe for the master's addresses.
type ProbeState string

// The states of the probe. A node takes over only with ProbeWorks.
const (
	ProbeUntested ProbeState = "untested" // no probe has found the master yet
	ProbeWorks    ProbeState = "works"
	ProbeBlind    ProbeState = "blind" // the master has never answered, or a takeover could damage data
)
