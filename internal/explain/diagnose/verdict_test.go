package diagnose

import (
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestFailedUnitOfAnyGroupFailsASwitchover(t *testing.T) {
	t.Parallel()
	for _, group := range []string{"init", "master"} {
		status := &levels.Status{Node: "n1", Role: levels.RoleMaster, MasterReady: true}
		status.Services = []levels.ServiceView{
			{Name: "a.service", Unit: "a.service", Target: levels.Target{Group: group}, Wanted: true, State: levels.ServiceFailed},
		}
		if got := MasterVerdict(status); got.Failure == "" || got.Pending != "" {
			t.Errorf("a unit of %s: got %+v, want a failure", group, got)
		}
	}
}

func TestVerdictNamesTheFailureBeforeWhatItHasStopped(t *testing.T) {
	t.Parallel()
	status := &levels.Status{Node: "n1", Role: levels.RoleMaster}
	status.Services = []levels.ServiceView{
		{Name: "192.0.2.100/24", Unit: "address.service", Wanted: true, State: levels.ServiceStopped},
		{Name: "web.service", Unit: "web.service", Wanted: true, State: levels.ServiceFailed},
	}
	if got := MasterVerdict(status); !slices.Equal(got.Hints, []string{JournalHint("n1", "web.service")}) {
		t.Errorf("got %+v, want the journal of web.service", got)
	}
}

func TestVerdictNamesTheServiceForWhichAnAddressWaits(t *testing.T) {
	t.Parallel()
	status := &levels.Status{Services: []levels.ServiceView{
		{Name: "192.0.2.100/24", Kind: levels.ServiceAddress, Unit: "address.service", State: levels.ServiceFailed, Wanted: true},
		{Name: "web.service", Kind: levels.ServiceUnit, Unit: "web.service", State: levels.ServiceFailed, Wanted: true},
	}}
	if got := ServiceVerdict(status, func(string) bool { return true }); got.Hints[0] != JournalHint("", "web.service") {
		t.Errorf("got %+v, want the journal of web.service", got)
	}
}

func TestVerdictWaitsForAComponentThatCatchesUp(t *testing.T) {
	t.Parallel()
	status := &levels.Status{Services: []levels.ServiceView{
		{Name: "store", Kind: levels.ServiceComponent, State: levels.ServiceStarting, Reason: "it is catching up", Wanted: true},
	}}
	if got := ServiceVerdict(status, func(string) bool { return true }); got.Failure != "" || got.Pending == "" {
		t.Errorf("got %+v, want a wait", got)
	}
}

func TestVerdictWaitsForAFailureThatOnlyTheCheckerHasSeen(t *testing.T) {
	t.Parallel()
	all := func(string) bool { return true }
	status := &levels.Status{}
	status.Services = []levels.ServiceView{{Name: "web.service", Unit: "web.service", State: levels.ServiceRunning, Wanted: true}}
	status.Checks = []levels.CheckView{{Name: "web", Unit: "web.service", State: levels.CheckIdle}}
	if got := ServiceVerdict(status, all); got.Failure != "" || got.Pending == "" {
		t.Errorf("before the agent has seen the failure: got %+v, want a wait", got)
	}
	status.Services[0].State = levels.ServiceFailed
	if got := ServiceVerdict(status, all); got.Failure == "" {
		t.Errorf("afterwards: got %+v, want a failure", got)
	}
	status.Services[0].State, status.Checks[0].Output = levels.ServiceRunning, "web.service is inactive"
	if got := ServiceVerdict(status, all); got.Failure != "" || got.Pending != "" {
		t.Errorf("for a service that waits for its socket: got %+v, want a success", got)
	}
}

func TestFormerMasterNamesTheFaultThatVanishedWithItsRole(t *testing.T) {
	t.Parallel()
	const failure = "n2 has given up the master role again"
	for by, want := range map[string]string{levels.ByFailedMember: failure + ": it last handed over because check web fails", "uid 0": failure} {
		status := &levels.Status{Node: "n2", Role: levels.RoleVice}
		status.Operations = []levels.OperationView{{Kind: levels.OperationSwitchover, By: by, Reason: "check web fails"}}
		if got := MasterVerdict(status).Failure; got != want {
			t.Errorf("after a switchover by %s: got %q, want %q", by, got, want)
		}
	}
}

func TestMasterVerdictWaitsForARestartingClient(t *testing.T) {
	t.Parallel()
	client := levels.ServiceView{Name: "client.service", Unit: "client.service", Wanted: true, Reason: "exit status 1"}
	client.Target.Group = levels.Init.String()
	for state, hasFailed := range map[levels.ServiceState]bool{levels.ServiceStarting: false, levels.ServiceFailed: true} {
		client.State = state
		status := &levels.Status{Role: levels.RoleMaster}
		status.Services = []levels.ServiceView{client}
		if got := MasterVerdict(status); (got.Failure != "") != hasFailed || (got.Pending == "") != hasFailed {
			t.Errorf("a client that is %s: got %+v", state, got)
		}
	}
}
