//go:build integration && trials

package soak_test

import "github.com/cssc-ha/cssc/integration/lab"

// visitsPerMinute is the number of units with new names that visits makes on each node.
const visitsPerMinute = 200 + 20 + 5

// visits does what other programs do on a busy machine: it runs short units, connects to a socket that starts one for each client, and
// logs in.
const visits = `cd /run/systemd/system
if ! test -e poll.socket; then
	printf '[Unit]\nDefaultDependencies=no\nStopWhenUnneeded=yes\n' >visit@.target
	printf '[Service]\nExecStart=/bin/true\nStandardInput=socket\n' >poll@.service
	printf '[Socket]\nListenStream=127.0.0.1:6556\nAccept=yes\n' >poll.socket
	systemctl start poll.socket
fi
systemctl start $(seq -f "visit@$(date +%s)-%g.target" 200)
for i in $(seq 20); do cat </dev/tcp/127.0.0.1/6556; done
for i in $(seq 5); do systemd-run --quiet --wait --uid=postgres -p PAMName=su-l true; done
`

func (s *soak) visit(nodes []*lab.Node) {
	s.t.Helper()
	for _, node := range nodes {
		node.Run(s.t, "bash", "-ec", visits)
	}
}
