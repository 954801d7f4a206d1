//go:build integration && trials

package callbacks_test

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// python returns the command of a service that has the client c.
func python(lines ...string) string {
	return `python3 -c "import cssc, signal, subprocess; c = cssc.Client(); ` + strings.Join(lines, "; ") +
		`; cssc.notify('READY=1'); signal.pause()"`
}

// pythonWork defines work(step), which returns a callback that runs testdata/work.
func pythonWork(name string) string {
	return `work = lambda step: lambda call: subprocess.run(['work', '` + name + `', step, str(call.info.role)], check=True) and None`
}

// pythonPrimary returns the command of a primary in one call.
func pythonPrimary(name string) string {
	return python(pythonWork(name), `c.register_primary('`+name+`', 4, work('promote'), work('demote'))`)
}

// TestTrialFailedDemoteOfAnUnknownPrimaryBlocks
//
// Goal: plain callbacks may have promoted a daemon that no kill ends, so no other node is promoted until an operator says so.
func TestTrialFailedDemoteOfAnUnknownPrimaryBlocks(t *testing.T) {
	t.Parallel()
	s, master := newScripts(t, 3, "")
	s.install("app", python(pythonWork("app"), `c.register('app', 'demote', 6, work('demote'))`,
		`c.register('app', 'promote', 4, work('promote'))`), "")
	s.install("db", "sh -c 'systemd-notify --ready; exec python3 -m http.server 5432'", "NotifyAccess=all\n")
	s.Expect(master, 0, "cssc service add app --role all --level 0 --yes")
	s.Expect(master, 0, "cssc service add db --level 2 --check tcp://localhost:5432 --yes")
	s.WaitCheck(0, "")
	vice := s.WaitRoles().Vice
	s.failDemote(master, "app")
	from := len(s.ReadShared(callsFile))
	s.TouchShared("/lab/fail-" + master.Name + "-db-start")
	master.Signal(t, "db", "KILL")
	harness.AwaitOutput(t, master, "cssc shutdown --noboot --force", "cssc", "status")
	if calls := s.ReadShared(callsFile)[from:]; strings.Contains(calls, vice.Name+" app promote begin master") {
		t.Fatalf("a second node was promoted:\n%s", calls)
	}
	s.Expect(master, 0, "cssc shutdown --noboot --force --yes")
	awaitCall(s.Cluster, from, vice.Name+" app promote begin master")
}

// TestTrialDemoteOfAScriptIsOwed
//
// Goal: what a script has promoted outside its unit does not stay primary under a green status, and a restarted script is primary again.
func TestTrialDemoteOfAScriptIsOwed(t *testing.T) {
	t.Parallel()
	s, master := newScripts(t, 3, "")
	s.add("role", "--promote 3 --demote 7")
	awaitCall(s.Cluster, 0, master.Name+" role promote end master")
	for _, end := range []string{"repair", "skip"} {
		from := len(s.ReadShared(callsFile))
		master.Signal(t, "role", "KILL")
		awaitCall(s.Cluster, from, master.Name+" role promote end master")

		s.failDemote(master, "role")
		s.isolateUntilTakeover(master)
		harness.NodeOf(t, master).AwaitCheck(6, "cssc sequence skip demote")
		from = len(s.ReadShared(callsFile))
		if end == "skip" {
			s.RequireSuccess(master, "cssc", "sequence", "skip", "demote")
		} else {
			s.repairDemote(master, "role")
			awaitCall(s.Cluster, from, master.Name+" role demote end")
		}
		s.WaitCheck(0, "")
		master = s.WaitRoles().Master
	}
}

// TestTrialDemoteBlocksNoFailover
//
// Goal: a demote that fails undoes an operator's switchover, but not the failover from a broken service.
func TestTrialDemoteBlocksNoFailover(t *testing.T) {
	t.Parallel()
	s, master := newScripts(t, 3, "")
	s.install("app", pythonPrimary("app"), "")
	s.install("db", "sh -c 'systemd-notify --ready; exec python3 -m http.server 5432'", "NotifyAccess=all\n")
	s.Expect(master, 0, "cssc service add app --role all --level 0 --yes")
	s.Expect(master, 0, "cssc service add db --level 2 --check tcp://localhost:5432 --yes")
	s.WaitCheck(0, "")
	roles := s.WaitRoles()
	s.failDemote(master, "app")
	s.Expect(master, 1, "cssc switchover --yes", "app")
	s.WaitCheck(0, "")
	s.RequireSameMaster(roles)

	primary := harness.NodeOf(t, master).MainPID("app")
	from := len(s.ReadShared(callsFile))
	s.TouchShared("/lab/fail-" + master.Name + "-db-start")
	master.Signal(t, "db", "KILL")
	awaitCall(s.Cluster, from, roles.Vice.Name+" app promote begin master")
	harness.AwaitSuccess(t, roles.Vice, "systemctl is-active db")
	s.Expect(master, 1, "test -d /proc/"+primary)
	if calls := s.ReadShared(callsFile)[from:]; strings.Contains(calls, master.Name+" app promote begin master") {
		t.Errorf("the failover was undone at first:\n%s", calls)
	}
}

