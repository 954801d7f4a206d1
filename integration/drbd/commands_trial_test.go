//go:build integration && trials

package drbd_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/drbd"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// TestTrialDRBDPage types docs/drbd.md on a cluster that exists, and then does an operator's work on it. No row may be lost.
func TestTrialDRBDPage(t *testing.T) {
	c := drbd.Boot(t, drbd.Config{Extra: lab.WithDRBDMariaDB, DiskSize: 192 << 20})
	typePage(t, c)
	holdMount(t, c)
	renameHost(t, c)
	enlargeAndReboot(t, c)
}

func typePage(t *testing.T, c *drbd.Cluster) {
	r := manual.Open(t, c.Lab, "docs/drbd.md", "/dev/vdb", device, "apt-get install -y mariadb-server", "test -x /usr/sbin/mariadbd")
	r.SkipUntil("The disk")
	r.TypeRest()
}

// awaitShop waits until both servers are in sync and the database has the page's row, and returns the master.
func awaitShop(t *testing.T, c *drbd.Cluster) *drbd.Server {
	t.Helper()
	c.Await("both servers in sync", func() error {
		if members, err := c.InSync(); len(members) != len(c.Servers) {
			return errors.Join(fmt.Errorf("the set has %d members", len(members)), err)
		}

		return nil
	})
	master := c.AwaitRoles("of the database")
	master.Await(t, "grep 'ro:Primary/Secondary ds:UpToDate/UpToDate' /proc/drbd; mariadb -e 'select item from shop.orders' | grep tea")

	return master
}

// holdMount switches over beside a process with a private copy of the mounts. A service with a sandbox must be left alone.
func holdMount(t *testing.T, c *drbd.Cluster) {
	master := awaitShop(t, c)
	master.Run(t, "systemd-run -u sandboxed -p Type=exec -p ProtectSystem=strict sleep infinity; systemd-run unshare --mount sleep infinity")
	master.Run(t, "echo precious >"+drbd.Mount+"/file")
	c.Switchover()
	awaitShop(t, c).Run(t, isKept)
	master.Run(t, "systemctl is-active sandboxed; systemctl stop sandboxed")
}

func renameHost(t *testing.T, c *drbd.Cluster) {
	const isReported = "cssc status | grep 'drbdadm rejects'"
	standby := c.Other(awaitShop(t, c))
	standby.Run(t, "hostname other")
	c.Await("a report of the host name", func() error { return onWitness(c, isReported) })
	standby.Run(t, "hostname "+standby.Name)
	c.Await("the end of that report", func() error { return onWitness(c, "! "+isReported) })
}

func onWitness(c *drbd.Cluster, script string) error {
	return c.Witness.Command(context.Background(), 0, "/bin/sh", "-c", script).Run()
}

// enlargeAndReboot reboots both servers while DRBD's metadata are not at the end of their devices.
func enlargeAndReboot(t *testing.T, c *drbd.Cluster) {
	for _, server := range c.Servers {
		server.Disk.Grow(t, 32<<20)
	}
	master := awaitShop(t, c)
	for _, server := range []*drbd.Server{c.Other(master), master} {
		boot := strings.TrimSpace(server.BootID(t))
		server.Run(t, "systemctl --no-block reboot")
		server.Await(t, "! grep "+boot+" /proc/sys/kernel/random/boot_id")
		server.Await(t, "grep ds:UpToDate/UpToDate /proc/drbd")
		awaitShop(t, c)
	}
	awaitShop(t, c).Run(t, "cssc-drbd grow data")
}

// TestTrialDRBDExistingData
//
// Goal: no command destroys data unasked, setup keeps a file system, and adopt takes over a resource of Pacemaker without a copy.
// Method: the resource that is adopted is the one that setup has made, after remove and with a configuration as guides write it.
func TestTrialDRBDExistingData(t *testing.T) {
	c := drbd.Boot(t, drbd.Config{})
	keepFileSystem(t, c)
	removeDisk(t, c)
	adoptResource(t, c)
	endCluster(t, c)
}

const (
	device = lab.DataDiskPath
	isKept = "grep precious " + drbd.Mount + "/file"
)

