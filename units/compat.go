package units

import "github.com/cssc-ha/cssc/levels"

// SetCompat sets the behaviors of version 0.2 that Stop and Ended keep.
func (d *Driver) SetCompat(keys levels.Compat) { d.compat.Store(&keys) }

func (d *Driver) keeps(key levels.CompatKey) bool {
	keys := d.compat.Load()

	return keys != nil && keys.Has(key)
}

// detachSettings lets a reload give a process to a unit that is already active, before a downgrade to version 0.2.
const detachSettings = "ExecReload=" + addressCommand + " --detach %i\n"
