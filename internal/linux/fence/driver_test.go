package fence

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// rack has outlets that feed the machines n2 and n3. A machine runs while one of its outlets is on, and needs a minute to boot.
type rack struct {
	mutex sync.Mutex
	// feeds has the machines of each outlet. The agent of a device is the name of its outlet.
	feeds  map[string]string
	isOff  map[string]bool
	fails  map[string]bool // by "outlet action"
	boots  map[levels.NodeID]int
	upAt   map[levels.NodeID]time.Time
	calls  []string
	isDead bool // no machine boots again
}

func newRack(feeds map[string]string, fails ...string) *rack {
	r := &rack{feeds: feeds, isOff: map[string]bool{}, fails: map[string]bool{}, boots: map[levels.NodeID]int{}, upAt: map[levels.NodeID]time.Time{}}
	for _, call := range fails {
		r.fails[call] = true
	}

	return r
}

func (r *rack) hasPower(node levels.NodeID) bool {
	isFed := false
	for outlet, machines := range r.feeds {
		if strings.Contains(machines, string(node)) {
			if isFed = true; !r.isOff[outlet] {
				return true
			}
		}
	}

	return !isFed
}

func (r *rack) run(_ context.Context, request Request) Result {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	outlet := request.Device.Agent
	call := fmt.Sprint(outlet, " ", request.Action)
	if r.calls = append(r.calls, call); r.fails[call] {
		return Failure(errors.New("timeout"))
	}
	var effect levels.FenceEffect
	if request.Action == levels.FenceActionOff {
		effect = map[bool]levels.FenceEffect{false: levels.FenceSwitchedOff, true: levels.FenceOffOrSuspended}[r.isOff[outlet]]
	}
	if request.Action != levels.FenceActionStatus {
		had := map[levels.NodeID]bool{"n2": r.hasPower("n2"), "n3": r.hasPower("n3")}
		r.isOff[outlet] = request.Action == levels.FenceActionOff
		for node := range had {
			if !had[node] && r.hasPower(node) {
				r.boots[node], r.upAt[node] = r.boots[node]+1, time.Now().Add(time.Minute)
			}
		}
	}

	return Result{State: map[bool]levels.FenceState{false: levels.FenceOn, true: levels.FenceOff}[r.isOff[outlet]], Effect: effect}
}

func (r *rack) boot(_ context.Context, node levels.NodeID) string {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if !r.hasPower(node) || time.Now().Before(r.upAt[node]) || r.isDead && r.boots[node] > 0 {
		return ""
	}

	return fmt.Sprint("boot ", r.boots[node])
}

func (r *rack) driver() Driver {
	return Driver{Run: r.run, Boot: r.boot, Report: func(levels.FenceStep) {}}
}

// methodsOf returns methods of n2 from a text such as "bmc a+b".
func methodsOf(text string) (methods []Method) {
	for i, outlets := range strings.Fields(text) {
		var method Method
		for outlet := range strings.SplitSeq(outlets, "+") {
			method.Devices = append(method.Devices, config.Fence{Node: "n2", Number: i + 1, Method: i + 1, Agent: outlet})
		}
		methods = append(methods, method)
	}

	return methods
}

func TestOffNeedsAllDevicesOfOneMethod(t *testing.T) {
	for _, c := range []struct {
		name, methods string
		fails         []string
		isMiswired    bool // the first method
		calls         string
		isConfirmed   bool
	}{
		{"the first is enough", "bmc a+b", nil, false, "bmc off", true},
		{"dead board", "bmc a+b", []string{"bmc off"}, false, "a off, b off, bmc off", true},
		{"one power supply stays on", "bmc a+b", []string{"bmc off", "b off"}, false, "a off, b off, bmc off", false},
		{"halves of two methods", "a+b c+d", []string{"a off", "d off"}, false, "a off, b off, c off, d off", false},
		{"a miswired board is not used", "bmc", nil, true, "", false},
		{"the method after it is", "bmc a", nil, true, "a off", true},
		{"no device", "", nil, false, "", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			r, methods := newRack(nil, c.fails...), methodsOf(c.methods)
			if c.isMiswired {
				methods[0].Miswired = "evidence"
			}
			err := r.driver().Off(t.Context(), methods)
			if calls := strings.Join(slices.Sorted(slices.Values(r.calls)), ", "); (err == nil) != c.isConfirmed || calls != c.calls {
				t.Errorf("Off = %v after %q, want confirmed: %t after %q", err, calls, c.isConfirmed, c.calls)
			}
		})
	}
}