func keepFileSystem(t *testing.T, c *drbd.Cluster) {
	const setup = "cssc-drbd setup data " + device + " --mount " + drbd.Mount
	first, second := c.Servers[0], c.Servers[1]
	refuse(t, first, setup, "add --format")
	first.Run(t, "mkdir /tmp/d; echo precious >/tmp/d/file; mkfs.ext4 -q -d /tmp/d "+device+"; sync")
	second.Run(t, "echo no signature | dd of="+device+" conv=fsync")
	before := [][]byte{first.Disk.Content(), second.Disk.Content()}
	refuse(t, first, setup+" --format", "holds ext4")
	first.Run(t, "echo UUID=$(blkid -p -o value -s UUID "+device+") /mnt ext4 defaults >/etc/fstab")
	refuse(t, first, setup, "is in /etc/fstab")
	first.Run(t, ": >/etc/fstab")
	output, _ := first.Exec(setup)
	advice := regexp.MustCompile(`e2fsck -f .*`).FindString(output)
	if advice == "" || !bytes.Equal(before[0], first.Disk.Content()) {
		t.Fatalf("setup must change nothing and give advice, but printed: %s", output)
	}
	first.Run(t, strings.Replace(advice, "-f", "-fp", 1)+"; "+setup+"; "+isKept)
	join := "cssc-drbd join " + device + " --token " + strings.TrimSpace(first.Run(t, "cssc-drbd token data"))
	if refuse(t, second, join, "holds unknown data"); !bytes.Equal(before[1], second.Disk.Content()) {
		t.Fatal("a join that was refused has changed the disk")
	}
	second.Run(t, "mkdir "+drbd.Mount+"; touch "+drbd.Mount+"/file")
	if refuse(t, second, join+" --overwrite", "is not empty"); !bytes.Equal(before[1], second.Disk.Content()) {
		t.Fatal("a join has changed the disk before it has checked the mount point")
	}
	second.Run(t, "rm "+drbd.Mount+"/file; "+join+" --overwrite")
}

func removeDisk(t *testing.T, c *drbd.Cluster) {
	first, second := c.Servers[0], c.Servers[1]
	refuse(t, first, "cssc-drbd remove data", "still in sync")
	second.Run(t, "cssc-drbd remove data")
	first.Await(t, "grep cs:WFConnection.*r--- /proc/drbd")
	first.Await(t, "cssc status | grep 'new machine, run there: cssc-drbd join'")
	first.Run(t, isKept+"; cssc-drbd remove data")
}

// endCluster takes the disk from a standby without an agent, and from the master, which then mounts it as it is told.
func endCluster(t *testing.T, c *drbd.Cluster) {
	master := c.AwaitRoles("before the end")
	standby := c.Other(master)
	standby.Run(t, "systemctl stop cssc-agent; cssc-drbd remove data >/tmp/said; ! grep wipefs /tmp/said; touch "+drbd.Mount+"/free")
	master.Await(t, "cssc-drbd remove data >/tmp/said")
	master.Run(t, "sh -ec \"$(grep -o 'wipefs .*' /tmp/said)\"; "+isKept)
}

func adoptResource(t *testing.T, c *drbd.Cluster) {
	const adopt = "cssc-drbd adopt data --mount " + drbd.Mount
	first, second := c.Servers[0], c.Servers[1]
	definition := fmt.Sprintf(`resource data {
  device /dev/drbd0; disk %s; meta-disk internal;
  net { protocol A; after-sb-1pri discard-secondary; ping-timeout 200; }
  disk { fencing resource-only; }
  handlers { fence-peer "/usr/lib/drbd/crm-fence-peer.sh"; after-resync-target "/usr/lib/drbd/crm-unfence-peer.sh"; }
  on n1 { address %s:7790; }
  on n2 { address %s:7790; }
}`, device, first.Node.SecondAddress, second.Node.SecondAddress)
	for _, server := range c.Servers {
		server.Run(t, "echo '"+definition+"' >/etc/drbd.d/data.res")
	}
	refuse(t, first, adopt, "protocol C")
	for _, server := range c.Servers {
		server.Run(t, "sed -i 's/protocol A/protocol C/' /etc/drbd.d/data.res")
	}
	refuse(t, first, adopt, "drbdadm up")
	for _, server := range c.Servers {
		server.Run(t, "drbdadm up data")
	}
	first.Await(t, "grep 'cs:Connected .* ds:UpToDate/UpToDate' /proc/drbd")
	const resyncs = "dmesg | grep -c 'Began resync'"
	count := second.Run(t, resyncs)
	refuse(t, second, adopt, "on the master first")
	first.Run(t, adopt+"; "+isKept)
	if members, err := c.InSync(); err != nil || len(members) != 1 {
		t.Fatalf("before its adopt, n2 must not be in the set, which has %d members (error: %v)", len(members), err)
	}
	second.Run(t, adopt+"; ! grep crm- /etc/drbd.d/data.res")
	c.Switchover()
	second.Run(t, isKept)
	if after := second.Run(t, resyncs); after != count {
		t.Errorf("the number of resyncs has gone from %s to %s", count, after)
	}
}
