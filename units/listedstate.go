package units

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
)

// InspectServices describes the units as they would be with the list. The names need not be listed.
func (d *Driver) InspectServices(ctx context.Context, list serviceunit.List, names []string) (map[string]serviceunit.State, error) {
	s, err := d.link.session(ctx)
	if err != nil {
		return nil, fmt.Errorf("read services: %w", err)
	}

	return Listed(list).inspect(ctx, s, "", names)
}

// Inspect describes a unit as it is now.
func (a Attacher) Inspect(ctx context.Context, text string) (found serviceunit.State, err error) {
	name, err := UnitName(text)
	if err != nil {
		return found, err
	}
	err = a.with(ctx, func(ctx context.Context, s *session) error {
		states, err := activeListed(a.Root, a.Group).inspect(ctx, s, a.Root, []string{name})
		found = states[name]

		return err
	})

	return found, err
}

func (l Listed) inspect(ctx context.Context, s *session, root string, names []string) (map[string]serviceunit.State, error) {
	states, err := s.readAll(ctx, names)
	if err != nil {
		return nil, err
	}
	t := l.open(root, loadPath())
	enabled := t.enabledUnits()
	out := map[string]serviceunit.State{}
	foreign := l.foreignUnits(t)
	for name, st := range states {
		dependents, err := s.activeDependents(ctx, st)
		if err != nil {
			return nil, err
		}
		unit := t.canonical(name)
		out[name] = serviceunit.State{
			Unit: st.id, Obstacle: cmp.Or(obstacleOf(st), t.crossing(unit, foreign)),
			IsActive: !st.inactive(), Dependents: dependents, Needs: st.needs,
			Listed: t.listedAt(unit), Attached: t.attachedAt(unit), IsEnabled: enabled[unit], IsGenerated: t.isGenerated(unit),
		}
	}

	return out, nil
}

// activeDependents returns the active units that systemd stops with a unit, without targets and the subunits that it starts.
func (s *session) activeDependents(ctx context.Context, st *state) ([]string, error) {
	names := slices.DeleteFunc(slices.Concat(st.requiredBy, st.consistsOf), func(name string) bool {
		return unitType(name) == "target" || slices.Contains(st.consistsOf, name) && slices.Contains(st.wants, name)
	})
	if st.inactive() || len(names) == 0 {
		return nil, nil
	}
	states, err := s.readSummaries(ctx, names)
	maps.DeleteFunc(states, func(_ string, other *state) bool { return other.inactive() })

	return sortedUnits(states), err
}

// enabledUnits returns the units that have a link outside of the levels.
func (t *tree) enabledUnits() map[string]bool {
	enabled := map[string]bool{}
	for folder := range t.folders {
		if isLevelTarget(folderUnit(folder)) || strings.HasSuffix(folder, ".d") {
			continue
		}
		for name, path := range t.listing(folder) {
			if !t.masks(path) {
				enabled[t.canonical(name)] = true
			}
		}
	}

	return enabled
}
