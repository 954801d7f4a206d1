package drbd

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/integration/lab"
)

// corosyncConfig has the default times. The section "system" is for the container.
const corosyncConfig = `totem {
  version: 2
  cluster_name: lab
  transport: knet
}
system {
  allow_knet_handle_fallback: yes
  sched_rr: no
}
quorum {
  provider: corosync_votequorum
}
logging {
  to_syslog: yes
}
nodelist {
%s}
`

// pacemakerDisk has the fencing that DRBD's user guide asks for, and the default times.
const pacemakerDisk = `resource data {
  device /dev/drbd0;
  disk ` + lab.DataDiskPath + `;
  meta-disk internal;
  disk { fencing resource-and-stonith; }
  handlers {
    fence-peer "/usr/lib/drbd/crm-fence-peer.sh";
    after-resync-target "/usr/lib/drbd/crm-unfence-peer.sh";
  }
  on n1 { address %s:7788; }
  on n2 { address %s:7788; }
}
`

// pacemakerConfig takes the fence devices. A fenced server stays off, so that its boot does not slow the other.
const pacemakerConfig = `<configuration>
<crm_config><cluster_property_set id="options"><nvpair id="action" name="stonith-action" value="off"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
<resources>%s
<clone id="disks">
  <meta_attributes id="disks-meta">
    <nvpair id="promotable" name="promotable" value="true"/><nvpair id="notify" name="notify" value="true"/>
    <nvpair id="promoted-max" name="promoted-max" value="1"/><nvpair id="clone-max" name="clone-max" value="2"/>
  </meta_attributes>
  <primitive id="disk" class="ocf" provider="linbit" type="drbd">
    <instance_attributes id="disk-options"><nvpair id="disk-name" name="drbd_resource" value="data"/></instance_attributes>
    <operations>
      <op id="primary" name="monitor" interval="29s" role="Promoted"/><op id="secondary" name="monitor" interval="31s" role="Unpromoted"/>
    </operations>
  </primitive>
</clone>
<group id="service">
  <primitive id="mount" class="ocf" provider="heartbeat" type="Filesystem"><instance_attributes id="mount-options">
    <nvpair id="device" name="device" value="/dev/drbd0"/><nvpair id="directory" name="directory" value="` + Mount + `"/>
    <nvpair id="fstype" name="fstype" value="ext4"/>
  </instance_attributes></primitive>
  <primitive id="writer" class="systemd" type="filewriter"/>
</group>
</resources>
<constraints>
  <rsc_colocation id="together" score="INFINITY" rsc="service" with-rsc="disks" with-rsc-role="Promoted"/>
  <rsc_order id="order" first="disks" first-action="promote" then="service" then-action="start"/>
  <rsc_location id="no-disk" rsc="disks" node="n3" score="-INFINITY" resource-discovery="never"/>
  <rsc_location id="no-service" rsc="service" node="n3" score="-INFINITY" resource-discovery="never"/>
  <rsc_location id="fencer" rsc-pattern="^board-" node="n3" score="INFINITY"/>
  <rsc_location id="no-fencer-1" rsc-pattern="^board-" node="n1" score="-INFINITY" resource-discovery="never"/>
  <rsc_location id="no-fencer-2" rsc-pattern="^board-" node="n2" score="-INFINITY" resource-discovery="never"/>
</constraints>
<rsc_defaults><meta_attributes id="defaults"><nvpair id="sticky" name="resource-stickiness" value="100"/></meta_attributes></rsc_defaults>
<op_defaults><meta_attributes id="operations"><nvpair id="timeout" name="timeout" value="240s"/></meta_attributes></op_defaults>
</configuration>
`

const pacemakerBoard = `
<primitive id="board-%[1]s" class="stonith" type="fence_ipmilan"><instance_attributes id="options-%[1]s">
  <nvpair id="host-%[1]s" name="pcmk_host_list" value="%[1]s"/><nvpair id="ip-%[1]s" name="ip" value="%[2]s"/>
  <nvpair id="user-%[1]s" name="username" value="fence"/><nvpair id="password-%[1]s" name="password" value="` + lab.BoardPassword + `"/>
  <nvpair id="lanplus-%[1]s" name="lanplus" value="1"/><nvpair id="cipher-%[1]s" name="cipher" value="3"/>
</instance_attributes></primitive>`

