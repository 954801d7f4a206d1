package units

import (
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// RoleMount is a mount unit of a role or of all nodes, with its settings of the same names.
type RoleMount struct {
	Unit, What, Type, Options string
	IsOfMaster, IsOfOthers    bool // other nodes than the master
}

// RoleMounts returns the mount units of the levels that are installed below root, or on this system if root is empty. It
// includes those of /etc/fstab and those behind an automount unit.
func (l Listed) RoleMounts(root string) []RoleMount {
	installed := &Installed{tree: l.open(root, loadPath())}
	if !slices.ContainsFunc(installed.tree.unitsWithFiles(), installed.tree.mountsAsSubunit) {
		installed.tree.consistsOf = map[string][]string{} // each group asks in a takeover, and the index would read all unit files
	}
	found := map[string]RoleMount{}
	for unit, members := range installed.tree.levelMembers() {
		target, _ := parseTarget(unit)
		if target.Momentary() {
			continue
		}
		isMaster := target.Group == levels.RoleMaster.String()
		for _, member := range installed.withStarted(members) {
			if unitType(member) == "mount" {
				old := found[member]
				found[member] = RoleMount{IsOfMaster: old.IsOfMaster || isMaster, IsOfOthers: old.IsOfOthers || !isMaster}
			}
		}
	}
	var mounts []RoleMount
	for _, name := range sortedUnits(found) {
		settings := settingsIn(installed.tree.options(name), "Mount")
		mounts = append(mounts, RoleMount{
			Unit: name, What: settings["What"], Type: settings["Type"], Options: settings["Options"],
			IsOfMaster: found[name].IsOfMaster, IsOfOthers: found[name].IsOfOthers,
		})
	}

	return mounts
}

// mountsAsSubunit reports whether a unit with PartOf= is a mount, or starts one.
func (t *tree) mountsAsSubunit(unit string) bool {
	started, _ := t.activates(unit)

	return (unitType(unit) == "mount" || unitType(started) == "mount") && len(t.readPartOf(unit)) > 0
}
