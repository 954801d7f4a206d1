package serviceunit

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// The kinds of findings beside those of units.FindingKind.
const (
	FindingAddress = "address" // a service cannot bind an address, or a setting of the address has no effect
	FindingDisk    = "disk"    // two nodes may mount one disk
	FindingData    = "data"    // each node has its own data, unless the group has an in-sync set
	FindingCheck   = "check"   // the check of a unit asks another machine
)

// FindingOutside is units.FindingOutside: the work of a service does not stop with its unit.
const FindingOutside = "outside"

// Finding is something that keeps the cluster from protecting a service on one node.
type Finding struct {
	Kind string `json:"kind"`
	// Subject is a unit, or a key of the configuration.
	Subject string `json:"subject"`
	Text    string `json:"text"`
	// Path is the folder of a FindingData, if it is known.
	Path string `json:"path,omitempty"`
}

// Holds reports whether the status of the group, which may be nil, leaves the finding standing. The in-sync set of cssc's PostgreSQL
// covers no other service's files, and that of a replicated disk no folder beside the disk.
func (f Finding) Holds(status *levels.Status) bool {
	return f.Kind != FindingData || status == nil || !slices.ContainsFunc(status.Replication, func(set levels.ReplicationView) bool {
		return set.Component != "postgresql" && (f.Path == "" || !strings.HasPrefix(set.Component, "drbd-"))
	})
}
