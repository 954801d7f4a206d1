package agent

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

func (t *testEnv) stopGuard(isMasked bool) {
	t.set(func() { t.unguarded, t.masked = true, map[string]bool{names.GuardUnit: isMasked} })
	t.changed <- struct{}{}
}

func reportsProblem(text string) func(*levels.Status) bool {
	return func(s *levels.Status) bool { return strings.Contains(strings.Join(s.Problems, "; "), text) }
}

// TestStoppedGuardIsStartedAgain checks that this moves no role.
func TestStoppedGuardIsStartedAgain(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		for id, node := range c.nodes {
			before := node.serviceLog()
			node.stopGuard(false)
			c.requireSingleMaster(2 * repairTimeout)
			if after, problems := node.serviceLog(), node.agent.Status().Problems; after != before || len(problems) > 0 {
				t.Errorf("%s: its units saw %q after %q, problems %q; want nothing new", id, after, before, problems)
			}
		}
	})
}

// TestNoRoleWithoutGuard masks the guard of one node after the other, and then repairs one.
func TestNoRoleWithoutGuard(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.nodes["n2"].stopGuard(true)
		c.nodes["n2"].waitStatus("the problem", reportsProblem("systemctl start cssc-guard"))
		c.waitRole("n3", levels.RoleVice)
		_, _, err := c.nodes["n1"].agent.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2"})
		if !errors.Is(err, levels.ErrRefused) || !strings.Contains(err.Error(), names.GuardUnit) {
			t.Errorf("switchover to a node without a guard = %v, want a refusal that names the guard", err)
		}
		for _, step := range []struct {
			masked levels.NodeID
			want   []levels.NodeID
		}{{"n1", []levels.NodeID{"n3"}}, {"n3", nil}} {
			c.nodes[step.masked].stopGuard(true)
			c.requireSingleMaster(2 * repairTimeout)
			if got := c.servingNodes(); !slices.Equal(got, step.want) {
				t.Errorf("without the guard of %s the master's unit runs on %v, want %v", step.masked, got, step.want)
			}
		}
		c.nodes["n2"].set(func() { clear(c.nodes["n2"].masked) })
		c.waitRole("n2", levels.RoleMaster)
	})
}

// TestViceWithoutGuardDeclinesTheElection loses the master while the vice still waits for its guard.
func TestViceWithoutGuardDeclinesTheElection(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.nodes["n2"].stopGuard(true)
		c.killAgent("n1")
		c.waitRole("n3", levels.RoleMaster)
		if log := c.nodes["n2"].serviceLog(); strings.Contains(log, "start lead.service") {
			t.Errorf("n2 has started the master's unit without a guard: %s", log)
		}
	})
}

// TestNoRoleUntilUnitsMatch starts the agent with the units of another configuration, and a generator that fails at first.
func TestNoRoleUntilUnitsMatch(t *testing.T) {
	runTest(t, func(w *testEnv) {
		w.unstartable[activeconfig.Marker(&w.config)] = "it has no unit file"
		w.addMember("master-1", "web.service")
		r := w.startAgent()
		w.waitStatus("the problem", reportsProblem("do not match the active configuration"))
		w.set(func() {
			w.generate = func() error {
				clear(w.unstartable)
				w.addMember("master-0", "data.service")

				return nil
			}
		})
		w.waitUp()
		w.set(func() {
			if want := []string{"start data.service", "start web.service"}; !slices.Equal(w.log, want) {
				w.t.Errorf("the units saw %q, want %q", w.log, want)
			}
		})
		r.end()
	})
}

// TestFailedReloadRestoresTheSavedConfiguration checks what the generator reads during the reload and after it.
func TestFailedReloadRestoresTheSavedConfiguration(t *testing.T) {
	runTest(t, func(w *testEnv) {
		r := w.startAgent()
		w.waitUp()
		var during config.Config
		w.set(func() {
			w.config.Digest = "d2"
			w.generate = func() error {
				during, _ = w.newStore().LoadConfig()

				return errFull
			}
		})
		err := r.agent.Reload(w.t.Context())
		time.Sleep(time.Second)
		if after, _ := w.newStore().LoadConfig(); !errors.Is(err, errFull) || during.Digest != "d2" || after.Digest != "d1" {
			w.t.Errorf("Reload = %v, with %q during it and %q after it; want an error, d2 and d1", err, during.Digest, after.Digest)
		}
		r.end()
	})
}

