//go:build integration && trials

package drbd_test

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/drbd"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// TestTrialDRBDPage types docs/drbd.md on a cluster that exists.
func TestTrialDRBDPage(t *testing.T) {
	c := drbd.Boot(t, drbd.Config{Extra: lab.WithDRBDMariaDB, DiskSize: 256 << 20})
	r := manual.Open(t, c.Lab, "docs/drbd.md", "/dev/vdb", lab.DataDiskPath, "apt-get install -y mariadb-server", "systemctl cat mariadb")
	r.SkipUntil("The disk")
	r.TypeRest()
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
	second.Run(t, join+" --overwrite")
}

func removeDisk(t *testing.T, c *drbd.Cluster) {
	first, second := c.Servers[0], c.Servers[1]
	refuse(t, first, "cssc-drbd remove data", "still in sync")
	second.Run(t, "cssc-drbd remove data")
	first.Await(t, "grep cs:WFConnection.*r--- /proc/drbd")
	first.Run(t, "cssc-drbd remove data")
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
	const resyncs = "journalctl -kq | grep -c 'Began resync'"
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
