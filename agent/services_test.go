package agent

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/explain/eventlog"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	webUnit    = "web.service"
	webService = "[[service]]\nunit = \"web\"\n"
)

// InspectServices describes units that are all enabled, and not attached by hand.
func (f *fakeUnits) InspectServices(ctx context.Context, list serviceunit.List, names []string) (map[string]serviceunit.State, error) {
	f.mu.Lock()
	delay := time.Duration(len(names)) * f.inspectTime
	f.mu.Unlock()
	if delay > 0 && !async.Sleep(ctx, delay) {
		return nil, ctx.Err()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	states := map[string]serviceunit.State{}
	for _, name := range names {
		state := serviceunit.State{Unit: name, Obstacle: f.unstartable[name], IsEnabled: true}
		_, state.IsActive = f.active[name]
		if name == "app.service" {
			state.Needs = []string{webUnit}
		}
		for _, entry := range list.Entries {
			if entry.Unit == name {
				state.Listed = append(state.Listed, entry.Target)
			}
		}
		states[name] = state
	}

	return states, nil
}

// withWeb gives the nodes files, and a generator that attaches web.service as the saved configuration says.
func withWeb(c *cluster) {
	withFiles(c)
	for _, w := range c.nodes {
		w.generate = func() error {
			for target, units := range w.members {
				if w.members[target] = slices.DeleteFunc(units, func(unit string) bool { return unit == webUnit }); len(w.members[target]) == 0 {
					delete(w.members, target)
				}
			}
			saved, err := w.newStore().LoadConfig()
			for _, service := range saved.NodeServices() {
				if service.Unit == webUnit && !service.Stopped {
					w.members[service.Target] = append(w.members[service.Target], service.Unit)
				}
			}

			return err
		}
	}
}

func (c *cluster) startWeb(nodes ...levels.NodeID) {
	for _, id := range nodes {
		w := c.nodes[id]
		w.set(func() { w.active[webUnit] = 1 })
	}
}

// applyWeb applies a file, and returns the lines of the plan and what then happened to web.service.
func (c *cluster) applyWeb(tables string) (plan, events string) {
	c.t.Helper()
	for _, w := range c.nodes {
		w.set(func() { w.log = nil })
	}
	result := c.applyAs("n2", tableOf("", "n1", "n2", "n3")+tables, levels.ApplyRequest{})
	if states, details := c.rolledOut("n2", result.Generation); states != "n1:active n2:active n3:active" {
		c.t.Errorf("rollout: %s %s", states, details)
	}

	return strings.Join(slices.DeleteFunc(result.Plan, func(line string) bool { return !strings.Contains(line, webUnit) }), "\n"), c.webEvents()
}

func (c *cluster) webEvents() string {
	var events []string
	for _, id := range []levels.NodeID{"n1", "n2", "n3"} {
		w := c.nodes[id]
		w.set(func() {
			for _, line := range w.log {
				if verb, isWeb := strings.CutSuffix(line, " "+webUnit); isWeb {
					events = append(events, string(id)+":"+verb)
				}
			}
		})
	}

	return strings.Join(events, " ")
}

// TestPlanOfServicesIsTrue takes a service through every role, and compares each plan with what the nodes then do.
func TestPlanOfServicesIsTrue(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.startWeb("n1", "n2", "n3")
		for _, step := range []struct{ tables, plan, events string }{
			{
				webService, "service web.service is added: runs on the master\nweb.service keeps running on n1; stops on n2, n3",
				"n2:stop n3:stop",
			},
			{webService + "level = 2\n", "service web.service: the master → the master (level 2)\nweb.service keeps running on n1", ""},
			{
				webService + "role = \"vice\"\n", "service web.service: the master (level 2) → the vice\n" +
					"warning: web.service starts on n2; stops on n1; the start waits for the stop", "n1:stop n2:start",
			},
			{
				webService + "role = \"all\"\n", "service web.service: the vice → all nodes\nweb.service keeps running on n2; starts on n1, n3",
				"n1:start n3:start",
			},
			{
				webService + "role = \"spare\"\n", "service web.service: all nodes → spares\nwarning: web.service keeps running on n3; stops on n1, n2",
				"n1:stop n2:stop",
			},
			{
				"", "service web.service is removed\nwarning: web.service stops on n3\nwarning: web.service is enabled on n1, n2, n3, " +
					"and starts there at the next boot whatever the role; to prevent that, run there: systemctl disable web.service", "n3:stop",
			},
			{webService, "service web.service is added: runs on the master\nweb.service starts on n1", "n1:start"},
		} {
			if plan, events := c.applyWeb(step.tables); plan != step.plan || events != step.events {
				t.Errorf("%q: got %q after the plan\n%s\nwant %q after\n%s", step.tables, events, plan, step.events, step.plan)
			}
		}
	}, withWeb)
}

