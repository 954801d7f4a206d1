package layout

import (
	"strings"

	"github.com/cssc-ha/cssc/internal/base/names"
)

// IsAddress reports whether the unit holds addresses.
func IsAddress(unit string) bool {
	return strings.HasPrefix(unit, names.AddressPrefix) || strings.HasPrefix(unit, names.SharedPrefix)
}

func isResource(unit string) bool {
	return strings.HasPrefix(unit, names.ResourcePrefix) || strings.HasPrefix(unit, names.MonitorPrefix)
}

// IsGenerated reports whether the unit is one of an [[address]] or a [[resource]].
func IsGenerated(unit string) bool { return IsAddress(unit) || isResource(unit) }

// IsStorage reports whether services may keep their files on the unit. Any resource may be a disk.
func IsStorage(unit string) bool { return strings.HasSuffix(unit, ".mount") || isResource(unit) }

// IsService tells the members that clients use from those on which such members depend.
func IsService(unit string) bool { return !IsAddress(unit) && !IsStorage(unit) }

// ServesAddresses reports whether the unit only sets up what goes with the addresses, and has no clients.
func ServesAddresses(unit string) bool {
	return unit == names.RoutesUnit || names.IsInstance(unit, names.HooksUnit)
}

// ResourceOf returns the unit of the resource that a monitor is bound to, or "".
func ResourceOf(unit string) string {
	if name, isMonitor := strings.CutPrefix(unit, names.MonitorPrefix); isMonitor {
		return names.ResourcePrefix + name
	}

	return ""
}
