package levels

import "time"

// MinRunTime is how long a unit without a check must stay active to count as started. With Type=simple, it is active before it has read
// its files.
const MinRunTime = time.Second

// ServiceState says how a service is on one node. Later versions may add states.
type ServiceState string

// The states of a service.
const (
	ServiceStarting ServiceState = "starting"
	ServiceRunning  ServiceState = "running"
	ServiceStopping ServiceState = "stopping"
	ServiceStopped  ServiceState = "stopped"
	ServiceFailed   ServiceState = "failed"  // it has failed, or one of its checks fails
	ServiceUnknown  ServiceState = "unknown" // its node has not answered, or one of its checks has no verdict
)

// ServiceKind says what a service is. Later versions may add kinds.
type ServiceKind string

// The kinds of services.
const (
	ServiceUnit      ServiceKind = "unit"
	ServiceAddress   ServiceKind = "address"
	ServiceResource  ServiceKind = "resource"
	ServiceComponent ServiceKind = "component"
)

// ServiceView describes a member of a lasting target, or an unhealthy component, on one node.
type ServiceView struct {
	// Name is that of the unit, the resource or the component, or the address.
	Name string      `json:"name"`
	Kind ServiceKind `json:"kind"`
	Unit string      `json:"unit,omitempty"`
	// Node is empty in the list of a cluster if the service runs nowhere.
	Node   NodeID       `json:"node,omitempty"`
	Target Target       `json:"target"`
	State  ServiceState `json:"state"`
	Reason string       `json:"reason,omitempty"`
	// Wanted means that the service should run on the node now, Optional that the node serves without it.
	Wanted   bool `json:"wanted"`
	Optional bool `json:"optional,omitempty"`
	// KeptStopped means that the configuration lets no node run the service.
	KeptStopped bool `json:"kept_stopped,omitempty"`
	// EndUnseen means that it is stopped, and may have crashed while no agent was watching.
	EndUnseen bool `json:"end_unseen,omitempty"`
	// Group is set only in the list of a cluster, for a service of a [[group]].
	Group string `json:"group,omitempty"`
}

// ServiceRequest asks a node to start one of its units.
type ServiceRequest struct {
	// Node is empty for the node that is asked.
	Node NodeID
	Unit string
	// Restart also restarts a unit that runs.
	Restart bool
	// By is the user or program that requests it.
	By string
	// Reason is recorded in the log. It may be empty.
	Reason string
}
