//go:build integration && trials

package upgrades_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialRemoteOperationsBesideTheLastRelease upgrades one node. Requests pass in both directions until that node allows none.
func TestTrialRemoteOperationsBesideTheLastRelease(t *testing.T) {
	u := newUpgradeCluster(t, 3)
	u.WaitStable()
	roles := u.WaitRoles()
	upgraded, old := roles.Master, u.Spares(roles)[0]
	u.change(upgraded, u.current)
	u.WaitStable()
	const try = `(cssc config show; printf '[[check]]\nname = "who"\ncommand = "id -un"\n') | cssc apply --dry-run -`
	for _, node := range []*lab.Node{upgraded, old} {
		u.Expect(node, 0, try, `check who passes on`)
		u.Expect(node, 0, "cssc pause --for 1m && cssc resume && cssc keys rotate")
	}
	u.Expect(upgraded, 0, "journalctl -o cat -u cssc-agent", `trial of check who" by=".* on `+old.Name)

	upgraded.WriteFile(t, "/etc/cssc/conf.d/own.toml", "[security]\nremote_operations = []\n")
	upgraded.Run(t, "cssc", "reload")
	roles = u.WaitRoles()
	key := u.CurrentKey(upgraded)
	for _, line := range []string{try, "cssc pause --for 1m", "cssc keys rotate"} {
		u.Expect(old, 4, line, `remote_operations`)
	}
	if now := u.CurrentKey(upgraded); now != key {
		t.Errorf("the key has changed from %s to %s", key, now)
	}
	u.Expect(upgraded, 0, "cssc switchover --yes")
	if after := u.WaitRoles(); after.Master != roles.Vice {
		t.Errorf("%s is the master, want %s", after.Master.Name, roles.Vice.Name)
	}
}
