package main

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/cmd/cssc/edit"
)

// ownName resolves an alias by the systemd of this node. The status has a running unit only by its own name.
func (a *app) ownName(ctx context.Context, unit string) string {
	ctx, cancel := context.WithTimeout(ctx, systemTimeout)
	defer cancel()
	found, _ := a.inspect(ctx, unit) // the command then reports an unknown service

	return cmp.Or(found.Unit, unit)
}

// listedName returns the name by which a [[service]] lists the unit of an argument, or else the argument.
func (a *app) listedName(ctx context.Context, argument string) string {
	recovery := a.levels().Recovery
	listed := slices.Concat(append(slices.Collect(maps.Values(recovery.Listed)), recovery.Stopped)...)
	unit, err := edit.ServiceUnit("", argument)
	if err != nil || len(listed) == 0 || slices.Contains(listed, unit) {
		return argument
	}
	unit = a.ownName(ctx, unit)
	for _, name := range slices.Sorted(slices.Values(listed)) {
		if a.ownName(ctx, name) == unit {
			return name
		}
	}

	return argument
}
