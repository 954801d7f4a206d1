package diagnose

import (
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// CompleteOutage takes the cause from the text of an outage that version 0.3 or 0.4 has reported. It leaves any other outage unchanged.
// isPing reports whether the check with that name is a ping of the node.
func CompleteOutage(outage levels.Outage, isPing func(name string) bool) levels.Outage {
	if outage.Kind != "" || outage.Text == "" {
		return outage
	}
	outage.Kind = levels.OutageFailure
	node, cause, hasNode := strings.Cut(outage.Text, ": ")
	if !hasNode || strings.Contains(node, " ") {
		return outage
	}
	name, state, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(cause, "check "), "component "), " ")
	switch outage.Node, outage.Name = levels.NodeID(node), name; {
	case strings.HasPrefix(state, "was stopped, but not by the agent"):
		outage.Kind = levels.OutageStopped
	case state == "has no verdict":
		outage.Kind = levels.OutageDoubt
	case state == "fails" && isPing(name):
		outage.Kind = levels.OutagePing
	case state == "fails":
		outage.Kind = levels.OutageCheck
	}

	return outage
}
