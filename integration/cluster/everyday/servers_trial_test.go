//go:build integration && trials

package everyday_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// debianServer is a server with the unit that its package ships.
type debianServer struct {
	unit string
	port int
	// check is that of a server of all nodes. The others run on the master alone, and have none.
	check string
	// setUp is a script that lets it answer on the virtual IP.
	setUp string
	// A client sends the request, and waits for the reply.
	request, reply string
}

func debianServers() []debianServer {
	const ok = " 200 OK\r\n"

	return []debianServer{
		{unit: "lighttpd", port: 80, check: "http", request: "GET / HTTP/1.0\r\n\r\n", reply: ok},             // Restart=on-failure
		{unit: "icecast2", port: 8000, check: "http", request: "GET /status.xsl HTTP/1.0\r\n\r\n", reply: ok}, // an init script
		{ // Restart=always
			unit: "memcached", port: 11211, check: "tcp", setUp: "sed -i '/^-l /d' /etc/memcached.conf",
			request: "set key 0 0 1\r\nx\r\n", reply: "STORED\r\n",
		},
		{ // KillMode=process
			unit: "tinyproxy", port: 8888, check: "tcp", setUp: "echo Allow 192.0.2.0/24 >>/etc/tinyproxy/tinyproxy.conf",
			request: "GET http://tinyproxy.stats/ HTTP/1.0\r\n\r\n", reply: " 200 Statistic requested",
		},
		{ // Type=forking with a PID file
			unit: "dnsmasq", port: 53, check: "tcp", setUp: `printf 'no-resolv\nhost-record=lab,192.0.2.77\n' >/etc/dnsmasq.d/lab`,
			request: "\x00\x15id\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x03lab\x00\x00\x01\x00\x01", reply: "\xc0\x00\x02\x4d",
		},
		{unit: "vsftpd", port: 21, request: "FEAT\r\n", reply: "211 End"},         // Type=simple
		{unit: "dovecot", port: 143, request: "a CAPABILITY\r\n", reply: "a OK "}, // Type=notify with ExecStop=
		{ // with a socket unit that is not enabled
			unit: "beanstalkd", port: 11300, setUp: "sed -i s/127.0.0.1/0.0.0.0/ /etc/default/beanstalkd",
			request: "put 0 0 9 1\r\nx\r\n", reply: "INSERTED ",
		},
		{ // Type=forking without a PID file, and Restart=on-failure
			unit: "ngircd", port: 6667, setUp: `printf '[Options]\nDNS = no\nIdent = no\n' >>/etc/ngircd/ngircd.conf`,
			request: "CAP LS\r\n", reply: " CAP * LS ",
		},
		{ // not enabled, with a condition and Restart=on-failure
			unit: "rsync", port: 873, setUp: `printf 'reverse lookup = no\n[files]\npath = /srv\n' >/etc/rsyncd.conf`,
			request: "@RSYNCD: 30.0\n#list\n", reply: "@RSYNCD: EXIT",
		},
	}
}

// TestTrialTenServers crashes, stops, restarts and fails over servers that no other test uses, and requires that the status agrees
// with a client. For the servers of all nodes it logs the outages beside those under keepalived, and does not judge them.
func TestTrialTenServers(t *testing.T) {
	for _, server := range debianServers() {
		t.Run(server.unit, func(t *testing.T) {
			t.Parallel()
			var own, rival [3]time.Duration
			t.Run("cssc", func(t *testing.T) {
				s := newServerCluster(t, server)
				own = s.playEvents()
				s.failOver()
			})
			if server.check == "" {
				return
			}
			t.Run("keepalived", func(t *testing.T) { rival = newServerRival(t, server).playEvents() })
			if !t.Failed() {
				t.Logf("outages of %s in a crash, a stop and a restart: cssc %v, keepalived %v", server.unit, own, rival)
			}
		})
	}
}

// install configures the server on a node that is off, and keeps the others of the image from starting.
func (d debianServer) install(t *testing.T, node *lab.Node) {
	t.Helper()
	for _, other := range debianServers() {
		if other.unit != d.unit {
			disable(t, node, other.unit)
		}
	}
	node.RunInRoot(t, d.setUp)
}

// newServerCluster returns three nodes with the default settings, to which a user has added the address and the server.
func newServerCluster(t *testing.T, server debianServer) *serverSite {
	t.Helper()
	cluster := lab.NewCluster(t, lab.ClusterConfig{Size: 3, Suite: lab.Trixie, Extra: lab.WithServers})
	s := &serverSite{debianServer: server, t: t, lab: cluster.Lab, hasStatus: true}
	cluster.HostAddress(t)
	for _, node := range cluster.Members() {
		server.install(t, node)
	}
	cluster.Boot(t)
	master := harness.WaitMaster(t, cluster)
	harness.AwaitSuccess(t, master, "cssc status --check")
	add := "cssc service add --yes " + server.unit
	if server.unit == "dovecot" { // it writes files of its own, and this trial has no mail
		add += " --data disposable"
	}
	if server.check != "" {
		add += fmt.Sprintf(" --role all --check %s://127.0.0.1:%d", server.check, server.port)
	}
	s.run(master, "cssc address add "+serverAddress+"/24; "+add)
	s.settle(serverIsHealthy, serverCalm)

	return s
}

