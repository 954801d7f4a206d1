package units

import (
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// SetCompat sets the behaviors of earlier versions that the driver keeps.
func (d *Driver) SetCompat(keys levels.Compat) { d.compat.Store(&keys) }

func (d *Driver) keeps(key levels.CompatKey) bool {
	keys := d.compat.Load()

	return keys != nil && keys.Has(key)
}

// detachSettings lets a reload give a process to a unit that is already active, before a downgrade to version 0.2.
const detachSettings = "ExecReload=" + addressCommand + " --detach %i\n"

// SetCompat sets the behaviors of earlier versions that [RoleConditions] keeps.
func (i *Installed) SetCompat(keys levels.Compat) {
	i.ignoresSubunits = keys.Has(levels.CompatIgnoreSubunits)
}

// stoppedWithTarget returns the units that a member target starts and that stop with it. They share its role in every version.
func (t *tree) stoppedWithTarget(member string) []string {
	if unitType(member) != "target" {
		return nil
	}

	return slices.DeleteFunc(t.wanted(member), func(unit string) bool { return !slices.Contains(t.partOf(unit), member) })
}
