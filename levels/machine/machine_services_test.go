package machine_test

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// Goal: a check without a verdict is not taken for a passing one once its first attempt is over.
func TestCheckInDoubtImpairsTheNode(t *testing.T) {
	t.Parallel()
	for check, want := range map[levels.CheckView]string{
		{Name: "web", State: levels.CheckUnknown}:                                         "",
		{Name: "web", State: levels.CheckUnknown, Output: "in its start period: refused"}: "check web is not passing",
		{Name: "web", State: levels.CheckIdle, Output: "the unit is stopped"}:             "",
		{Name: "web", State: levels.CheckFailing, Output: "refused"}:                      "check web fails",
	} {
		view := levels.View{Checks: []levels.CheckView{check}}
		if got := view.Impairment(); got != want {
			t.Errorf("%+v: got %q, want %q", check, got, want)
		}
	}
}

func TestOutageNamesTheStoppedUnitForWhichOthersWait(t *testing.T) {
	t.Parallel()
	view := levels.View{EndedMembers: []levels.MemberView{
		{Unit: "app.service", Outcome: levels.OutcomeFailed, Unstarted: true},
		{Unit: "db.service", Outcome: levels.OutcomeDone, Unstarted: true, Ended: true},
		{Unit: "web.service", Outcome: levels.OutcomeFailed, Unstarted: true, Ended: true},
	}}
	if got := view.OwnOutage(); got.Kind != levels.OutageStopped || got.Name != "db.service" {
		t.Errorf("got %+v, want the stop of db.service", got)
	}
}

// Goal: the other nodes, which get only one cause, learn of the stop for which a crashed unit waits.
func TestStopOfALowerLevelExplainsAnOutage(t *testing.T) {
	t.Parallel()
	for level, want := range map[levels.Level]string{3: "db.service", levels.Last: "app.service"} {
		view := levels.View{EndedMembers: []levels.MemberView{
			{Unit: "db.service", Target: levels.RoleTarget(levels.RoleMaster, level), Outcome: levels.OutcomeDone, Ended: true},
			{Unit: "app.service", Target: levels.RoleTarget(levels.RoleMaster, levels.Last), Outcome: levels.OutcomeFailed, Ended: true},
		}}
		if got := view.OwnOutage(); got.Name != want {
			t.Errorf("with a stop at level %v: got %+v, want %s", level, got, want)
		}
	}
}
