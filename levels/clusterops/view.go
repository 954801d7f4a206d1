package clusterops

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

// Operations returns the cluster-wide operations that this node has coordinated, oldest first. The
// one in progress is the last.
func (m *Machine) Operations() []levels.OperationView {
	views := slices.Clone(m.ended)
	if m.plan != nil && m.planChecked {
		views = append(views, m.planView())
	}

	return views
}

// HasPlan reports whether a cluster-wide operation is in progress, or was when the agent stopped.
func (m *Machine) HasPlan() bool { return m.plan != nil }

// Describe returns the state as text for logs and golden files.
func (m *Machine) Describe() string {
	var text strings.Builder
	fmt.Fprintf(&text, "%s: master %s", m.config.Self, m.masterName())
	if m.cluster.IsMaster {
		text.WriteString(", with a valid lease")
	}
	text.WriteString("\n")
	if m.plan != nil {
		fmt.Fprintf(&text, "  operation %d: %v, %s\n", m.plan.ID, m.plan.Kind, m.planStep())
		for i := range m.plan.Items {
			item := &m.plan.Items[i]
			fmt.Fprintf(&text, "    %d %v %s: %v", item.Group, item.Action, item.Node, item.State)
			if item.Reason != "" {
				text.WriteString(", " + item.Reason)
			}
			text.WriteString("\n")
		}
	}
	for _, view := range m.ended {
		fmt.Fprintf(&text, "  operation %d: %v %v after %v",
			view.ID, view.Kind, view.Result, view.Ended.Sub(view.Started).Round(time.Millisecond))
		if view.Error != "" {
			text.WriteString(": " + view.Error)
		}
		text.WriteString("\n")
	}

	return text.String()
}
