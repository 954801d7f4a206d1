//go:build integration

package roles_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// followScript records each call. It answers once the test has removed the file that holds the call.
const followScript = `#!/bin/sh
if [ $CSSC_SEQUENCE = node-change ]; then
	echo "$CSSC_NODE peer $CSSC_PEER $CSSC_PEER_ADDRESS $CSSC_PEER_EVENT flags=$CSSC_FLAGS" >>/lab/follow
	exit
fi
[ $CSSC_SEQUENCE != promote ] || [ $CSSC_ROLE = master ] || exit 0
call="$CSSC_SEQUENCE:$CSSC_LEVEL master=$CSSC_MASTER flags=$CSSC_FLAGS"
echo "$CSSC_NODE begin $call" >>/lab/follow
while [ -e /lab/hold-$CSSC_NODE-$CSSC_SEQUENCE-$CSSC_LEVEL ]; do sleep 0.02; done
echo "$CSSC_NODE end $call" >>/lab/follow
`

// failoverFlags is CSSC_FLAGS after the loss of a master.
const failoverFlags = 2

// followCluster has a service on each node that reconnects at three levels and follows the other nodes.
type followCluster struct{ *harness.Cluster }

// newFollowCluster also gives each node a client that never answers.
func newFollowCluster(t *testing.T, size int) followCluster {
	t.Helper()
	f := followCluster{harness.NewStoppedCluster(t, lab.ClusterConfig{Size: size}, 2*time.Second)}
	for _, node := range f.Members() {
		node.WriteScript(t, "/usr/bin/follow", followScript)
		f.installClient(node, "follow", "--promote 0,1,2 --reconnect 2,1,0 --node-change -- /usr/bin/follow")
		f.installClient(node, "stuck", "--reconnect last --node-change --grace 0s -- sleep infinity")
	}
	f.Boot(t)

	return f
}

func (f followCluster) installClient(node *lab.Node, name, arguments string) {
	f.T.Helper()
	harness.NodeOf(f.T, node).InstallUnit(name+".service", "[Unit]\nAfter=dbus.service\n[Service]\nType=notify\n"+
		"ExecStart=/usr/bin/cssc run-callback --component "+name+" "+arguments+"\n[Install]\nWantedBy=cssc-init-0.target\n")
}

// hold keeps the node's calls at a position, such as promote-1, open until release is called.
func (f followCluster) hold(node *lab.Node, position string) (release func()) {
	f.T.Helper()
	path := "/lab/hold-" + node.Name + "-" + position
	f.TouchShared(path)

	return func() { f.RemoveShared(path) }
}

func (f followCluster) lines() []string {
	return strings.Split(strings.TrimSpace(f.ReadShared("/lab/follow")), "\n")
}

// await waits until the records after the first skip ones have all lines, and returns them.
func (f followCluster) await(skip int, wanted ...string) (lines []string) {
	f.T.Helper()
	lab.Eventually(f.T, harness.SettleLimit, fmt.Sprintf("the records %q", wanted), func() error {
		lines = f.lines()[skip:]
		if slices.ContainsFunc(wanted, func(line string) bool { return !slices.Contains(lines, line) }) {
			return fmt.Errorf("got only:\n%s", strings.Join(lines, "\n"))
		}

		return nil
	})

	return lines
}

// awaitConnected waits until each node has connected to the master and knows the others. It returns the number of records.
func (f followCluster) awaitConnected(master *lab.Node, nodes ...*lab.Node) int {
	f.T.Helper()
	var wanted []string
	for _, node := range nodes {
		wanted = append(wanted, node.Name+" end reconnect:2 master="+master.Name)
		for _, peer := range f.Without(node) {
			wanted = append(wanted, fmt.Sprintf("%s peer %s %s joined", node.Name, peer.Name, peer.Address))
		}
	}
	var lines []string
	lab.Eventually(f.T, harness.SettleLimit, "the first calls", func() error {
		lines = f.lines()
		for _, prefix := range wanted {
			if !slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, prefix) }) {
				return fmt.Errorf("%q is missing in:\n%s", prefix, strings.Join(lines, "\n"))
			}
		}

		return nil
	})

	return len(lines)
}

