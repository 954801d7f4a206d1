// Package migration decides how the addresses move from another tool, such as keepalived, to cssc and back.
//
// The agreed configuration says who has them: cssc if it lists addresses, and otherwise the old tool. One change of the
// configuration is therefore the whole move. Next orders the steps of the command around that change. Follow tells an agent with an
// open Record how to make its old tool match the configuration, so that one tool serves even if the command is gone.
package migration

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// Tool is a program that cssc can replace.
type Tool struct {
	Name string
	// Units are stopped in this order, and started in the reverse one.
	Units []string
	// RunsServices means that the tool starts and stops the services itself, so that the agent leaves them alone.
	RunsServices bool
	// Passive is one of Units that refuses jobs, and starts and stops with another one while it is enabled.
	Passive string
	// Program is the name of the tool's processes, if it is often run outside of Units.
	Program string
}

// Tools lists the units that an agent stops and disables for a migration. The only other one is that of FindMain.
func Tools() []Tool {
	return []Tool{
		{Name: "keepalived", Units: []string{"keepalived.service"}, Program: "keepalived"},
		{
			Name: "pacemaker", Units: []string{"pacemaker.service", "corosync-qdevice.service", "corosync.service", "sbd.service"},
			RunsServices: true, Passive: "sbd.service",
		},
	}
}

// FindTool returns the tool of a name.
func FindTool(name string) (_ Tool, exists bool) {
	return lists.Find(Tools(), func(tool Tool) bool { return tool.Name == name })
}

// As returns the tool with all units that a record of it has found. The record may be nil.
func (t Tool) As(record *Record) Tool {
	if record != nil && record.Tool == t.Name && t.Program != "" {
		for _, unit := range record.Found {
			t.Units = lists.AppendNew(slices.Clip(t.Units), unit.Name)
		}
	}

	return t
}
