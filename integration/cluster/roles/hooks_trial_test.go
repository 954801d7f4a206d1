//go:build integration && trials

package roles_test

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTrialNoHookStartsForALostRole takes the role from a node while its first hook runs.
func TestTrialNoHookStartsForALostRole(t *testing.T) {
	const hooks = `
[[hook]]
name = "slow"
user = "root"
master = "echo slow >>/run/hooks; if test -p /run/gate; then cat /run/gate; fi"
backup = "echo backup >>/run/hooks"

[[hook]]
name = "cloud"
user = "root"
master = "if test -e /run/cssc/role/master; then echo attached; else echo stolen; fi >>/run/hooks"
`
	c := harness.NewCluster(t, 3, 5*time.Second)
	roles := c.WaitStable()
	c.ExpectApply(roles.Master, 0, roles.Master.Run(t, "cssc", "config", "show")+hooks, "--yes")
	harness.AwaitOutput(t, roles.Master, "slow\nattached\n", "cat", "/run/hooks")
	harness.AwaitOutput(t, roles.Vice, "backup\n", "cat", "/run/hooks")
	harness.Shell(t, roles.Vice, "mkfifo /run/gate; : >/run/hooks")
	harness.Shell(t, roles.Master, ": >/run/hooks")

	c.RequireSuccess(roles.Master, "cssc", "switchover", "--yes", "--to", roles.Vice.Name)
	harness.AwaitOutput(t, roles.Vice, "slow\n", "cat", "/run/hooks")
	c.RequireSuccess(roles.Vice, "cssc", "switchover", "--yes", "--to", roles.Master.Name)
	harness.AwaitOutput(t, roles.Master, "slow\nattached\n", "cat", "/run/hooks")
	harness.Shell(t, roles.Vice, ": >/run/gate")
	harness.AwaitOutput(t, roles.Vice, "backup\n", "cat", "/run/hooks")
	c.Expect(roles.Vice, 1, "grep stolen /run/hooks")
}
