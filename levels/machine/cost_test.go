package machine

import (
	"fmt"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// machineWithCallbacks returns a machine with n callbacks of 20 clients at one level.
func machineWithCallbacks(tb testing.TB, n int) *Machine {
	tb.Helper()
	config := DefaultConfig("n1")
	config.MaxRegistrations, config.MaxRegistrationsPerClient = n, n
	machine := New(Options{Config: config, FirstTag: 1, Qualified: true})
	for i := range n {
		result := machine.Step(1, Registered{levels.Registration{
			Component: fmt.Sprintf("c%d", i), Client: levels.ClientID(fmt.Sprintf(":%d", i%20)), Position: levels.Position{Sequence: levels.Init, Level: 5},
		}})
		if result.Err != nil {
			tb.Fatal(result.Err)
		}
	}

	return machine
}

// answerAll reports success for every callback, one step each, and returns the time that it took.
func answerAll(tb testing.TB, machine *Machine) time.Duration {
	tb.Helper()
	invoked := machine.Step(2, RoleChanged{Role: levels.RoleMaster, Term: 1, Master: "n1"}).Actions
	begin := time.Now() //nolint:forbidigo // a measurement
	for _, action := range invoked {
		if call, ok := action.(Invoke); ok {
			if result := machine.Step(3, CallbackDone{Tag: call.Tag, Client: call.Registration.Client, OK: true}); result.Err != nil {
				tb.Fatal(result.Err)
			}
		}
	}
	if state := machine.View().State; state != levels.StateUp {
		tb.Fatalf("got %v, want up", state)
	}

	return time.Since(begin) //nolint:forbidigo // a measurement
}

// TestCallbackDoneCostIsIndependentOfOpenInvocations compares 1000 with 8000 open callbacks. A scan
// of all callbacks in each step would take 64 times as long, the test allows 24 times.
func TestCallbackDoneCostIsIndependentOfOpenInvocations(t *testing.T) {
	var small, large time.Duration
	for range 20 { // a busy machine can slow down some rounds, a scan slows down all
		small, large = answerAll(t, machineWithCallbacks(t, 1000)), answerAll(t, machineWithCallbacks(t, 8000))
		if large < 24*small {
			t.Logf("1000 answers in %v, 8000 in %v", small, large)

			return
		}
	}
	t.Errorf("8000 answers took %v, 1000 took %v: not linear", large, small)
}

// TestEmptyLevelsCauseNoActions runs sequences of 101 empty levels. Only their plain targets may be
// started and stopped.
func TestEmptyLevelsCauseNoActions(t *testing.T) {
	t.Parallel()
	config := DefaultConfig("n1")
	for _, sequence := range levels.Sequences() {
		config.Sequences[sequence].LevelRange.Top = levels.MaxLevel
	}
	machine := New(Options{Config: config, FirstTag: 1, Qualified: true})
	counts := map[string]int{}
	var started []levels.Target
	for _, event := range []Event{
		RoleChanged{Role: levels.RoleMaster, Term: 1, Master: "n1"},
		RoleChanged{Role: levels.RoleSpare, Term: 2, Master: "n2"},
		RoleChanged{Role: levels.RoleVice, Term: 2, Master: "n2"},
	} {
		for _, action := range machine.Step(1, event).Actions {
			counts[fmt.Sprintf("%T", action)]++
			if order, ok := action.(StartUnits); ok {
				started = append(started, order.Target)
			}
		}
	}
	if counts["machine.Invoke"] != 0 || counts["machine.ReportLevelReached"] != 0 || counts["machine.ReportSequenceFinished"] != 3 {
		t.Errorf("got the actions %v, want three finished runs and nothing else", counts)
	}
	for _, target := range started {
		if !target.Plain {
			t.Errorf("%v was started without members", target)
		}
	}
	if len(started) != 4 || counts["machine.StopUnits"] != 2 { // master, ready, spare, vice; master, spare
		t.Errorf("started %v and stopped %d targets, want 4 and 2", started, counts["machine.StopUnits"])
	}
}

// BenchmarkCallbackDone measures a response while up to a thousand callbacks are open.
func BenchmarkCallbackDone(b *testing.B) {
	var spent time.Duration
	for b.Loop() {
		spent += answerAll(b, machineWithCallbacks(b, 1000))
	}
	b.ReportMetric(float64(spent.Nanoseconds())/float64(b.N)/1000, "ns/answer")
}

// BenchmarkEmptyLevels measures an init of 101 empty levels.
func BenchmarkEmptyLevels(b *testing.B) {
	config := DefaultConfig("n1")
	config.Sequences[levels.Init].LevelRange.Top = levels.MaxLevel
	for b.Loop() {
		New(Options{Config: config, Qualified: true}).Step(1, RoleChanged{Role: levels.RoleMaster, Term: 1, Master: "n1"})
	}
}

// failingMaster is a master beside a locked standby, on which all services but one fail again and again.
type failingMaster struct {
	*Machine

	now    levels.Instant
	failed []levels.Member
}

func newFailingMaster(services int) *failingMaster {
	config := DefaultConfig("n1")
	config.Recovery.Sequences = []levels.Sequence{levels.Init, levels.Promote}
	f := &failingMaster{Machine: New(Options{Config: config, Qualified: true})}
	target := levels.RoleTarget(levels.RoleMaster, 1)
	members := map[levels.Target][]string{target: {"sound.service"}, levels.RoleTarget(levels.RoleMaster, 2): {names.AddressPrefix + "a.service"}}
	var checks []levels.CheckView
	for i := range services {
		unit := fmt.Sprintf("part@%d.service", i)
		members[target] = append(members[target], unit)
		checks = append(checks, levels.CheckView{Name: "port:" + unit, Kind: "tcp", Unit: unit, State: levels.CheckFailing})
		f.failed = append(f.failed, levels.Member{Unit: unit, Outcome: levels.OutcomeFailed, Reason: "exit status 1"})
	}
	f.step(MembersObserved{Members: members})
	f.step(PeersObserved{Peers: []recovery.Peer{{Node: "n2"}}})
	for actions := f.step(RoleChanged{Role: levels.RoleMaster, Term: 1, Master: "n1"}); len(actions) > 0; actions = actions[1:] {
		if start, isStart := actions[0].(StartUnits); isStart {
			started := lists.Map(members[start.Target], func(unit string) levels.Member { return levels.Member{Unit: unit, Outcome: levels.OutcomeDone} })
			actions = append(actions, f.step(TaskFinished{Task: start.Task, Members: started})...)
		}
	}
	f.fail()
	f.step(ChecksObserved{Checks: checks})

	return f
}

// step also reads all that a status needs.
func (f *failingMaster) step(ev Event) []Action {
	actions := f.Step(f.now, ev).Actions
	f.View()
	f.Services()
	f.Decisions()
	f.RecoveryPlan()

	return actions
}

// fail observes the failures when their restarts are due, lets those fail, and returns their number.
func (f *failingMaster) fail() (restarts int) {
	f.now = f.now.Add(10 * time.Second)
	for _, action := range f.step(MembersEnded{Members: f.failed}) {
		if start, isStart := action.(StartUnits); isStart {
			restarts += len(start.Units)
			f.step(TaskFinished{Task: start.Task, Members: f.failed})
		}
	}

	return restarts
}

// BenchmarkFailedServices measures one step and its status with 250 failed services, beside one with 10. The loop that takes the step
// also renews the lease.
func BenchmarkFailedServices(b *testing.B) {
	const few, many = 10, 250
	masters := map[int]*failingMaster{few: newFailingMaster(few), many: newFailingMaster(many)}
	spent := map[int]time.Duration{}
	for b.Loop() {
		for services, master := range masters {
			begin := time.Now()         //nolint:forbidigo // a measurement
			for range many / services { // both get a like share of the garbage collector
				if got := master.fail(); got != services {
					b.Fatalf("%d of %d services were restarted:\n%s", got, services, master.Describe())
				}
			}
			spent[services] += time.Since(begin) //nolint:forbidigo // a measurement
		}
	}
	perStep := func(services int) float64 { return spent[services].Seconds() * 1e6 / float64(2*b.N*(many/services)) }
	b.ReportMetric(perStep(few), "µs/step-of-10")
	b.ReportMetric(perStep(many), "µs/step-of-250")
	b.ReportMetric(perStep(many)/perStep(few), "ratio")
}
