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

// Goal: the vice keeps its right to power off only beside a dead optional unit that it would not need as master.
func TestOptionalUnitCountsIfAMasterRunsIt(t *testing.T) {
	t.Parallel()
	ofVice := levels.RoleTarget(levels.RoleVice, levels.Last)
	for name, c := range map[string]struct {
		member levels.MemberView
		counts bool
	}{
		"of the vice alone": {levels.MemberView{Target: ofVice, Ended: true}, false},
		"of both roles":     {levels.MemberView{Target: ofVice, Ended: true, OfMaster: true}, true},
		"never started":     {levels.MemberView{Target: levels.ReadyTarget()}, true},
	} {
		c.member.Outcome, c.member.Optional = levels.OutcomeFailed, true
		facts := Facts{IsFencedPair: true, View: &levels.View{Role: levels.RoleVice, EndedMembers: []levels.MemberView{c.member}}}
		if got := electionHandicap(&facts); got.AffectsClients() != c.counts {
			t.Errorf("%s: got the handicap %d", name, got)
		}
	}
}
