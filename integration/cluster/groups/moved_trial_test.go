//go:build integration && trials

package groups_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTrialMovedService
//
// Goal: a service that has moved to another group on the same node outlasts the mastership of its former group, and gets the term of its
// new one. The empty levels of that group are not loaded, but can be used.
// Method: once@web moves to group b on n1. The default group hands over, and then b does so twice. A generator adds a member to b.
func TestTrialMovedService(t *testing.T) {
	t.Parallel()
	c, nodes := newCluster(t, 2)
	n1 := nodes[0]
	n1.WriteFile(t, "/etc/systemd/system/once@web.service.d/term.conf",
		"[Service]\nEnvironmentFile=/run/cssc/role.env\nExecStartPre=/bin/sh -c 'echo $CSSC_ROLE $CSSC_TERM >/run/seen'\n")
	c.run(n1, 0, "cssc service add once@web && cssc group add b")
	harness.AwaitSuccess(t, n1, "grep once@web /run/cssc/guard-members")
	c.run(n1, 0, "cssc service remove once@web --yes && cssc service add once@web --group b")
	harness.AwaitSuccess(t, n1, "! grep once@web /run/cssc/guard-members && cssc status --check")
	c.run(n1, 0, "cssc switchover --yes")
	c.requirePlace("web", "n1")
	c.requireStarts("web", "n1 n1") //nolint:dupword // two starts

	for range 2 {
		harness.AwaitSuccess(t, n1, "cssc status --wait --check")
		c.run(n1, 0, "cssc switchover once@web --yes")
	}
	c.run(n1, 0, `. /run/cssc/groups/b/role.env; grep -x "master $CSSC_TERM" /run/seen`)

	c.run(n1, 0, "test $(systemctl list-units --all --no-legend 'cssc-*@b.target' | wc -l) -lt 15")
	c.run(n1, 0, "systemctl show -P LoadState cssc-master-3@b.target", "^loaded")
	n1.WriteFile(t, "/etc/systemd/system-generators/late",
		"#!/bin/sh\nmkdir $1/cssc-init-3@b.target.wants\n"+
			"ln -s /etc/systemd/system/once@.service $1/cssc-init-3@b.target.wants/once@late.service\n")
	c.run(n1, 0, "chmod +x /etc/systemd/system-generators/late; systemctl daemon-reload")
	harness.AwaitSuccess(t, n1, "cssc sync --group b && systemctl is-active once@late")
}
