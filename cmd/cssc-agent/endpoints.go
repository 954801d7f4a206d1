package main

import "github.com/cssc-ha/cssc/agent/endpoints"

// endpointSource implements endpoints.Source and endpoints.Groups with the agent.
type endpointSource struct {
	*backend

	node *node
}

// Group returns nil while the group does not run.
func (e endpointSource) Group(name string) endpoints.Source {
	found, _ := e.node.machine.groups.Load(name)
	if n, runs := found.(*node); runs {
		return endpointSource{&n.backend, n}
	}

	return nil
}

// Traffic returns the traffic counters of the connection to the other nodes; all are zero in a
// cluster of one.
func (e endpointSource) Traffic() endpoints.Traffic {
	if node := e.node.peerNode.Load(); node != nil {
		return endpoints.Traffic(node.Stats())
	}

	return endpoints.Traffic{}
}
