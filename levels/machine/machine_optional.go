package machine

import "github.com/cssc-ha/cssc/levels"

// IsOptionalOnMaster reports whether a unit belongs to the master, which serves without it.
func (m *Machine) IsOptionalOnMaster(unit string) bool {
	return m.hasMember(func(target levels.Target, other string) bool {
		return other == unit && target.Group == levels.RoleMaster.String() && m.isOptional(target, unit)
	})
}
