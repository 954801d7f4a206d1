package migration

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// Process is a process of the old tool.
type Process struct {
	PID uint32 `json:"pid"`
	// Group is the path of its control group.
	Group     string   `json:"group"`
	Arguments []string `json:"arguments,omitempty"`
	// UnitFileState is systemd's word for the file of Service, such as "enabled" or "generated".
	UnitFileState string `json:"unit_file_state,omitempty"`
	// IsMain marks the main process of a Service that can be disabled, and enabled again.
	IsMain bool `json:"main,omitempty"`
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

// FileOption returns the value of keepalived's option -f, or "".
func (p *Process) FileOption() (file string) {
	for i, argument := range p.Arguments {
		value, isFound := strings.CutPrefix(argument, "--use-file")
		if isFound {
			value = strings.TrimPrefix(value, "=")
		} else if letters, isShort := strings.CutPrefix(argument, "-"); isShort {
			value, isFound = strings.CutPrefix(strings.TrimLeft(letters, "CDdGIlnPRVXx"), "f") // those options take no value
		}
		if isFound && value != "" {
			file = value
		} else if isFound && i+1 < len(p.Arguments) {
			file = p.Arguments[i+1]
		}
	}

	return file
}

// FindMain returns the main process of the one service that has all these processes. Of several services, it is unknown which one has
// the addresses.
func FindMain(all []Process) (_ Process, exists bool) {
	main, exists := lists.Find(all, func(p Process) bool { return p.IsMain })

	return main, exists && !slices.ContainsFunc(all, func(p Process) bool { return p.Service() != main.Service() })
}
