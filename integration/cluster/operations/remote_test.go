//go:build integration

package operations_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// waitExitStatus waits until cssc on a node returns the exit status.
func waitExitStatus(c *harness.Cluster, node *lab.Node, want int, args ...string) {
	c.T.Helper()
	lab.Eventually(c.T, harness.SettleLimit, "cssc "+strings.Join(args, " "), func() error {
		output, code, err := node.Exec(append([]string{"cssc"}, args...)...)
		if err == nil && code != want {
			err = fmt.Errorf("exit status %d, want %d: %s", code, want, output)
		}

		return err
	})
}

// TestOperationsRequestedOnSpare requests lock, unlock, switchover and shutdown of the other nodes on the
// spare, in a cluster of both suites. The other node plans and executes each operation, the command follows
// it to its end, and both nodes list it with its requester. The errors distinguish a lost node, one that
// denies remote requests, and an unknown one.
func TestOperationsRequestedOnSpare(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 3, 2*time.Second)
	s := f.WaitStable()
	spare, master, vice := f.Spares(s)[0], s.Master, s.Vice

	f.Fault("lock and unlock of the vice")
	f.RequireCommand(spare, 0, `disqualify`, "lock", vice.Name, "--dry-run")
	f.RequireCommand(spare, 0, `✓ `+vice.Name+` is locked after .*cssc unlock `+vice.Name, "lock", vice.Name, "--reason", "repair")
	f.RequireCommand(spare, 4, vice.Name+`: disqualify: refused: .*already locked`, "lock", vice.Name)
	f.RequireCommand(spare, 0, `(?s)^source `+vice.Name+`\n.*node `+vice.Name+` self=yes role=offline`, "status", vice.Name)
	f.RequireCommand(spare, 0, `is locked and cannot hold a role`, "explain", vice.Name)
	f.RequireCommand(vice, 0, `disqualify\s+`+vice.Name+`\s+-\s+.*uid 0 on `+spare.Name+`.*done`, "operations")
	f.RequireCommand(spare, 0, `✓ `+vice.Name+` is unlocked after `, "unlock", vice.Name)
	f.WaitRoles()

	f.Fault("switchover to the vice")
	target := f.WaitStable().Vice
	f.RequireCommand(spare, 0, `✓ `+master.Name+` has handed the mastership over to `+target.Name, "switchover", "--to", target.Name)
	if after := f.WaitRoles(); after.Master != target {
		t.Fatalf("master is %s, want %s", after.Master.Name, target.Name)
	}

	f.Fault("shutdown of the old master, without a reboot")
	f.RequireCommand(spare, 0, `✓ `+master.Name+` has left the cluster after .*to rejoin: on `+master.Name+`: cssc start`, "shutdown", master.Name, "--noboot", "--yes")
	waitExitStatus(f, spare, 3, "status", master.Name) // its shutdown still runs
	f.RequireCommand(spare, 3, `shown as last known on `+spare.Name, "status", master.Name)
	waitExitStatus(f, spare, 3, "lock", master.Name)
	f.RequireCommand(spare, 3, `disqualify on `+master.Name+`: nothing was asked of it: .*cannot be reached`, "lock", master.Name)
	f.RequireCommand(master, 0, `is back in the cluster`, "start")
	before := f.WaitStable()

	f.Fault("reboot of the master, typed on a spare")
	spare = f.Spares(before)[0]
	f.RequireCommand(spare, 0, `✓ `+before.Master.Name+` has left the cluster and is now rebooting`, "shutdown", before.Master.Name, "--reboot", "--yes")
	if exit := before.Master.WaitExit(t); exit != lab.Rebooted {
		t.Errorf("%s ended %v, want a reboot", before.Master.Name, exit)
	}
	f.Boot(t, before.Master)
	f.WaitRoles()

	f.RequireCommand(spare, 4, `no such node: "n9"`, "lock", "n9")
	other := f.WaitRoles().Master
	file := "/etc/cssc/conf.d/here.toml"
	other.WriteFile(t, file, "[security]\nremote_operations = [\"qualify\"]\n")
	other.Run(t, "cssc", "reload")
	if other != spare {
		f.RequireCommand(spare, 4, other.Name+`: refused: shutdown is not what other nodes may ask of this one; see security.remote_operations`, "shutdown", other.Name, "--yes")
	}
	f.RequireNoProblems()
}

// TestTargetFailsDuringRemoteOperation cuts the master's power during a lock that was requested on the spare.
// The command fails with the last step of the master, and the vice takes over. An earlier restart of the
// master's agent ends nothing.
func TestTargetFailsDuringRemoteOperation(t *testing.T) {
	t.Parallel()
	f := harness.NewCluster(t, 3, 2*time.Second)
	before := f.WaitStable()
	spare, master := f.Spares(before)[0], before.Master
	master.Background(t, "cssc", "run-callback", "--component", "slow", "--demote", "1", "--", "sleep", "60")
	lab.Eventually(t, harness.SettleLimit, "the component is registered", func() error {
		if list := master.Run(t, "cssc", "registrations"); !strings.Contains(list, "slow") {
			return fmt.Errorf("only %s", list)
		}

		return nil
	})
	typed := spare.Background(t, "cssc", "lock", master.Name)
	during := func() {
		t.Helper()
		lab.Eventually(t, harness.SettleLimit, "the lock is followed on the spare", func() error {
			if list := spare.Run(t, "cssc", "operations"); !regexp.MustCompile(`disqualify\t` + master.Name + `\t.*demote level 1\n`).MatchString(list) {
				return fmt.Errorf("only %s", list)
			}

			return nil
		})
	}
	during()
	master.Run(t, "systemctl", "restart", "cssc-agent.service")
	during()
	f.Fault("power cut of the master in the middle of a lock that the spare asked for")
	master.PowerCut(t)
	f.RequireVice(before, f.WaitRoles(f.Without(master)...)) // after the promise for the restart has ended
	output, code := typed.Wait(t)
	want := master.Name + ` was lost while it did this: demote level 1; what it did so far stays`
	if code != 1 || !strings.Contains(output, want) {
		t.Errorf("cssc lock %s ended with %d:\n%s\nwant 1 and %q", master.Name, code, output, want)
	}
	f.Boot(t, master)
	f.WaitRoles()
}
