//go:build integration && trials

package migration_test

import (
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// routerFile has public addresses in networks where the nodes have none, with the source not the lowest, and a virtual MAC in their own.
const routerFile = `vrrp_sync_group all {
group {
public
six
inner
}
}
vrrp_instance public {
interface host0
virtual_router_id 51
priority %[1]d
virtual_ipaddress {
203.0.113.5/29 label host0:a
203.0.113.2/29 label host0:b
203.0.113.3/29
203.0.113.4/29
}
virtual_routes {
198.51.100.0/24 via 203.0.113.1
}
}
vrrp_instance six {
interface host0
virtual_router_id 52
priority %[1]d
virtual_ipaddress {
2001:db8:1::2/64
}
}
vrrp_instance inner {
interface host0
virtual_router_id 53
priority %[1]d
use_vmac
virtual_ipaddress {
192.0.2.100/24
}
}
`

// routerSetup has the kernel settings of a hardened router. Packets from 10.9.9.9 stand for those of a client behind it.
const routerSetup = `cd /proc/sys/net/ipv4/conf
echo 2 | tee all/arp_ignore all/arp_announce; echo 1 >all/rp_filter
echo 0 | tee all/promote_secondaries default/promote_secondaries host0/promote_secondaries
ip address add fd00::%[1]d/64 dev host0 nodad; ip address add 10.9.9.9/32 dev lo
systemctl restart keepalived`

// farSetup makes a machine the provider's gateway, and a server behind it whose page is the source of the request.
const farSetup = `ip address add 203.0.113.1/29 dev host0; ip address add 198.51.100.7/32 dev lo; ip address add 2001:db8:1::1/64 dev host0 nodad
echo 'server { listen 81; listen [::]:81; return 200 "$remote_addr "; }' >/etc/nginx/sites-enabled/source; systemctl restart nginx`

const (
	askForSources = `for to in 203.0.113.1 198.51.100.7 '198.51.100.7 --interface 10.9.9.9' '[2001:db8:1::1]' 192.0.2.3; do
	set -f -- $to; curl -gs -m 1 "http://$1:81/" $2 $3 || printf 'none '; done`
	askAddresses = `ip neighbor flush all; for to in 203.0.113.5 203.0.113.2 203.0.113.3 203.0.113.4 '[2001:db8:1::2]' 192.0.2.100; do
	curl -gs -m 1 "http://$to/" || printf none; done`
	wantedSources = "203.0.113.5 203.0.113.5 203.0.113.5 2001:db8:1::2 "
)

// TestTrialAddressActsLikeKeepaliveds
//
// Goal: the kernel treats an address of cssc as it treats keepalived's on the same node: for sources, masquerading and ARP.
// Method: a third machine reports the source that it sees, and asks each address for a page. That is done under keepalived, after the
// move, and after switchovers. The addresses must also outlast the first of their network, yield to the node's own, and end with the lease.
func TestTrialAddressActsLikeKeepaliveds(t *testing.T) {
	t.Parallel()
	s := newSite(t, 2)
	s.formCluster()
	far := s.Node(t, lab.NodeConfig{Extra: lab.WithNginxKeepalived})
	far.PowerOn(t)
	far.WaitBoot(t)
	harness.Shell(t, far, farSetup)
	for i, node := range s.servers() {
		node.WriteFile(t, confPath, fmt.Sprintf(routerFile, 150-50*i))
		const masquerade = "table ip nat { chain out { type nat hook postrouting priority 100; ip saddr 10.9.9.9 masquerade; }; }"
		if output, err := exec.CommandContext(t.Context(), "nsenter", "-n", "-t", strconv.Itoa(node.PID()), "nft", masquerade).CombinedOutput(); err != nil {
			t.Fatalf("masquerade: %v: %s", err, output)
		}
		harness.Shell(t, node, fmt.Sprintf(routerSetup, i+1))
	}
	awaitServing := func(master *lab.Node) {
		t.Helper()
		harness.AwaitOutput(t, master, wantedSources+master.Address, "sh", "-c", askForSources)
		harness.AwaitOutput(t, far, strings.Repeat(master.Name, 6), "sh", "-c", askAddresses)
	}
	awaitServing(s.n1)
	s.Expect(s.n1, 0, "cssc import keepalived | sed /^failback/d >/srv/cluster.toml")
	s.Expect(s.n1, 0, migrateLine+" --yes")
	awaitServing(s.n1)
	s.Expect(s.n1, 0, "cssc verify")
	harness.Shell(t, s.n2, "echo 1 >/proc/sys/net/ipv4/conf/default/arp_filter") // keepalived does not answer with that

	t.Log("they keep their order if their lifetimes are cleared, and leave even if that happens while their holder hangs")
	const clearLifetimes = "printf 'address change 203.0.113.%s/29 dev host0\\n' 5 2 3 4 | ip -batch -"
	harness.Shell(t, s.n1, clearLifetimes)
	harness.AwaitSuccess(t, s.n1, "! ip -o address | grep '203.0.113.*valid_lft forever'")
	awaitServing(s.n1)
	s.n1.Signal(t, "cssc-address.service", "STOP")
	harness.Shell(t, s.n1, clearLifetimes)

	t.Log("the virtual MAC leaves although its macvlan has another address")
	harness.Shell(t, s.n1, "ip address add 169.254.7.7/16 dev $(cd /sys/class/net; echo cssc*)")
	s.Expect(s.n1, 0, "cssc switchover --yes")
	awaitServing(s.n2)
	s.Expect(s.n1, 0, "ip -br link show type macvlan; ip -br address | grep -c 203.0.113; :", `\A0\s*\z`)

	t.Log("the first address of a network is its source again after a deletion, and the others stay")
	harness.Shell(t, s.n2, "ip route add 203.0.113.128/25 via 203.0.113.1 src 203.0.113.2")
	harness.Shell(t, s.n2, "ip address delete 203.0.113.5/29 dev host0")
	awaitServing(s.n2)
	harness.AwaitSuccess(t, s.n2, "! ip -o address | grep '203.0.113../32'")
	harness.Shell(t, s.n2, "ip route delete 203.0.113.128/25") // it would have gone with its source

	t.Log("the others outlast the first address of their network, and all yield to one of the node")
	monitor := "ip -o monitor address >/run/monitor"
	s.n2.Run(t, "systemd-run", "--quiet", "--property=Type=exec", "sh", "-c", monitor)
	harness.AwaitOutput(t, s.n2, "203.0.113.2/29", "cat", "/run/monitor")
	harness.Shell(t, s.n2, "echo 0 >/proc/sys/net/ipv4/conf/host0/promote_secondaries")
	s.Expect(s.n2, 0, "cssc address remove 203.0.113.5 --yes")
	harness.AwaitOutput(t, s.n2, "Deleted", "cat", "/run/monitor")
	// An address that yields to a new first one gets another entry before it loses its own.
	const findGaps = `awk '$1 != "Deleted" && $4 ~ /\/32$/ { single[$4] = 1 }
$1 == "Deleted" { other = $5; delete single[$5]; if (sub(/\/29$/, "/32", other) && !(other in single)) print "gap", $5 }' /run/monitor`
	s.Expect(s.n2, 0, "grep Deleted /run/monitor; "+findGaps+" | grep -cv 203.0.113.5; :", `\n0\s*\z`)
	harness.Shell(t, s.n2, "ip address add 203.0.113.6/29 dev host0")
	harness.AwaitOutput(t, s.n2, "203.0.113.6 203.0.113.6 203.0.113.6 ", "sh", "-c", askForSources)
	harness.Shell(t, s.n2, "ip address delete 203.0.113.6/29 dev host0")
	harness.AwaitSuccess(t, s.n2, "ip route get 198.51.100.7 | grep 'src 203.0.113.[234]'")

	t.Log("they end with the lease of a frozen master")
	s.n2.Freeze(t)
	lab.Eventually(t, harness.SettleLimit, "the end of the addresses", func() error {
		list, err := exec.CommandContext(t.Context(), "nsenter", "-n", "-t", strconv.Itoa(s.n2.PID()), "ip", "-br", "address").Output()
		if err == nil && regexp.MustCompile(`203\.0\.113|192\.0\.2\.100|2001:db8:1::`).Match(list) {
			err = fmt.Errorf("n2 has %s", list)
		}

		return err
	})
}
