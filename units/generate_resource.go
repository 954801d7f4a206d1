package units

import (
	"strings"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
)

const (
	resourceDropIn = "50-cssc-resource.conf"
)

// Resource is a resource that only a node with the role of the target has.
type Resource struct {
	// Unit starts and stops the resource, Monitor is the unit that monitors it.
	Unit, Monitor string
	Target        levels.Target
	// OrderOnly leaves out the membership. A node that is no longer eligible still has to stop its resources in order.
	OrderOnly bool
	// IsIndependent means that it needs no other resource, and that none needs it.
	IsIndependent bool
	// Group is the [[group]] of the target, or empty.
	Group string
}

// GenerateResources renders what makes the units of the resources members of their targets. Each resource needs the one
// before it at the same target. The keys are paths as in [Generated].
func GenerateResources(resources []Resource) map[string]string {
	const head = madeFromConfig + ".\n[Unit]\n"
	out := map[string]string{}
	wanted := map[string]string{}
	last := map[string]string{}
	for _, r := range resources {
		target := targetUnitOf(r.Group, r.Target)
		if before := last[target]; !r.IsIndependent {
			last[target] = r.Unit
			if before != "" {
				out[r.Unit+".d/"+resourceDropIn] = head + "Requires=" + before + "\nAfter=" + before + "\n"
			}
		}
		if !r.OrderOnly {
			wanted[target] += "Wants=" + r.Unit + " " + r.Monitor + "\n"
		}
	}
	for target, lines := range wanted {
		out[target+".d/"+resourceDropIn] = head + lines
	}

	return out
}

// isResource reports whether the unit stops a resource. Without its stop command a file system, for example, would stay
// mounted while the unit is inactive, so that command is not killed.
func isResource(unit string) bool { return strings.HasPrefix(unit, names.ResourcePrefix) }

// isGeneratedMember reports whether cssc-generator itself has made the unit a member of a target.
func isGeneratedMember(unit string) bool {
	return addressunit.Is(unit) || isResource(unit) || strings.HasPrefix(unit, names.MonitorPrefix)
}
