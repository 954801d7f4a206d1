package standby

import (
	"fmt"
	"hash/fnv"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// Finding is a defect that one node has found on another, or on itself. Its values are sent to other nodes.
type Finding byte

// The findings. They are no hexadecimal digits.
const (
	PortClosed Finding = 'P'
	StateLags  Finding = 'S'
)

// maxFindings limits what one node publishes, because gossip has little room.
const maxFindings = 6

// entry returns the finding, followed by a digest of the name.
func (f Finding) entry(node levels.NodeID) string {
	digest := fnv.New32a()
	_, _ = digest.Write([]byte(node)) // cannot fail

	return fmt.Sprintf("%c%08x", f, digest.Sum32())
}

// IsIn reports whether a result of Watch.Findings, which may be cut short, has this finding for the node.
func (f Finding) IsIn(findings string, node levels.NodeID) bool {
	return strings.Contains(findings, f.entry(node))
}
