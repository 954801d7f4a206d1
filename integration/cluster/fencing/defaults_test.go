//go:build integration

package fencing_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestIsolationNeverMountsASharedDiskTwice
//
// Goal: without any setting, no node mounts a disk beside a master that is cut off and cannot unmount. A switchover needs no operator.
// Method: a container cannot mount a disk, so the helper of a made-up file system binds a folder that all nodes share. A process
// keeps the mount busy.
func TestIsolationNeverMountsASharedDiskTwice(t *testing.T) {
	t.Parallel()
	c, before := newSharedDiskCluster(t)
	c.RequireCommand(before.Master, 0, `require_stopped is on.*cssc failover --fenced`, "service", "add", fixture.BusyMount, "--yes")
	harness.AwaitSuccess(t, before.Master, "echo kept >/srv/data/file && cssc status --check")
	harness.Shell(t, before.Master, "cssc switchover --yes")
	harness.AwaitSuccess(t, before.Vice, "grep kept /srv/data/file && cssc status --check")

	master := before.Vice
	others := c.Without(master)
	leave := fixture.OccupyMount(c, master)
	c.Isolate(t, master)
	harness.AwaitSuccess(t, others[0], "cssc status | grep -e 'cssc failover --fenced "+master.Name+"' -e 'master=n[^"+master.Name[1:]+
		"] master_ready=yes'")
	harness.Shell(t, master, "findmnt /srv/data")
	for _, node := range others {
		harness.Shell(t, node, "! findmnt /srv/data")
	}
	c.HealNetwork()
	harness.AwaitSuccess(t, others[0], "cssc status | grep 'waits for the stop\\|may still run'")
	for _, node := range others {
		harness.Shell(t, node, "! findmnt /srv/data")
	}
	leave()
	harness.AwaitSuccess(t, others[0], "cssc status --check")
	harness.Shell(t, c.WaitRoles().Master, "grep kept /srv/data/file")
}

// TestOnlyUnprotectedWorkAwaitsAProof
//
// Goal: ext4 with multi-mount protection and a resource that works in its unit fail over by the lease. A resource without a process
// waits for an operator.
// Method: one agent under three names. The image is in /root, which the agent's sandbox hides as it hides the disks.
func TestOnlyUnprotectedWorkAwaitsAProof(t *testing.T) {
	t.Parallel()
	const (
		protected = "[[resource]]\nname = 'disk'\nagent = 'ocf:cssc:Filesystem'\nparameters = { place = '/run/disk', device = '/var/tmp/disk' }\n" +
			"[[resource]]\nname = 'daemon'\nagent = 'ocf:cssc:Daemon'\nparameters = { place = '/run/daemon' }\n"
		outside = "\n[[resource]]\nname = 'guest'\nagent = 'ocf:cssc:Odd'\nparameters = { place = '/run/guest' }\n"
		folder  = "/usr/lib/ocf/resource.d/cssc/"
	)
	c := harness.NewStoppedCluster(t, lab.ClusterConfig{Size: 3, More: protected}, harness.CalmLease)
	image := filepath.Join(c.Shared(), "image")
	if output, err := exec.CommandContext(t.Context(), "mke2fs", "-q", "-t", "ext4", "-O", "mmp", image, "4M").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	data, err := os.ReadFile(image)
	if err != nil {
		t.Fatal(err)
	}
	for _, node := range c.Members() {
		node.WriteFile(t, "/var/tmp/disk", string(data[:4096]))
		node.WriteScript(t, folder+"Odd", fixture.OddAgent)
		node.WriteScript(t, folder+"Filesystem", "#!/bin/sh\ntest $1 != meta-data && exec "+folder+"Odd $1\n"+
			folder+"Odd $1 | sed 's|<parameters>|&<parameter name=\"device\"/>|'\n")
		node.WriteScript(t, folder+"Daemon", "#!/bin/sh\ntest $1 != start || setsid -f sleep infinity >/dev/null 2>&1\nexec "+folder+"Odd $1\n")
	}
	c.Boot(t)
	before := c.WaitRoles()
	harness.AwaitSuccess(t, before.Vice, "cssc status --check && ! cssc explain | grep require_stopped")
	before.Master.PowerCut(t)
	harness.AwaitSuccess(t, before.Vice, "test -e /run/disk -a -e /run/daemon")
	before.Master.Boot(t)

	master, other := before.Vice, before.Master
	harness.AwaitSuccess(t, master, "cssc status --check")
	master.WriteFile(t, "/run/more.toml", outside)
	harness.Shell(t, master, "cssc config show | cat - /run/more.toml | cssc apply --yes - >/run/plan && grep 'require_stopped is on' /run/plan")
	harness.AwaitSuccess(t, master, "test -e /run/guest")
	harness.AwaitSuccess(t, other, "cssc explain | grep require_stopped")
	master.PowerCut(t)
	harness.AwaitSuccess(t, other, "cssc status | grep 'cssc failover --fenced "+master.Name+"'")
	for _, node := range c.Without(master) {
		harness.Shell(t, node, "! test -e /run/guest")
	}
	harness.Shell(t, other, "cssc failover --fenced "+master.Name+" --yes")
	harness.Shell(t, c.WaitRoles(c.Without(master)...).Master, "test -e /run/guest")
}

// newSharedDiskCluster has a mount unit of a type that cssc does not know, which binds a folder that all nodes share.
func newSharedDiskCluster(t *testing.T) (*harness.Cluster, harness.Roles) {
	c := harness.NewCluster(t, 3, harness.CalmLease)
	before := c.WaitRoles()
	for _, node := range c.Members() {
		node.WriteScript(t, "/usr/sbin/mount.labfs", "#!/bin/sh\nexec mount --bind \"$1\" \"$2\"\n")
		node.WriteFile(t, "/etc/systemd/system/"+fixture.BusyMount, "[Mount]\nWhat=/lab/disk\nWhere=/srv/data\nType=labfs\n")
		harness.Shell(t, node, "mkdir -p /lab/disk && systemctl daemon-reload")
	}
	harness.AwaitSuccess(t, before.Master, "cssc status --check")

	return c, before
}

func TestGroupWithASharedDiskAwaitsAProof(t *testing.T) {
	t.Parallel()
	c, roles := newSharedDiskCluster(t)
	master, others := roles.Vice, c.Without(roles.Vice)
	harness.Shell(t, master, "cssc group add disk --prefer "+master.Name)
	harness.Shell(t, master, "cssc service add "+fixture.BusyMount+" --group disk --yes")
	harness.AwaitSuccess(t, master, "findmnt /srv/data && cssc status --check")
	leave := fixture.OccupyMount(c, master)
	defer leave()
	c.Isolate(t, master)
	harness.AwaitSuccess(t, others[0], "cssc status --group disk | grep -e '--fenced' -e 'master=n[^"+master.Name[1:]+"] master_ready=yes'")
	for _, node := range others {
		harness.Shell(t, node, "! findmnt /srv/data")
	}
}
