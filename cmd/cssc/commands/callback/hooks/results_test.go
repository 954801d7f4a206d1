package hooks

import (
	"errors"
	"os/user"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// failedMaster returns a tracker whose hook for master has ended with err.
func failedMaster(t *testing.T, err error) (*Tracker, Observation, *Call) {
	t.Helper()
	status := &levels.Status{Node: "n1", Master: "n1", Role: levels.RoleMaster, Term: 1, Qualified: true}
	status.MasterReady = true
	seen := Observation{
		Hooks: []config.Hook{{Name: "cloud", Command: map[string][]string{config.HookMaster: {"attach"}}}},
		Node:  "n1", Status: status, HasRole: true,
	}
	tracker := new(Tracker)
	call := tracker.Step(seen)
	call.Finish(err)
	if tracker.Step(seen) != nil {
		t.Fatal("a failed command runs again at once")
	}

	return tracker, seen, call
}

func TestCommandThatHasRunIsRepeatedOnlyOnRequest(t *testing.T) {
	tracker, seen, _ := failedMaster(t, errors.New("exit status 1"))
	if tracker.RepeatUnstarted(); tracker.Step(seen) != nil {
		t.Error("it is repeated by itself")
	}
	tracker.RepeatFailed()
	call := tracker.Step(seen)
	if got := tracker.Failures(); call == nil || got != "hook cloud failed for master: exit status 1" {
		t.Fatalf("the request gives the call %v and the failures %q", call, got)
	}
	call.Finish(nil)
	if tracker.RepeatFailed(); tracker.Step(seen) != nil || tracker.Failures() != "" {
		t.Errorf("after a success it runs again, or has the failures %q", tracker.Failures())
	}
}

func TestUnstartedCommandIsRepeatedOnlyOnAServingMaster(t *testing.T) {
	for name, change := range map[string]func(*Observation){
		"serving":   func(*Observation) {},
		"no status": func(seen *Observation) { seen.Status = nil },
		"no lease":  func(seen *Observation) { seen.HasRole = false },
		"demoting":  func(seen *Observation) { seen.Status.MasterReady = false },
	} {
		tracker, seen, _ := failedMaster(t, errNotStarted)
		change(&seen)
		if tracker.RepeatUnstarted(); (tracker.Step(seen) != nil) != (name == "serving") || tracker.Failures() == "" {
			t.Errorf("%s: the wrong decision, or no failure: %q", name, tracker.Failures())
		}
	}
}

func TestFailureEndsWithItsStateOrEntry(t *testing.T) {
	for name, change := range map[string]func(*Observation){
		"backup":  func(seen *Observation) { seen.Status.Role = levels.RoleVice },
		"removed": func(seen *Observation) { seen.Hooks = nil },
	} {
		tracker, seen, call := failedMaster(t, errNotStarted)
		change(&seen)
		tracker.Step(seen)
		if call.Finish(errors.New("signal: killed")); tracker.Failures() != "" {
			t.Errorf("%s: the failure stays: %s", name, tracker.Failures())
		}
	}
}

func TestSlowCommandFailsLater(t *testing.T) {
	self, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	tracker, _, call := failedMaster(t, nil)
	call.Hook.User, call.Hook.Command[config.HookMaster] = self.Username, []string{"/bin/sh", "-c", "sleep 0.5; exit 7"}
	late := make(chan error)
	if call.Finish(call.Run(nil, time.Millisecond, func(err error) { late <- err })); tracker.Failures() != "" {
		t.Fatalf("a running command has failed: %s", tracker.Failures())
	}
	if call.Finish(<-late); tracker.Failures() != "hook cloud failed for master: exit status 7" {
		t.Errorf("got the failures %q", tracker.Failures())
	}
}

func TestStatusOfANotifyScriptCountsOnlyForMaster(t *testing.T) {
	t.Parallel()
	hook := config.Hook{Name: "h", Keepalived: true, Command: map[string][]string{"master": {"m"}, "backup": {"b"}}}
	for _, c := range []struct {
		seen     string
		err      error
		isFailed bool
	}{{"master", errors.New("exit status 1"), true}, {"vice", errors.New("exit status 1"), false}, {"vice", errNotStarted, true}} {
		var tracker Tracker
		if tracker.Step(observe(hook, c.seen)).Finish(c.err); (tracker.Failures() != "") != c.isFailed {
			t.Errorf("%s, %v: got %q, want a failure: %v", c.seen, c.err, tracker.Failures(), c.isFailed)
		}
	}
}
