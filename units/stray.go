package units

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
)

// Active returns those of the units that are active and have no job, their subunits, and what they have started as a
// socket, a timer or a path. The value reports whether the unit has a condition on the file of a
// role. Without the file, systemd would not start it again.
func (d *Driver) Active(ctx context.Context, units []string) (_ map[string]bool, err error) {
	if len(units) == 0 {
		return nil, nil
	}
	defer prefixError(&err, "find active units")
	s, err := d.link.session(ctx)
	if err != nil {
		return nil, err
	}
	subunits, err := d.readSubunits(ctx, s, units)
	if err != nil {
		return nil, err
	}
	units = slices.Concat(units, allUnits(subunits))
	triggers := lists.Without(units, isSlice) // it stands for its units
	triggered, err := s.triggeredUnits(ctx, triggers, d.memberCache.contains)
	if err != nil {
		return nil, err
	}
	units = slices.Concat(units, triggered)
	states, err := s.readSummaries(ctx, units)
	if err != nil {
		return nil, err
	}
	active := map[string]bool{}
	for _, unit := range units {
		st := states[unit]
		isUsed := st.active() || isSlice(unit) && s.mayHaveProcesses(ctx, unit) // units start in an inactive slice, too
		if isUsed && st.job == 0 {
			conditions := s.call(ctx, unitObject(unit), propertiesGet, unitInterface, "Conditions")
			active[unit] = hasRoleCondition(conditions, names.DirOf(s.group, names.RunDir))
		}
	}

	return active, nil
}

// hasRoleCondition reads the property Conditions, a(sbbsi). Without an answer it returns false.
func hasRoleCondition(reply *dbus.Call, runDir string) bool {
	for _, condition := range callValue[[][]any](reply) {
		if len(condition) < 4 {
			continue
		}
		kind, _ := condition[0].(string)
		path, _ := condition[3].(string)
		if strings.HasPrefix(kind, "ConditionPathExists") && filepath.Dir(path) == filepath.Join(runDir, roleFolder) {
			return true
		}
	}

	return false
}