// TestRestartReplacesAResource renames a resource while the agent does not run.
func TestRestartReplacesAResource(t *testing.T) {
	runTest(t, func(w *testEnv) {
		target := levels.RoleTarget(levels.RoleMaster, 0)
		old, next := config.Resource{Name: "old", Target: target}, config.Resource{Name: "next", Target: target}
		w.config.Resources, w.members[target] = []config.Resource{old}, []string{old.Unit()}
		r := w.startAgent()
		w.waitUp()
		r.end()
		w.config.Resources, w.config.Digest, w.log = []config.Resource{next}, "d2", nil
		w.unstartable[activeconfig.Marker(&w.config)] = "it has no unit file"
		w.generate = func() error {
			clear(w.unstartable)
			w.members[target] = []string{next.Unit()}

			return nil
		}
		r = w.startAgent()
		time.Sleep(resync.ProblemInterval)
		r.end()
		if want := []string{"stop " + old.Unit(), "start " + next.Unit()}; !slices.Equal(w.log, want) {
			w.t.Errorf("the units saw %q, want %q", w.log, want)
		}
	})
}

// TestDemoteStopsFormerMembers removes the master's unit from its target, and ends the mastership in several ways.
func TestDemoteStopsFormerMembers(t *testing.T) {
	notice := func(c *cluster) {
		c.nodes["n1"].changed <- struct{}{}
		time.Sleep(time.Second)
	}
	restart := func(c *cluster) {
		c.killAgent("n1")
		c.lives["n1"] = c.nodes["n1"].startAgent()
		time.Sleep(time.Second)
	}
	switchover := func(c *cluster) {
		if _, _, err := c.nodes["n1"].agent.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationSwitchover}); err != nil {
			c.t.Error(err)
		}
	}
	isolate := func(c *cluster) { c.network.isolate("n1") }
	for name, steps := range map[string][]func(*cluster){
		"switchover":           {notice, switchover},
		"unnoticed switchover": {switchover},
		"restarts":             {notice, restart, restart, switchover},
		"lost lease":           {notice, isolate},
		"unnoticed lost lease": {isolate},
	} {
		t.Run(name, func(t *testing.T) {
			runClusterTest(t, func(c *cluster) {
				c.waitFormed()
				time.Sleep(resync.ProblemInterval)
				c.nodes["n1"].set(func() { delete(c.nodes["n1"].members, levels.RoleTarget(levels.RoleMaster, 0)) })
				for _, step := range steps {
					step(c)
				}
				c.requireSingleMaster(3 * testLease)
				if got := c.servingNodes(); !slices.Equal(got, []levels.NodeID{"n2"}) {
					c.t.Errorf("the master's unit runs on %v, want n2", got)
				}
			})
		})
	}
}

// Goal: a unit that has left its target since the last resync, as by a reload during the init, is no failure of the level.
func TestUnnoticedFormerMemberHoldsNoLevel(t *testing.T) {
	runTest(t, func(w *testEnv) {
		w.addMember("init-0", "first.service")
		w.addMember("init-1", "gone.service")
		w.addMember("init-1", "kept.service")
		r := w.startAgent()
		w.waitStatus("the init runs", func(s *levels.Status) bool { return s.Run != nil })
		w.set(func() {
			for target, units := range w.members {
				w.members[target] = slices.DeleteFunc(slices.Clone(units), func(unit string) bool { return unit == "gone.service" })
			}
		})
		w.waitUp()
		if got, want := w.serviceLog(), "start first.service, start kept.service"; got != want {
			w.t.Errorf("the units saw %q, want %q", got, want)
		}
		r.end()
	})
}