// TestPlanShowsOnlyNewFindings requires one line for all nodes when a service is added, and none for later changes.
func TestPlanShowsOnlyNewFindings(t *testing.T) {
	const db = "[[service]]\nunit = \"db\"\n"
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		for _, step := range []struct{ tables, want string }{
			{db, "warning: db.service on n1, n2, n3: own data"},
			{db + webService, ""},
			{db + "stopped = true\n", ""},
			{db, ""},
		} {
			result := c.applyAs("n2", tableOf("", "n1", "n2", "n3")+step.tables, levels.ApplyRequest{})
			c.rolledOut("n2", result.Generation)
			found := slices.DeleteFunc(result.Plan, func(line string) bool { return !strings.Contains(line, "own data") })
			if got := strings.Join(found, "\n"); got != step.want {
				t.Errorf("%q: got %q, want %q", step.tables, got, step.want)
			}
		}
	}, withWeb)
}

// TestServiceOfAllNodesOutlastsTheMastership checks that a demote does not stop a unit that was the master's before.
func TestServiceOfAllNodesOutlastsTheMastership(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.applyWeb(webService)
		c.applyWeb(webService + "role = \"all\"\n")
		switchover := machine.OperationRequested{Kind: levels.OperationSwitchover, By: "test"}
		if _, _, err := c.nodes["n1"].agent.Operation(c.t.Context(), switchover); err != nil {
			t.Fatal(err)
		}
		c.waitRole("n2", levels.RoleMaster)
		time.Sleep(5 * time.Second)
		if events := c.webEvents(); events != "n2:start n3:start" {
			t.Errorf("got %q, want only the starts on n2 and n3", events)
		}
	}, withWeb)
}

// TestMissingServiceUnit checks the refusal of a new service, and the fault of a node that lacks a listed one.
func TestMissingServiceUnit(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		setObstacle := func(id levels.NodeID, text string) {
			w := c.nodes[id]
			w.set(func() { w.unstartable[webUnit] = text })
			w.changed <- struct{}{}
		}
		c.waitPermits()
		c.startWeb("n2")
		setObstacle("n3", "there is no such unit")
		_, err := c.apply("n1", tableOf("", "n1", "n2", "n3")+webService)
		if !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), "n3") ||
			!strings.Contains(err.Error(), "service web.service: there is no such unit") || c.webEvents() != "" {
			t.Errorf("got %v and %q, want a refusal that names n3 and changes nothing", err, c.webEvents())
		}
		setObstacle("n3", "")
		if plan, _ := c.applyWeb(webService); !strings.Contains(plan, "warning: web.service starts on n1; stops on n2") {
			t.Errorf("the plan does not warn of the move:\n%s", plan)
		}

		setObstacle("n2", "it is masked")
		c.nodes["n1"].waitStatus("the fitter vice, and the fault of n2", func(s *levels.Status) bool {
			return s.Vice == "n3" && strings.HasPrefix(levels.DescribeFaults(s.Nodes[1].Faults), "web.service cannot be started: it is masked")
		})
		c.applyWeb(webService + "[limits]\nhistory_runs = 7\n") // other changes remain possible
		setObstacle("n1", "there is no such unit")
		c.waitRole("n3", levels.RoleMaster)
		setObstacle("n2", "")
		c.nodes["n2"].waitStatus("the end of the fault", func(s *levels.Status) bool { return len(s.Faults) == 0 })
	}, withWeb)
}

