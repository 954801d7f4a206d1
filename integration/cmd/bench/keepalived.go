package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/history"
	"github.com/cssc-ha/cssc/integration/lab"
)

// keepalived is compared with cssc: VRRP with unicast peers and without preemption, which starts and stops
// the recorder by its notifications. Each choice favors keepalived. Priorities near the maximum keep the skew
// small. The recorder is bound to keepalived's unit, so that it ends when keepalived is killed. Notifications
// go through a pipe, which keeps their order. Scripts for each state would run concurrently: with
// advertisements every 0.1 s on a busy machine, a node that was master for a moment stopped the recorder
// first and started it afterwards, and two ran permanently.
type keepalived struct {
	advert time.Duration
	// more are the addresses besides sharedAddress.
	more []string
}

func (k keepalived) name() string { return "keepalived-" + k.advert.String() }

func (k keepalived) daemon() (unit, program string) {
	return "keepalived.service", "/usr/sbin/keepalived"
}

func (k keepalived) goal() time.Duration { return 0 }

func (k keepalived) build(t lab.TB, size int) *lab.Lab {
	l := lab.New(t)
	suites := lab.Suites()
	for i := range size {
		l.Node(t, lab.NodeConfig{Suite: suites[i%len(suites)], Extra: lab.WithKeepalived})
	}
	for i, node := range l.Nodes() {
		equip(t, node, "BindsTo=keepalived.service\nAfter=keepalived.service\n", "")
		node.WriteFile(t, "/etc/keepalived/keepalived.conf", k.config(l.Nodes(), i))
		node.WriteScript(t, "/usr/local/bin/follow", followScript)
		// Only VRRP: load balancing would need kernel modules.
		node.WriteFile(t, "/etc/default/keepalived", "DAEMON_ARGS=\"--vrrp\"\n")
	}

	return l
}

// followScript starts and stops the recorder by one notification after the other.
const followScript = `#!/bin/sh
while read -r kind name state priority; do
  case $state in
  MASTER) systemctl --no-block start ` + leadUnit + ` ;;
  BACKUP | FAULT | STOP | DELETED) systemctl --no-block stop ` + leadUnit + ` ;;
  esac
done <"$1"
`

func (k keepalived) config(nodes []*lab.Node, self int) string {
	var peers []string
	for i, node := range nodes {
		if i != self {
			peers = append(peers, node.Address)
		}
	}
	addresses := strings.Join(append([]string{sharedAddress}, k.more...), "/24\n    ")

	return fmt.Sprintf(`global_defs {
  router_id %s
  script_user root
  enable_script_security
  vrrp_version 3
  vrrp_notify_fifo /run/keepalived.fifo
  vrrp_notify_fifo_script /usr/local/bin/follow
}
vrrp_instance bench {
  state BACKUP
  nopreempt
  interface host0
  virtual_router_id 51
  priority %d
  advert_int %g
  unicast_src_ip %s
  unicast_peer {
    %s
  }
  virtual_ipaddress {
    %s/24
  }
}
`, nodes[self].Name, 250-10*self, k.advert.Seconds(), nodes[self].Address, strings.Join(peers, "\n    "), addresses)
}

func (k keepalived) waitReady(_ context.Context, f *cluster) (*lab.Node, error) {
	for _, node := range f.Nodes() {
		if _, err := node.UnitProcesses("keepalived.service"); err != nil {
			return nil, err
		}
	}

	// With short advertisements the master changes while nodes boot.
	for _, r := range f.records[f.recent(stableTime):] {
		if r.Duty == history.Lead && r.Word != history.Heartbeat {
			return nil, fmt.Errorf("the master has changed within %v", stableTime)
		}
	}

	return f.leading()
}

// stableTime is how long a cluster whose nodes report no agreement must be without a change.
const stableTime = time.Second

// handOver stops keepalived, which sends its peers an advertisement of priority 0.
func (k keepalived) handOver(t lab.TB, node *lab.Node) {
	node.Run(t, "systemctl", "stop", "keepalived.service")
}

func (k keepalived) restore(t lab.TB, node *lab.Node) {
	node.Run(t, "systemctl", "start", "keepalived.service")
}

func (k keepalived) stopDaemon(t lab.TB, node *lab.Node) {
	node.Run(t, "systemctl", "stop", "keepalived.service", leadUnit)
}

// clearState does nothing, because keepalived has no state files.
func (k keepalived) clearState(lab.TB, *lab.Node) {}
