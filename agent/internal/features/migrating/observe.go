package migrating

import (
	"context"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/internal/migration"
)

// observe returns the state of this node without its record and ports.
func (f *Feature) observe(ctx context.Context, tool migration.Tool) (report migration.Report, err error) {
	active := f.Config()
	if active == nil {
		return report, core.ErrJustStarted
	}
	report.HasAddresses = len(active.Addresses) > 0
	if report.Units, err = f.ports.Units.Read(ctx, tool.Units); err != nil {
		return report, err
	}
	if report.Claims, err = f.ports.Units.HasAddressUnit(ctx); err != nil {
		return report, err
	}
	if tool.RunsServices && !report.Claims {
		if report.Claims, err = f.ports.Units.HasResourceUnit(ctx); err != nil {
			return report, err
		}
	}
	report.IPs, err = f.ports.Units.IPs()

	return report, err
}

// findOutside returns the processes of the old tool that a move would leave running. Those beside its own unit, or beside the cluster's
// addresses, are taken to have another purpose.
func (f *Feature) findOutside(ctx context.Context, tool migration.Tool, report *migration.Report) ([]migration.Process, error) {
	isBeforeMove := report.Record == nil && !report.HasAddresses
	if f.ports.Processes == nil || tool.Program == "" || !isBeforeMove || report.IsActive() {
		return nil, nil
	}

	return f.ports.Processes.Processes(ctx, tool.Program)
}
