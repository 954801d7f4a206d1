package role

import (
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
)

// updateNonlocalBind lets services bind an address of their role before its level, while a run or a sync starts them. The setting
// applies to the whole node, where other programs rely on the error, so it does not stay.
func (r *Role) updateNonlocalBind() {
	role := r.Levels.StartingRole()
	c := r.Config()
	for _, family := range []string{"ipv4", "ipv6"} {
		isWanted := role.Leads() && slices.ContainsFunc(c.Addresses, func(a config.Address) bool {
			_, isOfRole := a.TargetOf(role)

			return isOfRole && a.Family() == family
		})
		if was, known := r.files.nonlocalBind[family]; known && was == isWanted {
			continue
		}
		r.files.nonlocalBind[family] = isWanted
		if err := r.files.port.SetNonlocalBind(family, isWanted); err != nil {
			r.Journal.Log(journal.Problem, "problem", err.Error()+
				"; if a service binds an [[address]], set level = 0 for that address and start the service at a higher level")
		}
	}
}
