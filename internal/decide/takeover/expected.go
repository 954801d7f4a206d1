package takeover

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// MarkExpected marks the failures of checks that pass on one node only, unless the master has them too. They still keep the role from
// moving to their node, but need no operator. It replaces the lists that it changes, which the status may share.
func MarkExpected(status *levels.Status, checks []string) {
	if len(checks) == 0 {
		return
	}
	master := Cluster{Nodes: status.Nodes}.find(status.Master)
	mark := func(faults []levels.Fault) []levels.Fault {
		faults = slices.Clone(faults)
		for i, fault := range faults {
			isSame := func(other levels.Fault) bool { return other.Kind == fault.Kind && other.Name == fault.Name }
			faults[i].IsExpected = fault.Kind == levels.FaultCheck && slices.Contains(checks, fault.Name) &&
				!slices.ContainsFunc(master.Faults, isSame)
		}

		return faults
	}
	status.Faults = mark(status.Faults)
	status.Nodes = slices.Clone(status.Nodes)
	for i := range status.Nodes {
		status.Nodes[i].Faults = mark(status.Nodes[i].Faults)
	}
}

// Unexpected returns the faults that need an operator.
func Unexpected(faults []levels.Fault) []levels.Fault {
	return lists.Without(faults, func(fault levels.Fault) bool { return fault.IsExpected })
}

// HasPresentFault leaves out the mark of a failed start, which must not keep a node from trying when no other can serve.
func HasPresentFault(faults []levels.Fault) bool {
	return slices.ContainsFunc(faults, func(fault levels.Fault) bool { return fault.Kind != levels.FaultStart })
}
