package migrating

import (
	"context"
	"path"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/migration"
)

// observe returns the state of this node without its record and ports.
func (f *Feature) observe(ctx context.Context, tool migration.Tool) (report migration.Report, err error) {
	if f.Config() == nil {
		return report, core.ErrJustStarted
	}
	// A group loads a configuration after the cluster, also one without addresses.
	report.HasAddresses = slices.ContainsFunc(f.WithGroups(), func(h *host.Host) bool { return len(h.Config().Merged().Addresses) > 0 })
	if err = f.findTool(ctx, tool, &report); err != nil {
		return report, err
	}
	if report.Claims, err = f.ports.Units.HasAddressUnit(ctx); err != nil {
		return report, err
	}
	if tool.RunsServices { // a count that has dropped is followed by the stored configuration, so the order matters
		isPrepared := f.Facts.Applies.Load() > 0
		if report.IsApplying, err = tasks.Get(ctx, f.Tasks, func() bool { return isPrepared || f.Facts.AwaitsConfiguration }); err != nil {
			return report, err
		}
	}
	if tool.RunsServices && !report.Claims {
		if report.Claims, err = f.ports.Units.HasResourceUnit(ctx); err != nil {
			return report, err
		}
	}
	if report.IPs, err = f.ports.Units.IPs(); err == nil && f.ports.Loopback != nil {
		report.Loopback, err = f.ports.Loopback()
	}

	return report, err
}

// findTool sets Units, File and Outside: from the record, or before a move from the old tool's processes. Those beside its usual unit,
// or beside the cluster's addresses, are taken to have another purpose.
func (f *Feature) findTool(ctx context.Context, tool migration.Tool, report *migration.Report) (err error) {
	record := f.record.Load()
	if record != nil {
		report.File = record.File
	}
	report.Units, err = f.ports.Units.Read(ctx, tool.As(record).Units)
	if err != nil || record != nil || report.HasAddresses || f.ports.Processes == nil || tool.Program == "" {
		return err
	}
	within := "-.slice"
	if report.IsActive() {
		within = tool.Units[0]
	}
	all, err := f.ports.Processes.Processes(ctx, within, tool.Program)
	main, isFound := migration.FindMain(all)
	if file := main.FileOption(); isFound && file != "" {
		report.File = path.Join("/", file)
	}
	switch {
	case err != nil || report.IsActive():
	case isFound && !strings.HasPrefix(main.Service(), names.UnitPrefix):
		report.Units, err = f.ports.Units.Read(ctx, lists.AppendNew(slices.Clip(tool.Units), main.Service()))
	default:
		report.Outside = all
	}

	return err
}
