package diagnose

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// maxNamedNodes limits the nodes that the text about a network names.
const maxNamedNodes = 5

// silentPath is a direction between two nodes in which a network delivers nothing.
type silentPath struct{ from, to levels.NodeID }

// NetworkFaults describes each network that fails between nodes that reach each other on another one.
func NetworkFaults(status *levels.Status) (list []string) {
	silent := map[int][]silentPath{}
	for i := range status.Nodes {
		for _, network := range status.Nodes[i].Networks {
			for _, from := range network.Silent {
				silent[network.Network] = append(silent[network.Network], silentPath{from, status.Nodes[i].Node})
			}
		}
	}
	for _, network := range slices.Sorted(maps.Keys(silent)) {
		paths := silent[network]
		involved := lists.Without(status.Nodes, func(n levels.NodeView) bool {
			return !slices.ContainsFunc(paths, func(p silentPath) bool { return p.has(n.Node) })
		})
		text := fmt.Sprintf("network %d %s; another network carries the traffic", network, describePaths(involved, network, paths))
		if at := slices.IndexFunc(involved, func(n levels.NodeView) bool { return !n.InStep }); at >= 0 {
			text += fmt.Sprintf("; %s has another configuration", involved[at].Node)
		}
		list = append(list, text)
	}

	return list
}

func networkProblems(status *levels.Status) (list []levels.Problem) {
	for _, fault := range NetworkFaults(status) {
		list = append(list, advise(advice.NetworkSilent, fault))
	}

	return list
}

func (p silentPath) has(node levels.NodeID) bool { return p.from == node || p.to == node }

// describePaths says where a network fails. A node that all paths have in common is the likely cause, so it comes first.
func describePaths(involved []levels.NodeView, network int, paths []silentPath) string {
	common := slices.IndexFunc(involved, func(n levels.NodeView) bool {
		return !slices.ContainsFunc(paths, func(p silentPath) bool { return !p.has(n.Node) })
	})
	if common < 0 {
		return "is down between " + someNodes(NodeNames(involved, func(levels.NodeView) bool { return true }))
	}
	node := involved[common]
	others := someNodes(NodeNames(involved, func(n levels.NodeView) bool { return n.Node != node.Node }))
	name := string(node.Node)
	if at := slices.IndexFunc(node.Networks, func(n levels.NetworkView) bool { return n.Network == network }); at >= 0 {
		name += " (" + node.Networks[at].Address + ")"
	}
	switch {
	case !slices.ContainsFunc(paths, func(p silentPath) bool { return p.from == node.Node }):
		return fmt.Sprintf("delivers nothing to %s from %s", name, others)
	case !slices.ContainsFunc(paths, func(p silentPath) bool { return p.to == node.Node }):
		return fmt.Sprintf("delivers nothing from %s to %s", name, others)
	default:
		return fmt.Sprintf("is down between %s and %s", name, others)
	}
}

func someNodes(nodes []levels.NodeID) string { return JoinFirst(nodes, maxNamedNodes) }

// networkReasons describes each network of a live node that has several.
func networkReasons(status *levels.Status, node levels.NodeView) []Reason {
	if !node.Alive {
		return nil
	}
	var list []Reason
	for _, network := range node.Networks {
		deaf := NodeNames(status.Nodes, func(other levels.NodeView) bool {
			return slices.ContainsFunc(other.Networks, func(n levels.NetworkView) bool {
				return n.Network == network.Network && slices.Contains(n.Silent, node.Node)
			})
		})
		var faults []string
		if len(network.Silent) > 0 {
			faults = append(faults, "receives nothing from "+someNodes(network.Silent))
		}
		if len(deaf) > 0 {
			faults = append(faults, "does not reach "+someNodes(deaf))
		}
		front := fmt.Sprintf("on network %d (%s), %s ", network.Network, network.Address, node.Node)
		if len(faults) == 0 {
			list = append(list, good("network", fmt.Sprintf("network %d (%s) shows no fault", network.Network, network.Address)))
		} else {
			list = append(list, bad("network", levels.ProblemNetworkSilent, front+strings.Join(faults, " and "), advice.Doctor))
		}
	}

	return list
}
