//go:build integration

package fencing_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestNoStandbyGetsASharedDisk
//
// Goal: a disk that may be shared is refused for every role but the master alone, unless each node is said to have its own.
// Method: the helper of a made-up file system binds a folder that all nodes share.
func TestNoStandbyGetsASharedDisk(t *testing.T) {
	t.Parallel()
	const (
		unit     = "/etc/systemd/system/" + fixture.BusyMount
		resource = "\n[[resource]]\nname = 'disk'\nagent = 'ocf:cssc:LVM'\nrole = 'vice'\nparameters = { place = '/run/disk' }\n"
	)
	c := harness.NewCluster(t, 3, harness.CalmLease)
	master := c.WaitRoles().Master
	for _, node := range c.Members() {
		node.WriteScript(t, "/usr/sbin/mount.labfs", "#!/bin/sh\nexec mount --bind \"$1\" \"$2\"\n")
		node.WriteScript(t, "/usr/lib/ocf/resource.d/cssc/LVM", fixture.OddAgent)
		node.WriteFile(t, unit, "[Mount]\nWhat=/lab/disk\nWhere=/srv/data\nType=labfs\n")
		harness.Shell(t, node, "mkdir -p /lab/disk && systemctl daemon-reload")
	}
	harness.AwaitSuccess(t, master, "cssc status --check")
	for _, role := range []string{"all", "master,vice", "vice"} {
		c.RequireCommand(master, 4, "if its disk is shared", "service", "add", fixture.BusyMount, "--role", role, "--yes")
	}
	master.WriteFile(t, "/run/next.toml", c.Text()+resource)
	c.RequireCommand(master, 4, "if its disk is shared", "apply", "/run/next.toml", "--yes")
	for _, node := range c.Members() {
		harness.Shell(t, node, "! findmnt /srv/data && ! test -e /run/disk")
		harness.Shell(t, node, "echo Options=x-cssc.exclusive >>"+unit+" && systemctl daemon-reload")
	}

	harness.Shell(t, master, "cssc service add "+fixture.BusyMount+" --role all --yes")
	for _, node := range c.Members() {
		harness.AwaitSuccess(t, node, "findmnt /srv/data")
	}
}

// TestGuestOnOtherStorageBesideDRBDAwaitsAProof
//
// Goal: beside DRBD, a virtual machine on other storage waits for a proof of its stop, and one on DRBD does not.
// Method: a dummy agent has the name VirtualDomain. A container has no DRBD, so a parameter names its device.
func TestGuestOnOtherStorageBesideDRBDAwaitsAProof(t *testing.T) {
	t.Parallel()
	const (
		folder = "/usr/lib/ocf/resource.d/cssc/"
		guest  = "[[resource]]\nname = 'guest'\nagent = 'ocf:cssc:VirtualDomain'\n" +
			"parameters = { place = '/run/guest', config = '/etc/drbd.xml', device = '/dev/drbd0' }\n"
	)
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: guest}, harness.CalmLease)
	for _, node := range c.Members() {
		node.WriteScript(t, folder+"Odd", fixture.OddAgent)
		node.WriteScript(t, folder+"VirtualDomain", "#!/bin/sh\ntest $1 != meta-data && exec "+folder+"Odd $1\n"+
			folder+"Odd $1 | sed 's|<parameters>|&<parameter name=\"device\"/><parameter name=\"config\"/>|'\n")
		node.WriteFile(t, "/etc/drbd.xml", "<domain><devices><disk><source dev='/dev/drbd0'/></disk></devices></domain>")
		node.WriteFile(t, "/etc/san.xml", "<domain><devices><disk><source protocol='iscsi'/></disk></devices></domain>")
	}
	c.Boot(t)
	before := c.WaitRoles()
	harness.AwaitSuccess(t, before.Vice, "cssc status --check && ! cssc explain | grep require_stopped")

	harness.Shell(t, before.Master, "cssc config show | sed s/drbd.xml/san.xml/ | cssc apply --yes - >/run/plan")
	harness.Shell(t, before.Master, "grep 'require_stopped is on' /run/plan")
	harness.AwaitSuccess(t, before.Vice, "cssc explain | grep require_stopped")
	before.Master.PowerCut(t)
	harness.AwaitSuccess(t, before.Vice, "cssc status | grep 'cssc failover --fenced "+before.Master.Name+"'")
	for _, node := range c.Without(before.Master) {
		harness.Shell(t, node, "! test -e /run/guest")
	}
	harness.Shell(t, before.Vice, "cssc failover --fenced "+before.Master.Name+" --yes")
	harness.Shell(t, c.WaitRoles(c.Without(before.Master)...).Master, "test -e /run/guest")
}
