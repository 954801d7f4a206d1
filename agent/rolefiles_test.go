package agent

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// heldRoles returns the roles whose files exist on the node.
func (t *testEnv) heldRoles() string {
	var roles []string
	t.set(func() {
		for role, exists := range t.roleFiles {
			if exists {
				roles = append(roles, role.String())
			}
		}
	})
	slices.Sort(roles)

	return strings.Join(roles, " ")
}

// requireRoleFiles compares the files of the roles on n1, n2 and n3. "-" means none.
func (c *cluster) requireRoleFiles(when string, want ...string) {
	c.t.Helper()
	for i, id := range []levels.NodeID{"n1", "n2", "n3"} {
		if got := c.nodes[id].heldRoles(); got != strings.Trim(want[i], "-") {
			c.t.Errorf("%s: %s has the files %q, want %q", when, id, got, want[i])
		}
	}
}

// TestRoleFilesFollowTheRoles checks the files in a cluster: through a switchover, a restart of the agent within its
// lease, and the end of a lease, where the file is removed before the units are killed.
func TestRoleFilesFollowTheRoles(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		c.requireRoleFiles("formed", "master", "vice", "-")
		time.Sleep(time.Second) // until the new master grants permits
		if _, _, err := c.nodes["n1"].agent.Operation(c.t.Context(), machine.OperationRequested{Kind: levels.OperationSwitchover, By: "test"}); err != nil {
			c.t.Fatal(err)
		}
		c.waitRole("n2", levels.RoleMaster)
		c.waitRole("n1", levels.RoleVice)
		c.requireRoleFiles("after the switchover", "vice", "master", "-")
		c.killAgent("n2")
		c.requireRoleFiles("agent killed", "vice", "master", "-")
		c.lives["n2"] = c.nodes["n2"].startAgent()
		c.waitRole("n2", levels.RoleMaster)
		c.requireRoleFiles("agent returned", "vice", "master", "-")
		c.network.isolate("n2")
		c.waitRole("n1", levels.RoleMaster)
		c.waitRole("n3", levels.RoleVice)
		c.requireRoleFiles("after the isolation", "master", "-", "vice")
	})
}

// TestUnitsOfARoleNeedItsFile checks that units of a role are not started while the file cannot be created, and that
// the agent reports why.
func TestUnitsOfARoleNeedItsFile(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		w.addMember("master-1", "m.service")
		w.fail.roleFiles = true
		r := w.startAgent()
		status := w.waitStatus("held", func(s *levels.Status) bool { return s.Run != nil && s.Run.Phase == levels.PhaseHeld })
		if !strings.Contains(status.Run.Reason, errFull.Error()) || !strings.Contains(strings.Join(status.Problems, "\n"), errFull.Error()) {
			t.Errorf("reason %q, problems %q; want both to say %q", status.Run.Reason, status.Problems, errFull)
		}
		w.set(func() { w.fail.roleFiles = false })
		if err := r.agent.Retry(t.Context(), levels.Init); err != nil {
			t.Fatal(err)
		}
		w.waitUp()
		if got := w.serviceLog(); got != "start m.service" || w.heldRoles() != "master" {
			t.Errorf("services saw %q, files %q; want m.service started and the master's file", got, w.heldRoles())
		}
		r.end()
	})
}

// TestMembersOfOtherGeneratorsAreOrdered
//
// Goal: a member that another generator has made gets the order of its level. Method: systemd is reloaded once.
func TestMembersOfOtherGeneratorsAreOrdered(t *testing.T) {
	runTest(t, func(w *testEnv) {
		w.newGenerated = true
		w.addMember("init-1", "container.service")
		r := w.startAgent()
		w.waitUp()
		time.Sleep(2 * resync.IdleInterval)
		if w.reloads != 1 {
			w.t.Errorf("%d reloads, want one", w.reloads)
		}
		r.end()
	})
}

// TestMissingRoleFilesReturn removes the directory between two agents, and then while one runs.
func TestMissingRoleFilesReturn(t *testing.T) {
	runTest(t, func(w *testEnv) {
		t := w.t
		r := w.startAgent()
		w.waitUp()
		r.end()
		if w.reloads != 0 {
			t.Errorf("%d reloads in a boot, want none", w.reloads)
		}
		w.roleFiles = nil
		r = w.startAgent()
		w.waitUp()
		time.Sleep(time.Second)
		if w.set(func() {}); w.reloads != 0 || w.heldRoles() != "master" {
			t.Errorf("after the restart %d reloads and the files %q, want none and the master's", w.reloads, w.heldRoles())
		}
		w.set(func() { w.roleFiles = nil })
		time.Sleep(2 * resync.IdleInterval)
		if w.heldRoles() != "master" || w.reloads != 0 {
			t.Errorf("later the files %q and %d reloads, want that of the master again and none", w.heldRoles(), w.reloads)
		}
		if _, _, err := r.agent.Operation(t.Context(), machine.OperationRequested{Kind: levels.OperationDisqualify, By: "test", Force: true}); err != nil && !errors.Is(err, levels.ErrAgentStops) {
			t.Fatal(err)
		}
		w.waitStatus("locked", func(s *levels.Status) bool { return s.Role == levels.RoleOffline && s.Run == nil })
		if got := w.heldRoles(); got != "" {
			t.Errorf("locked with the files %q, want none", got)
		}
		r.end()
	})
}
