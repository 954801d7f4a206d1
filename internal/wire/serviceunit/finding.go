package serviceunit

// The kinds of findings beside those of units.FindingKind.
const (
	FindingAddress = "address" // a service cannot bind an address, or a setting of the address has no effect
	FindingDisk    = "disk"    // two nodes may mount one disk
	FindingStop    = "stop"    // the next master waits for a proof that the work has stopped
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
}
