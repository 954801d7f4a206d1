package agent

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const patchUnit = "patch.service"

func withPatchUnit(c *cluster) {
	for _, w := range c.nodes {
		w.oneshots = map[string]string{patchUnit: ""}
	}
}

func (c *cluster) beginPatchDay() *hardware {
	c.t.Helper()
	c.waitPermits()
	if _, err := c.requestOn("n2", "", machine.OperationRequested{Kind: levels.OperationRollingReboot, Unit: patchUnit}); err != nil {
		c.t.Fatal(err)
	}

	return c.machines()
}

func (c *cluster) runsOf(id levels.NodeID) int {
	return strings.Count(c.nodes[id].serviceLog(), "run "+patchUnit)
}

func (h *hardware) awaitRolling() levels.OperationView {
	h.t.Helper()
	h.run("the end", func() bool { return h.rolling().Result != levels.ResultRunning })

	return h.rolling()
}

func TestPatchDayRunsTheUnitOnceOnEachNodeWithoutARole(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		m := c.beginPatchDay()
		for _, id := range []levels.NodeID{"n3", "n2", "n1"} {
			m.run("the unit on "+string(id), func() bool { return c.runsOf(id) > 0 })
			if role := c.nodes[id].agent.Status().Role; role != levels.RoleOffline || len(m.servingNodes()) != 1 {
				t.Fatalf("the unit runs on %s as %v, while %v serve", id, role, m.servingNodes())
			}
			for _, restarted := range []levels.NodeID{id, "n1"} { // as after an upgrade of cssc
				c.killAgent(restarted)
				c.lives[restarted] = c.nodes[restarted].startAgent()
				time.Sleep(time.Second)
			}
		}
		if view := m.awaitRolling(); view.Result != levels.ResultDone || len(m.down) != 3 || m.most != 1 {
			t.Fatalf("got %+v after %v", view, m.down)
		}
		for id, w := range c.nodes {
			if c.runsOf(id) != 1 || !w.agent.Status().Qualified {
				t.Errorf("%s has run the unit %d times, and is unlocked: %t", id, c.runsOf(id), w.agent.Status().Qualified)
			}
		}
	}, withFiles, withPatchUnit)
}

func TestPatchDayStopsAtAUnitThatFails(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.nodes["n3"].set(func() { c.nodes["n3"].oneshots[patchUnit] = "exit status 100" })
		m := c.beginPatchDay()
		m.run("the unit", func() bool { return c.runsOf("n3") > 0 })
		time.Sleep(oneshotTime - testLease/4)
		c.killAgent("n1") // the unit fails meanwhile, and must not be repeated
		time.Sleep(testLease / 2)
		c.lives["n1"] = c.nodes["n1"].startAgent()
		view := m.awaitRolling()
		time.Sleep(time.Minute)
		if !strings.Contains(view.Error, "n3 is not rebooted, because patch.service has failed: exit status 100") {
			t.Errorf("got %+v", view)
		}
		if len(m.down) > 0 || c.runsOf("n3") != 1 || c.runsOf("n2")+c.runsOf("n1") > 0 {
			t.Errorf("got the endings %v and %d runs", m.down, c.runsOf("n3"))
		}
		isStopped := func(p levels.Problem) bool {
			return p.Kind == levels.ProblemRollingStopped && p.Commands[0] == "cssc unlock n3"
		}
		m.cut("n3")
		m.boot("n3")
		c.nodes["n3"].waitStatus("the problem after a boot", func(s *levels.Status) bool { return slices.ContainsFunc(s.Diagnosis, isStopped) })
		time.Sleep(time.Minute)
		for id, w := range c.nodes {
			if problems := w.agent.Status().Problems; !slices.ContainsFunc(w.agent.Status().Diagnosis, isStopped) {
				t.Errorf("%s shows %q", id, problems)
			}
		}
		if _, err := c.requestOn("n1", "n3", machine.OperationRequested{Kind: levels.OperationQualify}); err != nil {
			t.Fatal(err)
		}
		c.nodes["n1"].waitStatus("no problem", func(s *levels.Status) bool { return !slices.ContainsFunc(s.Diagnosis, isStopped) })
	}, withFiles, withPatchUnit)
}

func TestPatchDayRefusesAMissingUnit(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		c.nodes["n2"].set(func() { clear(c.nodes["n2"].oneshots) })
		_, err := c.requestOn("n1", "", machine.OperationRequested{Kind: levels.OperationRollingReboot, Unit: patchUnit, Force: true})
		requireRefusal(t, "patch day", err, "n2 cannot run patch.service: it is not installed")
	}, withFiles, withPatchUnit)
}

func TestCanceledPatchDayFinishesItsNode(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		m := c.beginPatchDay()
		m.run("the unit", func() bool { return c.runsOf("n3") > 0 })
		if _, err := c.requestOn("n2", "", machine.OperationRequested{Kind: levels.OperationRollingReboot, Cancels: true}); err != nil {
			t.Fatal(err)
		}
		view := m.awaitRolling()
		if view.Result != levels.ResultCanceled || !slices.Equal(m.down, []string{"n3 reboot"}) || !c.nodes["n3"].agent.Status().Qualified {
			t.Errorf("got %+v after %v", view, m.down)
		}
	}, withFiles, withPatchUnit)
}

func TestPatchDayThatIsGivenUpLeavesItsNodeLocked(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		m := c.beginPatchDay()
		m.run("the unit", func() bool { return c.runsOf("n3") > 0 })
		giveUp := machine.OperationRequested{Kind: levels.OperationRollingReboot, Cancels: true, Force: true}
		if _, err := c.requestOn("n2", "", giveUp); err != nil {
			t.Fatal(err)
		}
		if view := m.rolling(); view.Result != levels.ResultCanceled || !strings.Contains(view.Error, "still locked: n3") {
			t.Errorf("got %+v", view)
		}
		time.Sleep(2 * oneshotTime)
		if status := c.nodes["n3"].agent.Status(); status.Qualified || status.State != levels.StateUp || c.runsOf("n2") > 0 {
			t.Errorf("n3 is %v, and unlocked: %t; n2 has run the unit %d times", status.State, status.Qualified, c.runsOf("n2"))
		}
		if _, err := c.requestOn("n1", "", machine.OperationRequested{Kind: levels.OperationSwitchover}); err != nil {
			t.Error(err)
		}
	}, withFiles, withPatchUnit)
}

const oneshotTime = time.Minute

func (f *fakeSystem) OneshotObstacle(_ context.Context, service string) (string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, exists := f.oneshots[service]

	return map[bool]string{false: "is not installed"}[exists], nil
}

func (f *fakeSystem) RunOneshot(_ context.Context, service, key string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if end, exists := f.receipts[key]; !exists || time.Now().After(end) && f.oneshots[service] != "" {
		f.receipts, f.log = map[string]time.Time{key: time.Now().Add(oneshotTime)}, append(f.log, "run "+service)
	}

	return nil
}

func (f *fakeSystem) OneshotResult(_ context.Context, service, key string) (bool, string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Now().Before(f.receipts[key]) {
		return false, "", nil
	}

	return true, f.oneshots[service], nil
}
