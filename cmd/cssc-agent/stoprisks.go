package main

import (
	"context"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/resource"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/linux/nodecheck"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/units"
)

// StopRisks lets "cssc-resource disks" look at the disks, which the sandbox of this process hides. If that fails, they stay risks.
func (f configFiles) StopRisks(ctx context.Context, c *config.Config) []serviceunit.StopRisk {
	f.scanning.Lock()
	work := resource.WorkOf(c, nodecheck.RoleMounts("", c))
	f.scanning.Unlock()
	risks := work.Risks(ctx, "")
	if !slices.ContainsFunc(risks, func(risk serviceunit.StopRisk) bool { return risk.IsDisk }) {
		return risks
	}
	ctx, cancel := context.WithTimeout(ctx, agentsTimeout)
	defer cancel()
	seen, err := askProgram[[]serviceunit.StopRisk](ctx, f.system, [2]string{names.ResourceProgram, "disks"}, work, units.Transient{
		Unit: validationUnit(), Description: "Check for shared disks",
		Timeout: agentsTimeout, RunDir: f.runDir,
	})
	if err != nil {
		return risks
	}

	return seen
}

// KeepsProcess is that of units.System.
func (f configFiles) KeepsProcess(ctx context.Context, unit string) bool {
	return f.system.KeepsProcess(ctx, unit)
}
