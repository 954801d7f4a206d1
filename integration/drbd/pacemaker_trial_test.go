//go:build integration && trials

package drbd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/drbd"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// oldDisk is a resource as the guides for Pacemaker write it.
const oldDisk = `resource data {
  device /dev/drbd0; disk ` + lab.DataDiskPath + `; meta-disk internal;
  net { ping-timeout 100; }
  disk { fencing resource-only; c-plan-ahead 0; resync-rate 100M; }
  handlers { fence-peer "/usr/lib/drbd/crm-fence-peer.sh"; after-resync-target "/usr/lib/drbd/crm-unfence-peer.sh"; }
  on n1 { address %s:7788; }
  on n2 { address %s:7788; }
}
`

const oldCIB = `<configuration>
<crm_config>
  <cluster_property_set id="options"><nvpair id="fencing" name="stonith-enabled" value="false"/></cluster_property_set>
</crm_config>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>
<resources>
<clone id="disks">
  <meta_attributes id="meta">
    <nvpair id="promotable" name="promotable" value="true"/><nvpair id="notify" name="notify" value="true"/>
    <nvpair id="max" name="clone-max" value="2"/>
  </meta_attributes>
  <primitive id="disk" class="ocf" provider="linbit" type="drbd">
    <instance_attributes id="disk-options"><nvpair id="name" name="drbd_resource" value="data"/></instance_attributes>
    <operations>
      <op id="primary" name="monitor" interval="59s" role="Promoted"/><op id="secondary" name="monitor" interval="61s" role="Unpromoted"/>
    </operations>
  </primitive>
</clone>
<group id="service">
  <primitive id="mount" class="ocf" provider="heartbeat" type="Filesystem"><instance_attributes id="mount-options">
    <nvpair id="device" name="device" value="/dev/drbd0"/><nvpair id="directory" name="directory" value="` + drbd.Mount + `"/>
    <nvpair id="fstype" name="fstype" value="ext4"/><nvpair id="flags" name="options" value="noatime"/>
  </instance_attributes></primitive>
  <primitive id="writer" class="systemd" type="filewriter"/>
</group>
</resources>
<constraints>
  <rsc_colocation id="together" score="INFINITY" rsc="service" with-rsc="disks" with-rsc-role="Promoted"/>
  <rsc_order id="order" first="disks" first-action="promote" then="service" then-action="start"/>
</constraints>
<op_defaults><meta_attributes id="operations"><nvpair id="timeout" name="timeout" value="90s"/></meta_attributes></op_defaults>
</configuration>
`

// TestTrialDRBDFromPacemaker
//
// Goal: the commands of the verdict move a running Pacemaker cluster to cssc-drbd without a lost file or a resync.
// Method: a client writes all the time. cssc already runs, with a voting-only node and without services. A switchover follows.
func TestTrialDRBDFromPacemaker(t *testing.T) {
	c := drbd.Boot(t, drbd.Config{Extra: lab.WithDRBDPacemaker, Prepare: func(node *lab.Node) {
		node.WriteFile(t, "/etc/corosync/corosync.conf", lab.CorosyncPair(20*time.Second))
		node.WriteFile(t, "/etc/systemd/system/corosync.service.d/lab.conf", "[Service]\nTimeoutStartSec=infinity\n")
		if err := os.MkdirAll(filepath.Join(node.Root(), drbd.Mount), 0o755); err != nil {
			t.Fatal(err)
		}
	}})
	c.Witness.Run(t, "systemctl", "disable", "--now", "pacemaker", "corosync")
	first, second := c.Servers[0], c.Servers[1]
	for _, server := range c.Servers {
		server.Run(t, "echo '"+fmt.Sprintf(oldDisk, first.Node.SecondAddress, second.Node.SecondAddress)+"' >/etc/drbd.d/data.res\n"+
			"modprobe drbd; drbdadm create-md --force data; drbdadm up data")
	}
	first.Await(t, "grep cs:Connected /proc/drbd")
	first.Run(t, "drbdadm primary --force data; mkfs.ext4 -q /dev/drbd0; udevadm settle; drbdadm secondary data")
	first.Await(t, "grep 'cs:Connected .* ds:UpToDate/UpToDate' /proc/drbd")
	first.Await(t, "crm_mon -1 | grep -F 'Online: [ n1 n2 ]'")
	c.Logf("Pacemaker is up")
	first.Run(t, "echo '"+oldCIB+"' | cibadmin --replace --scope configuration --xml-pipe")
	c.StartWriter(250*time.Millisecond, c.Servers...)
	primary := c.AwaitReplicated("under Pacemaker")
	c.Verify("under Pacemaker", primary)
	const resyncs = "dmesg | grep -c 'Began resync' || true"
	before := c.Other(primary).Run(t, resyncs)

	verdict := first.Run(t, "cssc import pacemaker 2>&1 >/dev/null || test $? = 6")
	c.Logf("%s", verdict)
	manual.OpenVerdict(t, c.Lab, verdict).TypeRest()
	if master := c.Settle("after the move"); master != primary {
		t.Errorf("%s is the master, want %s, which was the primary", master.Name, primary.Name)
	}
	if after := c.Other(primary).Run(t, resyncs); after != before {
		t.Errorf("the number of resyncs has gone from %s to %s", before, after)
	}
	c.Switchover()
	c.AwaitWrites("after a switchover", c.Other(primary))
	c.Settle("after a switchover").Run(t, "findmnt -no OPTIONS "+drbd.Mount+" | grep noatime")
}
