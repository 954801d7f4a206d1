package config

import (
	"fmt"

	"github.com/cssc-ha/cssc/internal/base/advice"
)

// checkRequireStopped warns if nothing but an operator can prove that this node has stopped. Each node checks itself, because
// the watchdog is a local setting.
func (r *reader) checkRequireStopped() {
	c := &r.config
	self := c.Levels.Node
	if !c.Mastership.RequireStopped || !c.Levels.Eligible || c.ClusterOfOne() || c.Mastership.Watchdog != "" || len(c.FenceMethods(self)) > 0 {
		return
	}
	c.Warnings = append(c.Warnings, Problem{Key: "mastership.require_stopped", Text: fmt.Sprintf(advice.OnlyOperatorProvesStop, self)})
}
