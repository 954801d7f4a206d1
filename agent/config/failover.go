package config

import "github.com/cssc-ha/cssc/internal/base/lists"

// CanFailOver reports whether more than one node may be master.
func (c Config) CanFailOver() bool {
	return lists.Count(c.Nodes, func(node Node) bool { return node.Eligible }) > 1
}
