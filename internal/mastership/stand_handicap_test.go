package mastership

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// Goal: a dead optional unit keeps the vice of two from powering off the master, and counts nowhere else.
func TestOptionalUnitCountsOnlyBeforeAPowerOff(t *testing.T) {
	t.Parallel()
	dead := levels.MemberView{Unit: "web.service", Target: levels.ReadyTarget(), Outcome: levels.OutcomeFailed, Ended: true, Optional: true}
	for _, c := range []struct {
		role                 levels.Role
		isFencedPair, counts bool
	}{{levels.RoleVice, true, true}, {levels.RoleVice, false, false}, {levels.RoleMaster, true, false}} {
		facts := Facts{IsFencedPair: c.isFencedPair, View: &levels.View{Role: c.role, EndedMembers: []levels.MemberView{dead}}}
		if got := electionHandicap(&facts); got.AffectsClients() != c.counts {
			t.Errorf("%+v: got the handicap %d", c, got)
		}
	}
}