func promoteLine(word string, master *lab.Node, level, flags int) string {
	return fmt.Sprintf("%s %s promote:%d master=%s flags=%d", master.Name, word, level, master.Name, flags)
}

func reconnectLine(word string, node, master *lab.Node, level, flags int) string {
	return fmt.Sprintf("%s %s reconnect:%d master=%s flags=%d", node.Name, word, level, master.Name, flags)
}

func peerLine(node, peer *lab.Node, event string) string {
	return fmt.Sprintf("%s peer %s %s %s flags=0", node.Name, peer.Name, peer.Address, event)
}

// requireReconnected waits for the nodes. Each of their levels must have begun once, after the master's and after the one below.
func (f followCluster) requireReconnected(skip int, master *lab.Node, flags int, nodes ...*lab.Node) {
	f.T.Helper()
	for _, node := range nodes {
		lines := f.await(skip, reconnectLine("end", node, master, 2, flags))
		for level := range 3 {
			begin, before := reconnectLine("begin", node, master, level, flags), []string{promoteLine("end", master, level, flags)}
			if level > 0 {
				before = append(before, reconnectLine("end", node, master, level-1, flags))
			}
			requireOrder(f.Cluster, lines, before, []string{begin})
			if slices.Contains(lines[slices.Index(lines, begin)+1:], begin) {
				f.T.Errorf("got %q twice:\n%s", begin, strings.Join(lines, "\n"))
			}
		}
	}
}

// requirePeerLines waits for these calls of node-change on the node, and accepts no others.
func (f followCluster) requirePeerLines(skip int, node *lab.Node, want ...string) {
	f.T.Helper()
	var got []string
	lab.Eventually(f.T, harness.SettleLimit, fmt.Sprintf("the records %q", want), func() error {
		got = slices.DeleteFunc(f.lines()[skip:], func(line string) bool { return !strings.HasPrefix(line, node.Name+" peer ") })
		if len(got) < len(want) {
			return fmt.Errorf("got only %q", got)
		}

		return nil
	})
	if !slices.Equal(got, want) {
		f.T.Fatalf("got %q, want %q", got, want)
	}
}

// TestReconnectFollowsTheNewMaster cuts the master's power, and holds the promote of its successor at two levels. The third
// node reconnects up to each of them, and its agent is killed during a call. Both learn of the loss, the return and an orderly
// leave of the former master, although another client never answers.
func TestReconnectFollowsTheNewMaster(t *testing.T) {
	t.Parallel()
	f := newFollowCluster(t, 3)
	before := f.WaitStable()
	former, master, other := before.Master, before.Vice, f.Spares(before)[0]
	skip := f.awaitConnected(former, f.Members()...)
	endPromote1, endPromote2, endReconnect1 := f.hold(master, "promote-1"), f.hold(master, "promote-2"), f.hold(other, "reconnect-1")

	f.Fault("power cut of the master")
	former.PowerCut(t)
	f.await(skip, promoteLine("begin", master, 1, failoverFlags), reconnectLine("end", other, master, 0, failoverFlags), peerLine(other, former, "lost"))
	endPromote1()
	f.await(skip, promoteLine("begin", master, 2, failoverFlags), reconnectLine("begin", other, master, 1, failoverFlags))
	endPromote2()
	f.await(skip, reconnectLine("end", master, master, 2, failoverFlags))

	f.Boot(t, former)
	f.HealNetwork()
	f.WaitStable()
	f.await(skip, peerLine(master, former, "joined"), peerLine(other, former, "joined"))
	other.Signal(t, harness.AgentUnit, "KILL") // only now, because the master has needed its vote
	endReconnect1()
	f.requireReconnected(skip, master, failoverFlags, other, master)

	f.WaitStable()
	former.Run(t, "cssc", "shutdown", "--noboot", "--yes")
	for _, node := range []*lab.Node{master, other} {
		f.requirePeerLines(skip, node, peerLine(node, former, "lost"), peerLine(node, former, "joined"), peerLine(node, former, "left"))
	}
}
