package clusterview

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/levels"
)

// oldestMinor is the oldest release, 0.7, that can run beside this one.
const oldestMinor = 7

// isTooOld reports whether gossip shows a live node whose release cannot run beside this one. The suffix of a build does not count.
// Releases 0.1 and 0.2 may have no number, and call themselves "devel" or by their commit.
func (b *builder) isTooOld(node levels.NodeID) bool {
	state := b.gossipState(node)
	if !state.Alive || state.Version == "" || state.Version == b.Version {
		return false
	}
	var major, minor int
	_, err := fmt.Sscanf(strings.TrimPrefix(state.Version, "v"), "%d.%d", &major, &minor)

	return err != nil || major == 0 && minor < oldestMinor
}
