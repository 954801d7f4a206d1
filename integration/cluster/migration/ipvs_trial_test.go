//go:build integration && trials

package migration_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// The limits are for emulated machines on a busy host.
	directorLimit = 5 * time.Minute
	directorGap   = 30 * time.Second
	// fewLevels leaves out targets, each of which costs an emulated systemd time.
	fewLevels = "[sequence.init]\nlevels = 0\n[sequence.shut]\nlevels = 0\n[sequence.qualify]\nlevels = 0\n" +
		"[sequence.disqualify]\nlevels = 0\n[sequence.promote]\nlevels = 2\n[sequence.demote]\nlevels = 2\n"
	// speaksVRRP looks for a raw socket of protocol 112.
	speaksVRRP   = "grep -q ':0070 ' /proc/net/raw"
	holdsAddress = "ip -o address | grep -F ' " + harness.SharedAddress + "/'"
	directorLine = "cssc migrate keepalived --yes --timeout 4m"
	virtualURL   = "http://" + harness.SharedAddress + "/"
	ownURL       = "http://" + harness.SharedAddress + ":81/"
	downScript   = "/usr/local/bin/down"
)

// virtualServers balances port 80 over r1 and r2. Port 81 is only a health check of the director's own nginx.
const virtualServers = `virtual_server 192.0.2.100 80 {
delay_loop 5
lb_algo rr
lb_kind DR
protocol TCP
real_server 192.0.2.3 80 {
TCP_CHECK {
}
}
real_server 192.0.2.4 80 {
TCP_CHECK {
}
}
}
virtual_server 192.0.2.100 81 {
delay_loop 5
lb_algo rr
lb_kind DR
protocol TCP
real_server 192.0.2.{1 81|2 81}
{
notify_down ` + downScript + `
TCP_CHECK {
}
}
}
`

// directors are n1 and n2 as virtual machines, because the kernel of the containers may lack IPVS.
type directors struct {
	*lab.Cluster

	t      *testing.T
	n1, n2 *lab.VM
}

// newDirectors returns a cluster that is off. Its keepalived.conf prefers n1.
func newDirectors(t *testing.T) *directors {
	t.Helper()
	d := &directors{t: t, Cluster: lab.NewCluster(t, lab.ClusterConfig{
		Size: 2, Suite: lab.Bookworm, Extra: lab.WithNginxKeepalived, Mastership: `lease = "15s"`, More: fewLevels,
	})}
	d.HostAddress(t)
	for i, node := range d.Members() {
		node.WriteFile(t, confPath, typicalFile{text: instance("web", 100, "advert_int 3") + virtualServers}.textFor(i))
		node.WriteFile(t, "/var/www/html/index.html", node.Name)
		node.WriteFile(t, "/etc/nginx/nginx.conf", "pid /run/nginx.pid; events {} http { server { listen 81; root /var/www/html; } }\n")
		node.WriteScript(t, downScript, "#!/bin/sh\necho >>/run/downs\nsystemctl stop keepalived\n")
		node.WriteFile(t, "/etc/systemd/system/keepalived.service.d/lab.conf", "[Unit]\nAfter=nginx.service\n")
		node.WriteFile(t, "/etc/systemd/system.conf.d/lab.conf", "[Manager]\nDefaultEnvironment=GOGC=400 GODEBUG=asyncpreemptoff=1\n")
		node.WriteFile(t, "/etc/systemd/system/cssc-.service.d/slow.conf", lab.NoSandbox+"TimeoutStartSec=10min\n")
		for _, unit := range []string{"cssc-agent", "cssc-guard", "cssc-check", "cssc-address"} {
			node.WriteFile(t, "/etc/systemd/system/"+unit+".service.d/lab.conf", "[Service]\nWatchdogSec=1min\n")
		}
	}

	return d
}

func (d *directors) boot() {
	d.t.Helper()
	d.n1, d.n2 = d.Members()[0].StartVM(d.t), d.Members()[1].StartVM(d.t)
	for _, vm := range []*lab.VM{d.n1, d.n2} {
		vm.Await(d.t, "systemctl is-active cssc-master.target cssc-vice.target")
	}
}

// awaitServers waits until one director has the address, and six requests in a row are answered by exactly these servers.
func (d *directors) awaitServers(holder *lab.VM, want ...string) {
	d.t.Helper()
	holder.Await(d.t, holdsAddress)
	var next time.Time
	err := fmt.Errorf("no request to %s yet", virtualURL)
	lab.Eventually(d.t, directorLimit, fmt.Sprint("answers of ", want), func() error {
		if time.Now().Before(next) { // leaves the CPU to the guests
			return err
		}
		var got []string
		for range 6 {
			page, _ := d.Get(d.t.Context(), virtualURL)
			got = append(got, page)
		}
		own, _ := d.Get(d.t.Context(), ownURL)
		next = time.Now().Add(time.Second)
		if slices.Equal(slices.Compact(slices.Sorted(slices.Values(got))), want) && map[string]*lab.VM{"n1": d.n1, "n2": d.n2}[own] == holder {
			return nil
		}
		err = fmt.Errorf("the pages are %q and %q", got, own)

		return err
	})
	for _, other := range []*lab.VM{d.n1, d.n2} {
		if other != holder && other.IsOn() {
			other.Await(d.t, "! "+holdsAddress)
		}
	}
	d.t.Logf("%s: %v answer", time.Now().Format(time.TimeOnly), want)
}

