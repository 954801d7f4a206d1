package diagnose

import (
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestOnlyChecksThatPassedAreAwaited(t *testing.T) {
	t.Parallel()
	own := &levels.Status{}
	own.Checks = []levels.CheckView{
		{Name: "passes", State: levels.CheckPassing},
		{Name: "fails", State: levels.CheckFailing},
		{Name: "of-master", State: levels.CheckIdle},
		{Name: "nowhere", State: levels.CheckIdle},
	}
	own.Services = []levels.ServiceView{
		{Unit: "runs.service", Wanted: true, State: levels.ServiceRunning},
		{Unit: "down.service", Wanted: true, State: levels.ServiceFailed},
	}
	other := &levels.Status{}
	other.Checks = []levels.CheckView{{Name: "fails", State: levels.CheckPassing}, {Name: "of-master", State: levels.CheckPassing}}
	if got := AwaitedChecks(own, []*levels.Status{own, other}); !slices.Equal(got, []string{"passes", "of-master", "runs.service"}) {
		t.Errorf("awaited: %v", got)
	}
}

func TestNodeIsBackWhenItsAwaitedChecksPass(t *testing.T) {
	t.Parallel()
	status := &levels.Status{Nodes: []levels.NodeView{{Node: "n2", Self: true, Eligible: true, Qualified: true, Alive: true}}}
	status.Node, status.State, status.Role, status.Master, status.Vice = "n2", levels.StateUp, levels.RoleVice, "n1", "n2"
	status.Qualified = true
	status.Checks = []levels.CheckView{
		{Name: "passes", State: levels.CheckPassing},
		{Name: "fails", State: levels.CheckFailing},
		{Name: "starts", State: levels.CheckUnknown},
	}
	status.Services = []levels.ServiceView{{Name: "down.service", Unit: "down.service", Wanted: true, State: levels.ServiceFailed}}
	for check, want := range map[string][2]bool{"passes": {}, "fails": {true, false}, "starts": {false, true}, "down.service": {true, false}} {
		if got := ReturnVerdict(status, []string{check}); [2]bool{got.Failure != "", got.Pending != ""} != want {
			t.Errorf("with the check %s: %+v", check, got)
		}
	}
}
