package levels

// GroupView sums up the status of a [[group]] on this node. The whole status has a bus name of its own.
type GroupView struct {
	Name   string `json:"name"`
	Master NodeID `json:"master"`
	Vice   NodeID `json:"vice"`
	Term   Term   `json:"term"`
	// State and Role are those of this node in the group. It is down until the group has started here.
	State NodeState `json:"state"`
	Role  Role      `json:"role"`
	// IsServing is the result of Status.IsServing.
	IsServing bool      `json:"serving"`
	Outage    string    `json:"outage,omitempty"`
	Diagnosis []Problem `json:"diagnosis,omitempty"`
}
