//go:build integration

package callbacks_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

const mayBePrimary = "may still be primary"

func TestOptionalProgramsAreNeverEnded(t *testing.T) {
	t.Parallel()
	s, master := newScripts(t, 3, "[[component]]\nname = \"configured\"\non_failure = \"continue\"\n"+
		"[[hook]]\nname = \"note\"\nmaster = \"true\"\nbackup = \"true\"\n")
	s.add("configured", "--demote 1")
	s.add("registered", "--demote 1 --on-failure continue")
	s.add("notified", "--master-change")
	s.add("primary", "--demote 1")
	for _, component := range []string{"configured", "registered", "primary"} {
		s.failDemote(master, component)
	}
	spared := []string{"configured", "registered", "notified", "cssc-hooks"}
	before, from := harness.MainPIDs(t, master, spared...), len(s.ReadShared(callsFile))
	s.isolateUntilTakeover(master)
	awaitCall(s.Cluster, from, master.Name+" primary start")
	s.repairDemote(master, "primary")
	s.WaitCheck(0, "")
	if after := harness.MainPIDs(t, master, spared...); after != before {
		t.Errorf("%v have the processes %s, want %s", spared, after, before)
	}
}

func TestLoginSessionMayStillBePrimary(t *testing.T) {
	t.Parallel()
	s, master := newScripts(t, 3, "")
	master.Background(t, strings.Fields("systemd-run --scope --unit=session-9 "+runCallback("store", "--demote 7"))...)
	harness.AwaitOutput(t, master, "store", "cssc", "registrations")
	s.failDemote(master, "store")
	s.isolateUntilTakeover(master)
	s.WaitRoles()
	s.WaitCheck(6, mayBePrimary)
	harness.Shell(t, master, "systemctl is-active session-9.scope; systemctl stop session-9.scope")
	s.WaitCheck(0, "")
}

// TestUpgradedClusterKeepsOnePrimary isolates a master whose demote callback fails, in a cluster with the file that an upgrade from 0.6 has
// left. The process that was primary must have ended when the next one is promoted.
func TestUpgradedClusterKeepsOnePrimary(t *testing.T) {
	t.Parallel()
	s, master := newScripts(t, 3, "")
	for _, node := range s.Members() {
		node.WriteFile(t, "/etc/cssc/compat-0.6.toml", "[compat]\nspare_callback_services = true\n")
		node.Run(t, "cssc", "reload")
	}
	s.add("store", "--promote 3 --demote 7")
	s.WaitCheck(0, "")
	primary := harness.NodeOf(t, master).MainPID("store")
	from := len(s.ReadShared(callsFile))
	s.failDemote(master, "store")
	s.Isolate(t, master)
	awaitCall(s.Cluster, from, "store promote begin master")
	s.Expect(master, 1, "test -d /proc/"+primary)
	s.HealNetwork()
	awaitCall(s.Cluster, from, master.Name+" store start")
	s.repairDemote(master, "store")
	s.WaitRoles()
	s.WaitCheck(0, "")
}

// TestDepartedProgramsHoldUpNothing allows a switchover far less time than the 90 s for which a level would wait.
func TestDepartedProgramsHoldUpNothing(t *testing.T) {
	t.Parallel()
	const flags = "--catch-up --promote 3 --demote 7"
	s, master := newScripts(t, 2, "")
	s.add("stopped", flags)
	s.add("removed", flags)
	s.install("plain", runCallback("plain", flags), "")
	s.install("unregistered", `python3 -c "import cssc, signal; c = cssc.Client(); at = ('unregistered', 'demote', 7); `+
		`c.register(*at, print); c.unregister(*at); c.close(); cssc.notify('READY=1'); signal.pause()"`, "")
	s.RequireSuccess(master, "cssc", "service", "add", "unregistered", "--role", "all", "--level", "0")
	s.RequireSuccess(master, "cssc", "service", "stop", "stopped", "--yes")
	s.RequireSuccess(master, "cssc", "service", "remove", "removed", "--yes")
	for _, node := range s.Members() {
		harness.Shell(t, node, "systemctl start plain; systemctl stop plain")
	}
	s.WaitCheck(0, "") // a demote that begins before the agent has seen the stop would rightly owe the call
	from := len(s.ReadShared(callsFile))
	s.RequireSuccess(master, "timeout", "20", "cssc", "switchover", "--yes")
	s.WaitCheck(0, "")
	if calls := s.ReadShared(callsFile)[from:]; calls != "" {
		t.Errorf("the switchover has touched a program:\n%s", calls)
	}
}