// TestCommandsAreLoggedOnBothNodes requires that each node has the commands that n2 has sent to n1, and that they merge.
func TestCommandsAreLoggedOnBothNodes(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.applyWeb(webService)
		master, other := c.nodes["n1"], c.nodes["n2"].agent
		master.set(func() { master.ended = map[string]string{webUnit: "stopped"} })
		request := levels.ServiceRequest{Node: "n1", Unit: webUnit, By: "test", Reason: "stopped by mistake"}
		if err := other.StartService(c.t.Context(), request); err != nil {
			t.Fatal(err)
		}
		if _, err := other.Pause(c.t.Context(), levels.PauseRequest{Length: time.Hour, By: "test", Reason: "audit"}); err != nil {
			t.Fatal(err)
		}
		if _, err := other.Resume(c.t.Context(), "test"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		c.requireDoneOn("n2", "", machine.OperationRequested{Kind: levels.OperationSwitchover, Reason: "new memory"})
		var entries []levels.LogEntry
		for _, node := range []levels.NodeID{"n1", "n2"} {
			log, err := other.NodeLog(c.t.Context(), node, 0)
			var own []levels.LogEntry
			if err = errors.Join(err, json.Unmarshal([]byte("["+strings.Join(log, ",")+"]"), &own)); err != nil {
				t.Fatal(err)
			}
			slices.Reverse(own)
			entries = append(entries, own...)
		}
		var got []string
		for _, entry := range eventlog.Merge(entries) {
			if len(entry.SeenBy) == 2 && strings.HasSuffix(entry.By, " on n2") && entry.Generation == 0 {
				got = append(got, entry.Text)
			}
		}
		want := []string{
			"start of web.service on n1: stopped by mistake", "pause for 1h0m0s (audit)", "resume", "switchover from n1 to n2: new memory",
		}
		if !slices.Equal(got, want) {
			t.Errorf("both nodes have %q, want %q", got, want)
		}
	}, withWeb)
}

func TestStorageIsNotRestartedBelowAService(t *testing.T) {
	for _, unit := range []string{"srv-data.mount", "cssc-resource@data.service"} {
		runClusterTest(t, func(c *cluster) {
			c.waitPermits()
			c.applyWeb(webService)
			err := c.nodes["n2"].agent.StartService(c.t.Context(), levels.ServiceRequest{Node: "n1", Unit: unit, Restart: true, By: "test"})
			if !errors.Is(err, levels.ErrRefused) || !strings.HasSuffix(err.Error(), ": cssc service stop web") {
				t.Errorf("%s: got %v, want a refusal that names web", unit, err)
			}
		}, withWeb, func(c *cluster) {
			for _, w := range c.nodes {
				target := levels.RoleTarget(levels.RoleMaster, 0)
				w.members[target] = append(w.members[target], unit)
			}
		})
	}
}

func TestServiceDoesNotRunWithoutTheOneThatItNeeds(t *testing.T) {
	const app, stopped = "[[service]]\nunit = \"app\"\n", "stopped = true\n"
	runClusterTest(t, func(c *cluster) {
		requireRefusal := func(want string) {
			_, err := c.apply("n1", tableOf("", "n1", "n2", "n3")+webService+stopped+app)
			if !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want a refusal with %q", err, want)
			}
		}
		c.waitPermits()
		c.applyWeb(webService + app)
		requireRefusal("app.service needs web.service; stop it first: cssc service stop app")
		c.applyWeb(webService + app + stopped)
		if plan, _ := c.applyWeb(webService + stopped + app + stopped); !strings.Contains(plan, "may cause a failover") {
			t.Errorf("the plan does not say what the stop means for the recovery:\n%s", plan)
		}
		requireRefusal("start that first: cssc service start web")
	}, withWeb)
}
