package config

import "github.com/cssc-ha/cssc/internal/base/lists"

// CanFailOver reports whether more than one node may be master.
func (c Config) CanFailOver() bool {
	return lists.Count(c.Nodes, func(node Node) bool { return node.Eligible }) > 1
}

// InfersRequireStopped reports whether require_stopped follows from the master's disks and resources, because no file sets it.
func (c Config) InfersRequireStopped() bool {
	return !c.Mastership.RequireStopped && !c.Mastership.TrustsLease && !c.IsAvailable() && c.Levels.Eligible && c.CanFailOver()
}
