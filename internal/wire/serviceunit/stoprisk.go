package serviceunit

// StopRisk is work of the master that may outlast a lost lease, and so turns require_stopped on by default.
type StopRisk struct {
	// Subject is a mount unit, or "resource NAME".
	Subject string `json:"subject"`
	// Unit is set for a resource that is no risk if it keeps a process in this unit.
	Unit string `json:"unit,omitempty"`
	// IsDisk means that it uses a disk that other nodes may see.
	IsDisk bool `json:"disk,omitempty"`
	// IsCertain is false if only the master may be able to tell, because it alone sees the disk or runs the resource.
	IsCertain bool `json:"certain,omitempty"`
}
