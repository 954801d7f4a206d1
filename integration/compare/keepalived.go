package compare

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/integration/lab"
)

// keepalived runs the services on all servers, and lets systemd restart them. It has no preemption, and high priorities, which
// keep the skew time short. Its checks have the times of cssc's.
type keepalived struct{}

// weighted is the rival of a scenario in which the checks fail on all nodes. Without weights, no node would keep the address. With them,
// a node that fails alone keeps it for 3 s longer, so the other scenarios have none.
const weighted = "keepalived with weights"

const keepalivedHead = `global_defs {
  script_user root
  enable_script_security
  vrrp_version 3
  vrrp_garp_master_refresh 10
}
track_file maintenance {
  file /etc/keepalived/maintenance
  weight 0
  init_file 0
}
`

// keepalivedAway lets one instance be sent to the other node, which preemption would do otherwise.
const keepalivedAway = `track_file away%d {
  file /etc/keepalived/away%[1]d
  weight 0
  init_file 0
}
`

const keepalivedScript = `vrrp_script %s {
  script "%s"
  interval 1
  timeout 1
  fall 2
  rise 2
  weight %d
}
`

const keepalivedInstance = `vrrp_instance lab%d {
  state BACKUP
  interface %s
  virtual_router_id %d
  %s
  advert_int 1
  virtual_ipaddress {
%s  }
  track_file {
    maintenance
    away%d
  }
  track_script {
%s  }
}
`

func (keepalived) tree() (string, error) { return "", nil }

func (k keepalived) configure(s *site) {
	for i, node := range s.servers {
		conf := keepalivedHead + k.instance(s, 0, i)
		if s.row.spared != "" {
			conf += k.instance(s, 1, 1-i)
		}
		s.installKeepalived(node, conf)
		for _, unit := range append(s.row.units(), "keepalived.service") {
			if strings.HasSuffix(unit, ".service") && unit != "haproxy.service" { // that has Restart=always
				node.WriteFile(s.t, "/etc/systemd/system/"+unit+".d/00-restart.conf", "[Service]\nRestart=on-failure\n")
			}
		}
	}
}

// installKeepalived enables keepalived and the services on a server that is off.
func (s *site) installKeepalived(node *lab.Node, conf string) {
	node.WriteFile(s.t, keepalivedConf, conf)
	node.WriteFile(s.t, "/etc/default/keepalived", "DAEMON_ARGS=--vrrp\n") // load balancing needs kernel modules
	s.enable(node, append(s.row.units(), "keepalived")...)
}

// instance lets VRRP run on the clients' network, where its silence tells of a dead port.
func (keepalived) instance(s *site, home, rank int) string {
	var scripts, tracked, addresses strings.Builder
	priority := fmt.Sprintf("priority %d\n  nopreempt", 250-20*rank)
	fmt.Fprintf(&scripts, keepalivedAway, home)
	track := func(name, command string, hasWeight bool) {
		name += strings.Repeat("-2", home)
		weight := 0
		if hasWeight { // that needs preemption, and equal priorities prevent a failback
			weight, priority = -20, "priority 250"
		}
		fmt.Fprintf(&scripts, keepalivedScript, name, command, weight)
		fmt.Fprintf(&tracked, "    %s\n", name)
	}
	for _, v := range s.row.services {
		if !v.isBehind(home) {
			continue
		}
		if command := v.checkCommand(); command != "" {
			track(v.id(), command, s.row.hasWeights)
		} else if v.hasClient {
			track(v.id(), "/usr/bin/systemctl -q is-active "+v.fullName(), s.row.hasWeights)
		}
	}
	if s.row.hasGateway {
		track("gateway", "/usr/bin/ping -c 1 -W 1 "+s.networks[0].gateway(), true)
	}
	for _, n := range s.networks {
		if n.home == home {
			fmt.Fprintf(&addresses, "    %s/24 dev %s\n", n.address(), n.iface)
		}
	}

	return scripts.String() + fmt.Sprintf(keepalivedInstance, home, s.networks[0].iface, 51+home, priority, &addresses, home, &tracked)
}

func (keepalived) start(s *site) {
	s.boot(s.servers[0])
	lab.Eventually(s.t, setUpLimit, "the address on n1", s.isOnFirst)
	s.boot(s.lab.Nodes()[1:]...)
	isSettled := "grep Entering | tail -n 1 | grep BACKUP"
	if s.row.hasReplicas {
		isSettled = "grep 'VRRP_Script.* failed'"
	}
	for _, node := range s.servers[1:] {
		s.await(node, "journalctl -u keepalived -o cat | "+isSettled)
	}
	if s.row.spared != "" {
		s.await(s.servers[0], "echo 1 >/etc/keepalived/away1")
		lab.Eventually(s.t, setUpLimit, "the second address on n2", func() error { return s.isAtHome(s.networks[len(s.networks)-1]) })
		s.await(s.servers[0], "echo 0 >/etc/keepalived/away1; journalctl -u keepalived -o cat | grep Entering | tail -n 1 | grep BACKUP")
	}
}

func (keepalived) commands() map[string]string {
	return map[string]string{
		"switchover": "systemctl restart keepalived",
		"lock":       "echo 1 >/etc/keepalived/maintenance",
		"unlock":     "echo 0 >/etc/keepalived/maintenance",
		"service":    `systemctl "$1" "$2"`,
		"manager":    unitCommand("keepalived"),
	}
}
