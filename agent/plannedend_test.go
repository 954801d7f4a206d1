package agent

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func (*echoBus) IsSilent(context.Context, levels.ClientID) bool { return false }

func (f *fakeBus) IsSilent(ctx context.Context, client levels.ClientID) bool {
	f.mu.Lock()
	hangs := f.components[client] != nil && f.components[client].hangs
	f.mu.Unlock()
	if hangs {
		<-ctx.Done()
	}

	return hangs
}

// startPrimary adds web.service to the master n1, and registers its callbacks.
func (c *cluster) startPrimary(program *component) *testEnv {
	c.t.Helper()
	c.waitPermits()
	c.applyWeb(webService)
	master := c.nodes["n1"]
	master.set(func() { master.components[":1.7"] = &component{name: "web"} })
	for _, position := range []string{"demote:7", "promote:3"} {
		r := levels.Registration{Component: "web", Client: ":1.7", Unit: webUnit, PID: 7, Position: at(position), CatchUp: true}
		if _, err := master.agent.Register(c.t.Context(), r); err != nil {
			c.t.Fatal(err)
		}
	}
	time.Sleep(time.Second)
	master.set(func() {
		master.components[":1.7"] = program
		master.log = nil
	})

	return master
}

// primaryEvents returns the calls and the stops of web.service.
func (t *testEnv) primaryEvents() (events string) {
	t.set(func() {
		events = strings.Join(lists.Filter(t.log, func(line string) bool { return strings.Contains(line, " web") }), ", ")
	})

	return events
}

func TestChangeDemotesThePrimaryThatItStops(t *testing.T) {
	const plan = "web.service is primary on n1, so its demote callbacks are called first"
	for name, test := range map[string]struct{ tables, want string }{
		"stop":       {webService + "stopped = true\n", "call web demote:7, stop web.service"},
		"remove":     {"", "call web demote:7, stop web.service"},
		"other role": {webService + "role = \"vice\"\n", "call web demote:7, stop web.service"},
		"wider role": {webService + "role = \"all\"\n", ""},
	} {
		t.Run(name, func(t *testing.T) {
			runClusterTest(t, func(c *cluster) {
				master := c.startPrimary(&component{name: "web", takes: 20 * time.Second})
				result := c.applyAs("n2", tableOf("", "n1", "n2", "n3")+test.tables, levels.ApplyRequest{})
				if slices.Contains(result.Plan, plan) != (test.want != "") {
					t.Errorf("got the plan %q for the events %q", result.Plan, test.want)
				}
				time.Sleep(15 * time.Second)
				if got := master.primaryEvents(); strings.Contains(got, "stop") {
					t.Errorf("got %q during the demote", got)
				}
				time.Sleep(10 * time.Second)
				if got := master.primaryEvents(); got != test.want {
					t.Errorf("got %q, want %q", got, test.want)
				}
			}, withWeb)
		})
	}
}

func TestHungPrimaryIsStoppedSoon(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		master := c.startPrimary(&component{name: "web", hangs: true})
		c.applyAs("n2", tableOf("", "n1", "n2", "n3")+webService+"stopped = true\n", levels.ApplyRequest{})
		time.Sleep(7 * time.Second)
		if got := master.primaryEvents(); got != "stop web.service" {
			t.Errorf("got %q, want the stop", got)
		}
	}, withWeb)
}

// TestRefusedRestartPromotesAgain relies on the fake systemd, which refuses each restart.
func TestRefusedRestartPromotesAgain(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		master := c.startPrimary(&component{name: "web"})
		if err := master.agent.StartService(c.t.Context(), levels.ServiceRequest{Unit: webUnit, Restart: true}); err == nil {
			t.Error("the restart has succeeded")
		}
		if diagnose.IsHealthy(master.agent.Status()) {
			t.Error("the status is healthy beside a demoted primary")
		}
		master.waitStatus("the promote", diagnose.IsHealthy)
		if got, want := master.primaryEvents(), "call web demote:7, call web promote:3"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}, withWeb)
}
