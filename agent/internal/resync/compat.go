package resync

import (
	"context"

	"github.com/cssc-ha/cssc/levels"
)

// typedUnits is agent.TypedUnits.
type typedUnits interface {
	TypedUnstartable(ctx context.Context, units []string) ([]levels.Problem, error)
}

// unstartableUnits takes the texts of an agent.Units without that extension, as written for version 0.2, for those of that release.
func unstartableUnits(ctx context.Context, units Units, names []string) ([]levels.Problem, error) {
	if typed, ok := units.(typedUnits); ok {
		return typed.TypedUnstartable(ctx, names)
	}
	reasons, err := units.Unstartable(ctx, names)
	var list []levels.Problem
	for unit, reason := range reasons {
		list = append(list, levels.LegacyProblem(reason).WithUnit(unit))
	}

	return list, err
}
