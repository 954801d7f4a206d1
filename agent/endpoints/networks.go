package endpoints

import (
	"strconv"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// exportNetworks exports a gauge for each network of a node that has several.
func exportNetworks(to exporter, s *levels.Status) {
	silent := to.gauges("cssc_network_silent_nodes",
		"Live nodes whose messages reach this node on other networks only.", "network", "address")
	for _, network := range diagnose.FindNode(s.Nodes, s.Node).Networks {
		silent(float64(len(network.Silent)), strconv.Itoa(network.Network), network.Address)
	}
}
