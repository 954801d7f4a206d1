package lab

import (
	"fmt"
	"time"
)

// CorosyncPair returns the corosync.conf that "pcs cluster setup" writes for n1 and n2, with a token timeout and settings for a container.
func CorosyncPair(token time.Duration) string {
	return fmt.Sprintf(`totem {
  version: 2
  cluster_name: web
  transport: knet
  token: %d
}
system {
  allow_knet_handle_fallback: yes
  sched_rr: no
}
nodelist {
  node {
    ring0_addr: 192.0.2.1
    name: n1
    nodeid: 1
  }
  node {
    ring0_addr: 192.0.2.2
    name: n2
    nodeid: 2
  }
}
quorum {
  provider: corosync_votequorum
  two_node: 1
}
logging {
  to_syslog: yes
}
`, token.Milliseconds())
}
