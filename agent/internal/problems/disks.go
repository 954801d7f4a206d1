package problems

import "github.com/cssc-ha/cssc/levels"

// ApplyPeerDisks reports the other nodes that cannot save a vote, or are too slow to.
func (*Registry) ApplyPeerDisks([]levels.NodeView) {}
