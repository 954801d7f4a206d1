package replicated

import (
	"maps"
	"net/netip"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestOnlyOwnFailuresAreRetried(t *testing.T) {
	t.Parallel()
	service := Service{Component: "db", Units: []string{"db.service"}}
	failed := func(name string) levels.Participant {
		return levels.Participant{Name: name, Outcome: levels.OutcomeFailed}
	}
	held := func(all ...levels.Participant) *levels.RunView {
		return &levels.RunView{Phase: levels.PhaseHeld, Participants: all}
	}
	for name, c := range map[string]struct {
		run  *levels.RunView
		want bool
	}{
		"no run":            {},
		"not held":          {run: &levels.RunView{Participants: []levels.Participant{failed("db")}}},
		"callback and unit": {held(failed("db"), failed("db.service"), levels.Participant{Name: "web", Outcome: levels.OutcomeDone}), true},
		"another service":   {run: held(failed("db"), failed("web"))},
		"a failed stop":     {run: held(levels.Participant{Name: "db.service", Outcome: levels.OutcomeFailed, Stop: true})},
	} {
		if got := service.isHeldByOwnFailure(c.run); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestHostsOmitPortsAndWitnesses(t *testing.T) {
	t.Parallel()
	got := HostsOf(&levels.Status{Nodes: []levels.NodeView{
		{Node: "n1", Eligible: true, Address: "[2001:db8::1]:7946"}, {Node: "n2", Eligible: true, Address: "n2.example"}, {Node: "w", Address: "w:7946"},
	}})
	if want := map[string]Host{"n1": {"2001:db8::1", netip.MustParseAddr("2001:db8::1")}, "n2": {Name: "n2.example"}}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestHostKeepsItsLastAddress(t *testing.T) {
	t.Parallel()
	var agent Agent
	for _, step := range []struct{ address, resolved, want string }{
		{"n2.example:7946", "", "invalid IP"},
		{"n2.example:7946", "192.0.2.2", "192.0.2.2"},
		{"n2.example:7946", "", "192.0.2.2"},
		{"other.example", "", "invalid IP"},
		{"192.0.2.3:7946", "", "192.0.2.3"},
	} {
		agent.status.Store(&levels.Status{Nodes: []levels.NodeView{{Node: "n2", Eligible: true, Address: step.address, ResolvedIP: step.resolved}}})
		if got := agent.HostOf("n2").IP.String(); got != step.want {
			t.Errorf("%+v: got %s", step, got)
		}
	}
}