// move runs the command on n2, and returns the longest time without an answer to a client.
func (d *directors) move(line string, want ...string) time.Duration {
	d.t.Helper()
	client := d.StartWebClient(d.t.Context(), d.t, virtualURL, 250*time.Millisecond)
	defer client.Stop()
	client.AwaitAnswer(d.t, directorLimit)
	d.t.Log(d.n2.Run(d.t, line))
	d.awaitServers(d.n1, want...)
	client.AwaitAnswer(d.t, directorLimit)
	longest, _ := longestGap(client)
	d.t.Logf("%s: clients have waited for %v", line, longest)

	return longest
}

func (d *directors) requireNoVRRP(machines ...*lab.VM) {
	d.t.Helper()
	for _, vm := range machines {
		vm.Run(d.t, "if "+speaksVRRP+"; then echo keepalived speaks VRRP; false; fi")
	}
}

// addRealServer boots a web server for direct routing, which has the address and does not answer ARP for it.
func (d *directors) addRealServer(name string) *lab.Node {
	d.t.Helper()
	node := d.Node(d.t, lab.NodeConfig{Name: name, Extra: lab.WithNginx})
	node.WriteFile(d.t, "/var/www/html/index.html", name)
	node.Boot(d.t)
	harness.Shell(d.t, node, "sysctl net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2; "+
		"ip address add "+harness.SharedAddress+"/32 dev lo")

	return node
}

// failHealthCheck stops the nginx of n1, whose notify_down ends keepalived by the command. n1 must stay out although it is preferred,
// also after a start of keepalived without a repair.
func (d *directors) failHealthCheck(command string) {
	d.t.Helper()
	const staysOut = 30 * time.Second // three times the delay of the failback
	d.n1.Run(d.t, "sed -i '3c "+command+"' "+downScript+"; systemctl stop nginx")
	d.awaitServers(d.n2, "r1", "r2")
	d.n1.Run(d.t, "rm /run/downs; systemctl start keepalived")
	d.n1.Await(d.t, "test -e /run/downs")
	client := d.StartWebClient(d.t.Context(), d.t, ownURL, time.Second)
	lab.Eventually(d.t, directorLimit, "service without a break", func() error {
		if served := lab.Now() - client.ServedSince(5*time.Second); served < staysOut {
			return fmt.Errorf("it has lasted %v", served)
		}

		return nil
	})
	client.Stop()
	d.n1.Run(d.t, "systemctl start nginx; systemctl start keepalived")
	d.awaitServers(d.n1, "r1", "r2")
	d.requireNoVRRP(d.n1)
}

// TestTrialMoveWithVirtualServer
//
// Goal: an unchanged file moves with a short gap, keepalived goes on balancing and checking, and it never speaks VRRP again.
// Method: two directors route to two real servers. The move, a dead real server, the package's script for an upgrade, a restart by hand,
// a stop that must last, two scripts that end keepalived, a power cut, the boot and the way back follow each other.
func TestTrialMoveWithVirtualServer(t *testing.T) {
	d := newDirectors(t)
	d.addRealServer("r1")
	second := d.addRealServer("r2")
	d.boot()
	d.awaitServers(d.n1, "r1", "r2")
	d.n2.Await(t, speaksVRRP)

	d.n2.Run(t, directorLine+" --dry-run | grep 'returns unless this answers: tcp://"+harness.SharedAddress+":80,'")
	if gap := d.move(directorLine, "r1", "r2"); gap > directorGap {
		t.Errorf("clients have waited for %v, want at most %v", gap, directorGap)
	}
	d.requireNoVRRP(d.n1, d.n2)
	harness.Shell(t, second, "systemctl stop nginx")
	d.awaitServers(d.n1, "r1")
	harness.Shell(t, second, "systemctl start nginx")
	d.n2.Run(t, "DPKG_MAINTSCRIPT_PACKAGE=keepalived /var/lib/dpkg/info/keepalived.postinst configure 1; systemctl restart keepalived")
	d.n2.Await(t, "systemctl is-active cssc-keepalived && test -z \"$(systemctl list-jobs --no-legend)\"")
	d.n2.Run(t, "systemctl stop cssc-ipvs && systemctl restart keepalived cssc-keepalived && "+
		"test \"$(systemctl show -P Job,ActiveState cssc-ipvs | xargs)\" = inactive && systemctl start cssc-ipvs")
	d.n1.Run(t, "systemctl reload cssc-ipvs")
	d.awaitServers(d.n1, "r1", "r2")
	d.requireNoVRRP(d.n1, d.n2)

	d.failHealthCheck("systemctl stop keepalived")
	d.failHealthCheck("pkill keepalived")

	d.n2.Await(t, "systemctl is-active cssc-vice.target")
	d.n1.Run(t, "sync")
	d.n1.Kill()
	d.awaitServers(d.n2, "r1", "r2")
	d.n1.PowerOn(t)
	d.awaitServers(d.n1, "r1", "r2")
	d.requireNoVRRP(d.n1, d.n2)

	d.n2.Await(t, "systemctl is-active cssc-vice.target")
	d.move(directorLine+" --back", "r1", "r2")
	for _, vm := range []*lab.VM{d.n1, d.n2} {
		vm.Await(t, speaksVRRP+" && systemctl is-enabled keepalived && ! systemctl is-active cssc-ipvs")
	}
}
