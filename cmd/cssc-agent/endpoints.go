package main

import (
	"github.com/cssc-ha/cssc/agent/endpoints"
	"github.com/cssc-ha/cssc/serfcmm"
)

// endpointSource implements endpoints.Source with the agent.
type endpointSource struct {
	*backend

	peerNode func() *serfcmm.Node
}

// Traffic returns the traffic counters of the connection to the other nodes; all are zero in a
// cluster of one.
func (e endpointSource) Traffic() endpoints.Traffic {
	if node := e.peerNode(); node != nil {
		return endpoints.Traffic(node.Stats())
	}

	return endpoints.Traffic{}
}
