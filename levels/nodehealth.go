package levels

// Some services and checks belong to the node, and not to one group. The machine of the default group runs and restarts them. Those of
// the other groups get its findings with ChecksObserved, so that each moves its own role, and none touches the units.

// NodeHealth is what the other groups of a node tell the machine of one group.
type NodeHealth struct {
	// Units are the services and resources of the node. Only a named group gets them.
	Units []NodeUnit `json:",omitempty"`
	// HasClients tells the default group that the node is the master of another one.
	HasClients bool `json:",omitempty"`
}

// NodeUnit is the state of a service or resource of the node.
type NodeUnit struct {
	Unit string
	// Fault is zero unless the unit itself has one. Its checks are reported as checks.
	Fault Fault `json:",omitzero"`
	// Outage and OutageText are empty while it runs.
	Outage     OutageKind `json:",omitempty"`
	OutageText string     `json:",omitempty"`
	// RestartMayHelp means that the default group has yet to find out whether a restart ends its fault.
	RestartMayHelp bool `json:",omitempty"`
}