// TestTrialHungPromoteCostsItsLimitOnce allows the undone switchover less than twice the limit of 20 s.
func TestTrialHungPromoteCostsItsLimitOnce(t *testing.T) {
	t.Parallel()
	s, master := newScripts(t, 2, "[[component]]\nname = \"app\"\ntimeout = \"20s\"\n")
	s.install("app", pythonPrimary("app"), "")
	s.Expect(master, 0, "cssc service add app --role all --level 0 --yes")
	s.WaitCheck(0, "")
	vice := s.WaitRoles().Vice
	s.TouchShared("/lab/hold-" + vice.Name + "-app-promote")
	s.Expect(master, 1, "timeout 34 cssc switchover --yes")
	s.RemoveShared("/lab/hold-" + vice.Name + "-app-promote")
	if now := s.WaitRoles().Master; now != master {
		t.Errorf("%s is master, want %s again", now.Name, master.Name)
	}
}

// TestTrialClosedClientEndsItsCallbacks
//
// Goal: a worker that closes its client costs no switchover and no process, and a job that is ended as a primary does not run twice.
func TestTrialClosedClientEndsItsCallbacks(t *testing.T) {
	t.Parallel()
	s, master := newScripts(t, 3, "")
	s.install("worker", python(`c.register('job', 'demote', 1, print)`, "c.close()"), "")
	s.Expect(master, 0, "cssc service add worker --role all --level 0 --yes")
	s.WaitCheck(0, "")
	worker := harness.MainPIDs(t, master, "worker")
	s.Expect(master, 0, "timeout 20 cssc switchover --yes")
	if after := harness.MainPIDs(t, master, "worker"); after != worker {
		t.Errorf("the worker has the process %s, want %s", after, worker)
	}

	master = s.WaitRoles().Master
	master.WriteFile(t, "/etc/systemd/system/backup.service", "[Service]\nType=oneshot\nExecStartPre=/usr/local/bin/work backup start\n"+
		"ExecStart="+python(`c.register('backup', 'demote', 0, lambda call: signal.pause())`)+"\n")
	harness.Shell(t, master, "systemctl daemon-reload; systemctl start --no-block backup")
	harness.AwaitOutput(t, master, "backup", "cssc", "registrations")
	s.isolateUntilTakeover(master)
	s.WaitRoles()
	s.WaitCheck(0, "")
	if runs := strings.Count(s.ReadShared(callsFile), "backup start begin"); runs != 1 {
		t.Errorf("the job has begun %d times, want once", runs)
	}
}

// TestTrialStopCommandIsOwed
//
// Goal: what a oneshot service has set up does not remain under a green status, after the end of the lease has killed its stop command.
func TestTrialStopCommandIsOwed(t *testing.T) {
	t.Parallel()
	s, master := newScripts(t, 3, "")
	for _, node := range s.Members() {
		node.WriteFile(t, "/etc/default/export", "STEP=stop\n")
		node.WriteFile(t, "/etc/systemd/system/export.service", "[Service]\nType=oneshot\nRemainAfterExit=yes\nWorkingDirectory=-/lab\n"+
			"EnvironmentFile=/etc/default/export\nExecStart=/usr/local/bin/work %N start\nExecStop=/usr/local/bin/work %N $STEP\n")
	}
	s.Expect(master, 0, "cssc service add export --yes")
	for _, end := range []string{"repair", "by hand"} {
		hold := "/lab/hold-" + master.Name + "-export-stop"
		from := len(s.ReadShared(callsFile))
		s.TouchShared(hold)
		s.isolateUntilTakeover(master)
		harness.NodeOf(t, master).AwaitCheck(6, "systemctl reset-failed export.service")
		if end == "repair" {
			s.RemoveShared(hold)
			awaitCall(s.Cluster, from, master.Name+" export stop end")
		} else {
			s.TouchShared("/lab/fail-" + master.Name + "-export-stop")
			s.RemoveShared(hold)
			s.Expect(master, 6, "cssc status --check", "export.service")
			s.RequireSuccess(master, "systemctl", "reset-failed", "export.service")
		}
		s.WaitCheck(0, "")
		master = s.WaitRoles().Master
	}
}

// TestTrialStoppedServiceStartsInAHold
//
// Goal: the command that starts a service works while a promote is held for the lack of that service.
func TestTrialStoppedServiceStartsInAHold(t *testing.T) {
	t.Parallel()
	s, master := newScripts(t, 1, "[[component]]\nname = \"app\"\non_failure = \"hold\"\n")
	s.install("db", "sh -c 'systemd-notify --ready; exec sleep infinity'", "NotifyAccess=all\n")
	s.install("app", "cssc run-callback --component app --promote 4 -- systemctl is-active db", "")
	s.Expect(master, 0, "cssc service add db --level 1 --yes && cssc service add app --role all --level 0 --yes")
	s.Expect(master, 0, "cssc service stop db --yes && cssc lock --force --yes && cssc unlock --no-wait")
	harness.AwaitOutput(t, master, "sequence=promote level=4 phase=held", "cssc", "status")
	s.Expect(master, 0, "timeout 30 cssc service start db && systemctl is-active db && cssc sequence retry")
	s.WaitCheck(0, "")
}