// serverKeepalived has the times of cssc's checks, and is otherwise as in the comparison.
const serverKeepalived = `global_defs {
  script_user root
  enable_script_security
  vrrp_version 3
}
vrrp_script server {
  script "/etc/keepalived/check"
  interval 1
  timeout 1
  fall 2
  rise 2
}
vrrp_instance lab {
  state BACKUP
  interface host0
  virtual_router_id 51
  priority %d
  nopreempt
  advert_int 1
  virtual_ipaddress {
    %s/24
  }
  track_script {
    server
  }
}
`

// newServerRival returns three nodes with keepalived.
func newServerRival(t *testing.T, server debianServer) *serverSite {
	t.Helper()
	s := &serverSite{debianServer: server, t: t, lab: lab.New(t)}
	s.lab.HostAddress(t)
	for rank := range 3 {
		node := s.lab.Node(t, lab.NodeConfig{Suite: lab.Trixie, Extra: lab.WithServers})
		server.install(t, node)
		node.WriteScript(t, "/etc/keepalived/check", "#!/bin/bash\n: </dev/tcp/127.0.0.1/"+strconv.Itoa(server.port)+"\n")
		node.WriteFile(t, "/etc/keepalived/keepalived.conf", fmt.Sprintf(serverKeepalived, 250-20*rank, serverAddress))
		node.WriteFile(t, "/etc/default/keepalived", "DAEMON_ARGS=--vrrp\n") // load balancing needs kernel modules
		node.Boot(t)
		node.Run(t, "systemctl", "start", server.unit) // not every package enables its server
	}
	s.settle(serverIsHealthy, serverCalm)

	return s
}

// playEvents returns the client's outages in a crash, a stop and a restart on the node that has the address.
func (s *serverSite) playEvents() [3]time.Duration {
	return [3]time.Duration{s.crash(), s.stopAndStart(), s.restart()}
}

func (s *serverSite) crash() time.Duration {
	node := s.holder()
	outage := s.measure("crash", serverIsHealthy, serverCalm, func() { harness.KillUnit(node, s.unit+".service") })
	if !s.hasStatus { // keepalived repairs nothing, and the unit of an init script is still active
		s.run(node, "systemctl restart "+s.unit)
		s.settle(serverIsHealthy, serverCalm)
	}

	return outage
}

func (s *serverSite) stopAndStart() time.Duration {
	node, want := s.holder(), serverIsDown
	if s.check != "" {
		want = serverIsImpaired
	}
	started := func() string {
		return node.Run(s.t, "systemctl", "show", "-P", "InactiveExitTimestampMonotonic", s.unit)
	}
	before := started()
	outage := s.measure("stop", want, serverStopLength, func() { s.run(node, "systemctl stop "+s.unit) })
	if after := started(); after != before && strings.TrimSpace(after) != "0" { // systemd unloads a stopped unit that is not enabled
		s.t.Fatalf("%s has not stayed stopped on %s", s.unit, node.Name)
	}
	if hasMoved := s.holder() != node; hasMoved != (s.check != "") {
		s.t.Fatalf("after the stop on %s, the address is on %s", node.Name, s.holder().Name)
	}
	s.measure("start", serverIsHealthy, serverCalm, func() { s.run(node, "systemctl start "+s.unit) })

	return outage
}

func (s *serverSite) restart() time.Duration {
	node := s.holder()
	outage := s.measure("restart", serverIsHealthy, serverCalm, func() { s.run(node, "systemctl restart "+s.unit) })
	if s.check == "" && s.holder() != node {
		s.t.Fatalf("the restart has moved the address from %s", node.Name)
	}

	return outage
}

func (s *serverSite) failOver() {
	node := s.holder()
	s.measure("switchover", serverIsHealthy, serverCalm, func() { s.run(node, "cssc switchover") })
	if s.holder() == node {
		s.t.Fatalf("the switchover has left the address on %s", node.Name)
	}
	node = s.holder()
	s.measure("power cut", serverIsImpaired, serverCalm, func() { node.PowerCut(s.t) })
	s.measure("boot", serverIsHealthy, serverCalm, func() { node.Boot(s.t) })
	for _, node = range s.lab.Nodes() {
		state, _, err := node.Exec("systemctl", "is-active", s.unit)
		if want := s.check != "" || node == s.holder(); err != nil || (strings.TrimSpace(state) == "active") != want {
			s.t.Errorf("%s on %s: %s, %v; want active: %v", s.unit, node.Name, state, err, want)
		}
	}
}
