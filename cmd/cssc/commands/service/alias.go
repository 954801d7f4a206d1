package service

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/edit"
)

// ownName resolves an alias by the systemd of this node. The status has a running unit only by its own name.
func ownName(ctx context.Context, a *cli.App, unit string) string {
	ctx, cancel := context.WithTimeout(ctx, cli.SystemTimeout)
	defer cancel()
	found, _ := a.Units.Inspect(ctx, unit) // the command then reports an unknown service

	return cmp.Or(found.Unit, unit)
}

// listedName returns the name by which a [[service]] lists the unit of an argument, or else the argument.
func listedName(ctx context.Context, a *cli.App, argument string) string {
	recovery := a.Levels().Recovery
	listed := slices.Concat(append(slices.Collect(maps.Values(recovery.Listed)), recovery.Stopped)...)
	unit, err := edit.ServiceUnit("", argument)
	if err != nil || len(listed) == 0 || slices.Contains(listed, unit) {
		return argument
	}
	unit = ownName(ctx, a, unit)
	for _, name := range slices.Sorted(slices.Values(listed)) {
		if ownName(ctx, a, name) == unit {
			return name
		}
	}

	return argument
}