// Pacemaker runs the writer's service on ocf:linbit:drbd, for comparison. The container n3 is its third voter. It also runs the fence
// agents and is the first coordinator, so that these do not suffer from the emulation.
type Pacemaker struct {
	*Machines

	voter *lab.Node
}

// NewPacemaker returns a cluster that is configured, and does not wait for the service.
func NewPacemaker(t lab.TB) *Pacemaker {
	t.Helper()
	l := lab.New(t)
	var members, boards strings.Builder
	for number := 1; number <= 3; number++ {
		node := l.Node(t, lab.NodeConfig{Extra: lab.WithDRBDPacemaker, SecondNetwork: lab.IPv4})
		fmt.Fprintf(&members, "  node {\n    ring0_addr: %s\n    name: %s\n    nodeid: %d\n  }\n", node.Address, node.Name, number)
	}
	nodes := l.Nodes()
	for _, node := range nodes {
		node.WriteFile(t, "/etc/corosync/corosync.conf", fmt.Sprintf(corosyncConfig, &members))
		node.WriteFile(t, "/etc/drbd.d/data.res", fmt.Sprintf(pacemakerDisk, nodes[0].SecondAddress, nodes[1].SecondAddress))
		node.WriteFile(t, "/etc/systemd/system/corosync.service.d/lab.conf", "[Service]\nTimeoutStartSec=infinity\n")
	}
	p := &Pacemaker{voter: nodes[2]}
	p.voter.Boot(t)
	p.Machines = startMachines(t, l, 0)
	for _, server := range p.Servers {
		board := server.Node.NewBoard(t)
		board.WireTo(server.VM)
		fmt.Fprintf(&boards, pacemakerBoard, server.Name, board.Address)
		server.WaitBoot(t)
		server.Run(t, "modprobe drbd; mkdir "+Mount+"; drbdadm create-md --force data; drbdadm up data")
	}
	p.Servers[0].Run(t, "drbdsetup wait-connect 0; drbdadm new-current-uuid --clear-bitmap data/0\n"+
		"drbdadm primary data; mkfs.ext4 -q /dev/drbd0; udevadm settle; drbdadm secondary data")
	p.voter.WriteFile(t, "/run/cib.xml", fmt.Sprintf(pacemakerConfig, &boards))
	p.awaitIdle("before the configuration")
	p.voter.Run(t, "cibadmin", "--replace", "--scope", "configuration", "--xml-file", "/run/cib.xml")

	return p
}

func (p *Pacemaker) awaitIdle(when string) {
	p.t.Helper()
	p.Await("three nodes at rest "+when, func() error {
		output, code, err := p.voter.Exec("sh", "-c", `crm_mon -1 | grep -F 'Online: [ n1 n2 n3 ]' && crmadmin -S "$(crmadmin -qD)" | grep S_IDLE`)
		if err == nil && code != 0 {
			err = fmt.Errorf("status %d: %s", code, output)
		}

		return err
	})
}

// Settle is [Cluster.Settle].
func (p *Pacemaker) Settle(when string) (primary *Server) {
	p.t.Helper()
	for isVerified := false; !isVerified; isVerified = p.Verify(when, primary) {
		p.AwaitReplicated(when)
		p.Await("the end of DRBD's constraint "+when, func() error {
			if text := p.voter.Run(p.t, "cibadmin", "--query", "--scope", "constraints"); strings.Contains(text, "drbd-fence-by-handler") {
				return fmt.Errorf("it is still in %s", text)
			}

			return nil
		})
		p.awaitIdle(when)
		primary = p.AwaitReplicated(when)
	}

	return primary
}

// Switchover moves the service, as "pcs resource move" does.
func (p *Pacemaker) Switchover() {
	p.t.Helper()
	from := p.AwaitWrites("before the switchover", nil)
	p.voter.Run(p.t, "crm_resource", "--ban", "--promoted", "--resource", "disks", "--node", from.Name)
	p.AwaitWrites("after the switchover", p.Other(from))
	p.voter.Run(p.t, "crm_resource", "--clear", "--resource", "disks")
}
