package levels_test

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
