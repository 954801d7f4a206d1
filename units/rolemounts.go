package units

import "github.com/cssc-ha/cssc/levels"

// RoleMount is a mount unit of the master or the vice, with its settings of the same names.
type RoleMount struct {
	Unit, What, Type, Options string
	IsOfVice                  bool
}

// RoleMounts returns the mount units of the roles that are installed below root, or on this system if root is empty. It
// includes those of /etc/fstab and those behind an automount unit.
func (l Listed) RoleMounts(root string) []RoleMount {
	installed := &Installed{tree: l.open(root, loadPath())}
	isOfMaster := map[string]bool{}
	for unit, members := range installed.tree.levelMembers() {
		target, _ := parseTarget(unit)
		role, err := levels.ParseRole(target.Group)
		if err != nil || !role.Leads() {
			continue
		}
		for _, member := range installed.withStarted(members) {
			if unitType(member) == "mount" {
				isOfMaster[member] = isOfMaster[member] || role == levels.RoleMaster
			}
		}
	}
	var mounts []RoleMount
	for _, name := range sortedUnits(isOfMaster) {
		settings := settingsIn(installed.tree.options(name), "Mount")
		mounts = append(mounts, RoleMount{
			Unit: name, What: settings["What"], Type: settings["Type"], Options: settings["Options"], IsOfVice: !isOfMaster[name],
		})
	}

	return mounts
}