func TestCanceledOffConfirmsNothing(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	r := newRack(nil)
	driver := r.driver()
	driver.Run = func(ctx context.Context, request Request) Result {
		cancel()

		return r.run(ctx, request)
	}
	if err := driver.Off(ctx, methodsOf("bmc a")); err == nil || len(r.calls) != 1 {
		t.Errorf("Off = %v after %q, want an error after one call", err, r.calls)
	}
}

func TestOnBeginsWithTheLastMethod(t *testing.T) {
	r := newRack(nil, "a on")
	if err := r.driver().On(t.Context(), methodsOf("bmc a")); err == nil || !slices.Equal(r.calls, []string{"a on", "bmc on"}) {
		t.Errorf("On = %v after %q, want an error after both, the board last", err, r.calls)
	}
}

func TestCheckFindsDeviceThatIsOffUnderRunningNode(t *testing.T) {
	for _, c := range []struct {
		name, method string
		feeds        map[string]string
		isMiswired   bool
	}{
		{"the node is off", "a", map[string]string{"a": "n2"}, false},
		{"one of two supplies is off", "a+b", map[string]string{"a": "n2", "b": "n2"}, false},
		{"the second supply is not listed", "a", map[string]string{"a": "n2", "b": "n2"}, true},
		{"another machine", "a", map[string]string{"a": "n3"}, true},
	} {
		r := newRack(c.feeds)
		r.isOff["a"] = true
		if got := r.driver().Check(t.Context(), methodsOf(c.method)[0]); (got != "") != c.isMiswired {
			t.Errorf("%s: Check = %q, want miswired: %t", c.name, got, c.isMiswired)
		}
	}
	r, boots := newRack(nil), 0
	r.isOff["a"] = true
	rebooting := r.driver()
	rebooting.Boot = func(context.Context, levels.NodeID) string { boots++; return fmt.Sprint(boots) }
	if got := rebooting.Check(t.Context(), methodsOf("a")[0]); got != "" {
		t.Errorf("a node that was off between two boots: Check = %q, want nothing", got)
	}
}

// TestWiring tests methods in racks with faults. Afterwards, every outlet that can be switched must be on.
func TestWiring(t *testing.T) {
	type feeds = map[string]string
	for _, c := range []struct {
		name, method string
		feeds        feeds
		fails        string
		isMiswired   bool
		want         string
	}{
		{"correct", "a", feeds{"a": "n2"}, "", false, "<nil>"},
		{"two supplies", "a+b", feeds{"a": "n2", "b": "n2"}, "", false, "<nil>"},
		{"the second supply is not listed", "a", feeds{"a": "n2", "b": "n2"}, "", true, "n2 still ran after a confirmed power-off"},
		{"another node", "a", feeds{"a": "n3"}, "", true, "n2 still ran after a confirmed power-off, and n3 stopped answering"},
		{"a shared outlet", "a", feeds{"a": "n2 n3"}, "", true, "n3 rebooted together with n2"},
		{"one supply stays on", "a+b", feeds{"a": "n2", "b": "n2"}, "b off", false, "the power-off was not confirmed: n2/1 (b): timeout"},
		{"it stays off", "a", feeds{"a": "n2"}, "a on", false, "the power-on was not confirmed"},
		{"no boot", "a", feeds{"a": "n2"}, "", false, "n2 has not answered within 15m"},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newRack(c.feeds, c.fails)
			r.isDead = c.name == "no boot"
			err := r.driver().Test(t.Context(), methodsOf(c.method)[0], []levels.NodeID{"n3"}, func() {})
			_, isMiswired := errors.AsType[*MiswiredError](err)
			if !strings.HasPrefix(fmt.Sprint(err), c.want) || isMiswired != c.isMiswired || r.isOff["a"] != (c.fails == "a on") {
				t.Errorf("%s: Test = %v, miswired: %t, off: %v; want %q, %t", c.name, err, isMiswired, r.isOff, c.want, c.isMiswired)
			}
		})
	}
}

func TestWiringResumesNoOtherMachine(t *testing.T) {
	r := newRack(map[string]string{"a": "n3"})
	r.isOff["a"] = true
	err := r.driver().Test(t.Context(), methodsOf("a")[0], nil, func() {})
	if _, isMiswired := errors.AsType[*MiswiredError](err); !isMiswired || !r.isOff["a"] {
		t.Errorf("Test = %v after %q, want evidence and no power-on", err, r.calls)
	}
}

