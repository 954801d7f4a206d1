package units

import (
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// jobRequests returns the requested jobs, sorted, because the fake handles the calls of a batch in any order.
func jobRequests(f *fake) string {
	calls := slices.DeleteFunc(f.log(), func(call string) bool {
		return !strings.HasPrefix(call, "EnqueueUnitJob") || strings.Contains(call, targetSuffix)
	})
	slices.Sort(calls)

	return strings.ReplaceAll(strings.Join(calls, ", "), "EnqueueUnitJob ", "")
}

func TestRestartOfSocket(t *testing.T) {
	t.Parallel()
	const alone = "a.socket try-restart fail"
	for name, c := range map[string]struct {
		service     state
		socketNeeds []string
		accepts     bool
		want        string
	}{
		"service runs":            {service: state{activeState: "active"}, want: "a.service restart replace, a.service stop fail, " + alone},
		"service is idle":         {want: alone},
		"service is a connection": {service: state{activeState: "active"}, accepts: true, want: alone},
		"service requires it":     {service: state{activeState: "active", needs: []string{"a.socket"}}, want: alone},
		"part of the service":     {service: state{activeState: "active"}, socketNeeds: []string{"a.service"}, want: "a.service try-restart fail"},
	} {
		f := newFake(t)
		socket := state{activeState: "active", triggers: []string{"a.service"}, needs: c.socketNeeds}
		f.target("cssc-init-0.target", map[string]*fakeUnit{
			"a.socket":  {state: socket, typed: map[string]any{"Accept": c.accepts}},
			"a.service": {state: c.service, stopState: "active"}, // the stop may be handled last
		})
		if err := newDriver(t, f).Restart(limited(t), "a.socket"); err != nil || jobRequests(f) != c.want {
			t.Errorf("%s: requested %q, %v; want %q", name, jobRequests(f), err, c.want)
		}
	}
}

func TestStartOfSocketWhoseServiceRuns(t *testing.T) {
	t.Parallel()
	for outcome, second := range map[levels.Outcome]fakeUnit{levels.OutcomeDone: {}, levels.OutcomeFailed: {result: "failed", after: "inactive"}} {
		f := newFake(t)
		socket := &fakeUnit{state: state{triggers: []string{"a.service"}}, typed: map[string]any{"Accept": false}, result: "failed", after: "inactive"}
		f.target("cssc-init-0.target", map[string]*fakeUnit{"a.socket": socket, "a.service": {state: state{activeState: "active"}, stopState: "active"}})
		f.set(func() {
			f.answer = func(string, []any) ([]any, bool, error) {
				if socket.state.inactiveExit != 0 { // the first start has ended
					socket.result, socket.after = second.result, second.after
				}

				return nil, false, nil
			}
		})
		members, err := newDriver(t, f).Start(limited(t), machine.StartUnits{Target: level(0), Units: []string{"a.socket"}}, nil)
		if err != nil || len(members) != 1 || members[0].Outcome != outcome || f.count("EnqueueUnitJob a.service restart") != 1 {
			t.Errorf("got %+v, %v after %q; want %v after one restart", members, err, jobRequests(f), outcome)
		}
	}
}
