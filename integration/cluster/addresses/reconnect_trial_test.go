//go:build integration && trials

package addresses_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialEagerClientsReachTheNextMaster
//
// Goal: a client that reconnects as soon as it is reset is left on no dead connection.
// Method: the clients send nothing, so only a reset tells them of a switchover. The next master must get a connection from each.
func TestTrialEagerClientsReachTheNextMaster(t *testing.T) {
	t.Parallel()
	const clients, switchovers = 20, 8
	c := lab.NewCluster(t, lab.ClusterConfig{
		Size: 3, Mastership: "flap_limit = 0\n", More: fmt.Sprintf("[[address]]\nip = \"%s/24\"\n", harness.SharedAddress),
	})
	c.Boot(t)
	c.HostAddress(t)
	for _, node := range c.Members() {
		node.Run(t, "systemd-run", "--quiet", "--socket-property=ListenStream=9000", "sleep", "infinity")
	}
	var all sync.WaitGroup
	t.Cleanup(all.Wait)
	for range clients {
		all.Go(func() {
			for t.Context().Err() == nil {
				if conn, err := c.DialTCP(harness.SharedAddress+":9000", 100*time.Millisecond); err == nil {
					awaitReset(t.Context(), conn)
				}
			}
		})
	}
	for range switchovers {
		master := harness.WaitMaster(t, c)
		lab.Eventually(t, 20*time.Second, "all clients on "+master.Name, func() error {
			if got := strings.Count(master.Run(t, "ss", "-Htn", "state", "established", "sport", "9000"), "\n"); got < clients {
				return fmt.Errorf("%d connections", got)
			}

			return nil
		})
		harness.AwaitSuccess(t, master, "cssc switchover --yes")
	}
}

func awaitReset(ctx context.Context, conn net.Conn) {
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if tcp, isTCP := conn.(*net.TCPConn); isTCP {
		_ = tcp.SetKeepAlive(false)
	}
	_, _ = conn.Read(make([]byte, 1))
	_ = conn.Close()
}

// TestTrialAddressOfAKilledStopAnswersAgain
//
// Goal: a start repairs the address that a stop has left without its local route.
// Method: the stop command does only that much.
func TestTrialAddressOfAKilledStopAnswersAgain(t *testing.T) {
	t.Parallel()
	n := &harness.Node{Node: lab.New(t).Node(t, lab.NodeConfig{}), T: t}
	n.Install(t)
	addresses, text := manyAddresses(1)
	n.WriteConfig(text)
	n.WriteFile(t, addressUnitFolder+"@.service.d/killed.conf", "[Service]\nExecStop=\nExecStopPost=\nExecStop=ip route del table local %i\n")
	n.Boot(t)
	harness.AwaitSuccess(t, n.Node, "systemctl is-active cssc-address@"+addresses[0])
	n.Run(t, "sh", "-ec", "systemctl restart cssc-address@$0; ip route get $0 | grep ^local", addresses[0])
}
