package migration

import "strings"

// Process is a process of the old tool on a node where none of the tool's units runs, as in a container.
type Process struct {
	PID uint32 `json:"pid"`
	// Group is the path of its control group.
	Group     string   `json:"group"`
	Arguments []string `json:"arguments,omitempty"`
	// UnitFileState is systemd's word for the file of Service, such as "enabled" or "generated".
	UnitFileState string `json:"unit_file_state,omitempty"`
}

// Service returns the node's service to which the process belongs, or "". A container may have its own services below that.
func (p *Process) Service() string {
	for name := range strings.SplitSeq(strings.TrimPrefix(p.Group, "/"), "/") {
		if strings.HasSuffix(name, ".service") {
			return name
		} else if !strings.HasSuffix(name, ".slice") {
			break
		}
	}

	return ""
}