// TestOnlyWhatCannotResumeIsSwitchedOn gives the results of the last power-off as "agent:effect", after an earlier one that has stopped the node.
func TestOnlyWhatCannotResumeIsSwitchedOn(t *testing.T) {
	for _, c := range []struct {
		methods, steps, want string
		isLeftOff            bool
	}{
		{"virsh", "virsh:switched-off", "virsh", false},
		{"virsh", "virsh:off-or-suspended", "", true},
		{"virsh", "virsh:", "", true}, // the effect is unknown
		{"own", "own:off-or-suspended", "", true},
		{"ipmilan apc", "ipmilan:was-off", "ipmilan apc", false},
		{"ipmilan apc", "ipmilan: apc:switched-off", "ipmilan apc", false},
		{"ipmilan redfish", "ipmilan:off-or-suspended", "", true},
		{"virsh apc", "virsh: apc:switched-off", "apc", true},
		{"vmware_rest vmware_soap", "vmware_rest: vmware_soap:switched-off", "vmware_soap", false},
		{"vmware_rest vmware_soap", "vmware_rest: vmware_soap:off-or-suspended", "", true},
	} {
		var settings config.Config
		for _, method := range methodsOf(c.methods) {
			settings.Fences = append(settings.Fences, method.Devices...)
		}
		var log Log
		earlier, last := log.Begin(levels.FenceAttempt{Target: "n2"}), log.Begin(levels.FenceAttempt{Target: "n2"})
		for i, text := range strings.Fields(c.steps) {
			agent, effect, _ := strings.Cut(text, ":")
			step := levels.FenceStep{Device: settings.Fences[i].Name(), Agent: agent, Effect: levels.FenceEffect(effect)}
			last.Steps = append(last.Steps, step)
			step.Effect = levels.FenceSwitchedOff
			earlier.Steps = append(earlier.Steps, step)
		}
		methods, isLeftOff := log.Restorable(&settings, "n2")
		var agents []string
		for _, method := range methods {
			agents = append(agents, method.Devices[0].Agent)
		}
		if got := strings.Join(agents, " "); got != c.want || isLeftOff != c.isLeftOff {
			t.Errorf("%s after %s: on with %q, left off: %t; want %q, %t", c.methods, c.steps, got, isLeftOff, c.want, c.isLeftOff)
		}
	}
}

func TestLogBlamesTheMethodForBootDuringItsTest(t *testing.T) {
	c := &config.Config{Fences: methodsOf("a")[0].Devices}
	for _, isSameBoot := range []bool{true, false} {
		var log Log
		off, test := log.Begin(levels.FenceAttempt{Action: levels.FenceActionOff}), log.Begin(levels.FenceAttempt{Action: levels.FenceActionTest})
		log.UnderTest = log.Methods(c, "n2")[0].Key()
		log.Recover("n1", isSameBoot)
		isBlamed := log.Methods(c, "n2")[0].Miswired != ""
		if isBlamed == isSameBoot || off.Outcome != levels.FenceInterrupted || (test.Outcome == levels.FenceUnconfirmed) != isBlamed {
			t.Errorf("same boot: %t; blamed: %t, outcomes %s and %s", isSameBoot, isBlamed, off.Outcome, test.Outcome)
		}
		if got := log.Methods(&config.Config{Fences: methodsOf("b")[0].Devices}, "n2")[0].Miswired; got != "" {
			t.Errorf("a changed entry is miswired: %s", got)
		}
	}
}

func TestFindingsMergeInAnyOrder(t *testing.T) {
	bad, passed, again := Finding{"bad", 1}, Finding{"", 2}, Finding{"bad again", 2}
	for want, findings := range map[Finding][]Finding{passed: {bad, passed}, again: {bad, passed, again}} {
		for range 2 {
			var log Log
			for _, finding := range findings {
				log.Merge("key", finding)
			}
			if got := log.Findings["key"]; got != want {
				t.Errorf("%v merge to %v, want %v", findings, got, want)
			}
			slices.Reverse(findings)
		}
	}
}

func TestLogKeepsTheNewestAttempts(t *testing.T) {
	var log Log
	for range MaxAttempts + 5 {
		log.Begin(levels.FenceAttempt{})
	}
	if all := log.Newest(0); len(all) != MaxAttempts || all[0].ID != MaxAttempts+5 || len(log.Newest(3)) != 3 {
		t.Errorf("%d attempts, the newest is %d", len(all), all[0].ID)
	}
}
