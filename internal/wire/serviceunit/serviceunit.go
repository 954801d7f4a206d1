// Package serviceunit holds what the agent and package units, which do not import each other, exchange about the units of
// [[service]] entries.
package serviceunit

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

// StartCommand returns the command that starts a unit of a level. The units of addresses and resources are no services.
func StartCommand(unit string) string {
	if strings.HasPrefix(unit, names.UnitPrefix) && unit != names.IPVSUnit {
		return advice.Sync
	}

	return fmt.Sprintf(advice.StartService, quotedName(unit))
}

// StopCommand returns the command that stops a service on all nodes.
func StopCommand(unit string) string { return advice.StopService + quotedName(unit) }

// RemoveCommand returns the command that removes a service from the cluster.
func RemoveCommand(unit string) string { return advice.RemoveService + quotedName(unit) }

// RestartCommand returns the command that restarts a service.
func RestartCommand(unit string) string { return advice.RestartService + quotedName(unit) }

// DemoteStep returns the line of a plan for a primary that is stopped or restarted.
func DemoteStep(unit, node string) string {
	return fmt.Sprintf("%s is primary on %s, so its demote callbacks are called first", unit, node)
}

func quotedName(unit string) string {
	if short := strings.TrimSuffix(unit, ".service"); !strings.Contains(short, ".") {
		unit = short
	}

	return shell.Quote(unit)
}

// Entry attaches a unit to a target.
type Entry struct {
	Unit   string
	Target levels.Target
}

// List is what a configuration attaches on one node.
type List struct {
	// Group is the [[group]] of the targets, or empty.
	Group   string
	Entries []Entry
	// Stopped are the listed units that must not start. They have no entry.
	Stopped []string
	// Foreign has the group of each unit that another group lists.
	Foreign map[string]string
	// IsWitness means that the node is not eligible. It need not have the units.
	IsWitness bool
}

// State describes a unit on one node, as it would be with a [List].
type State struct {
	// Unit is the name of the unit, also if it was asked for by an alias.
	Unit string
	// Obstacle says why the unit cannot be attached and what to do, or is empty.
	Obstacle string
	// IsActive means that the unit runs or starts. Dependents are the active units that stop with it.
	IsActive   bool
	Dependents []string
	// Needs are the units with which it stops, by Requires=, BindsTo= or PartOf=.
	Needs []string
	// Listed are the targets that the list gives the unit, and Attached those that cssc attach or WantedBy= give it.
	Listed, Attached []levels.Target
	// IsEnabled means that a link starts the unit unless it is listed.
	IsEnabled bool
	// IsGenerated means that a generator writes the unit and its links, so that systemctl cannot disable it.
	IsGenerated bool
}

// StartsJobs reports whether the unit starts a service that does its work and ends.
func StartsJobs(unit string) bool {
	return strings.HasSuffix(unit, ".timer") || strings.HasSuffix(unit, ".path")
}
