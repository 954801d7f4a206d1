package serfcmm_test

import (
	"bytes"
	"context"
	"encoding/hex"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// Goal: a cluster forms within seconds, and no message between its nodes is readable on the network.
// Method: 3, 5 and 7 nodes start at once; all packets are searched for readable parts.
func TestClustersFormEncrypted(t *testing.T) {
	t.Parallel()
	for _, size := range []int{3, 5, 7} {
		bubble(t, size, func(t *testing.T, c *cluster) {
			t.Helper()
			var watch sync.Mutex
			packets, readable, origin := 0, 0, serfcmm.OriginOf("machine n2")
			c.network.Sniff(func(_, _ string, packet []byte) {
				watch.Lock()
				defer watch.Unlock()
				packets++
				// Every datagram of n2 contains its origin, and so does its gossip state in hexadecimal.
				// Encrypted data does not contain as many bytes by chance.
				if bytes.Contains(packet, origin[:]) || bytes.Contains(packet, []byte(hex.EncodeToString(origin[:]))) {
					readable++
				}
			})
			c.startFormed()
			for _, from := range c.names() {
				for _, to := range c.names() {
					if from != to && !c.reaches(from, to) {
						t.Errorf("%d nodes: %s does not reach %s\n%s", size, from, to, c.describe())
					}
				}
			}
			watch.Lock()
			defer watch.Unlock()
			if packets == 0 || readable > 0 {
				t.Errorf("%d of %d packets can be read on the way, want none of many", readable, packets)
			}
		})
	}
}

// Goal: a node with another key, an unlisted node and a second machine with a used name are rejected, and the
// cluster reports them.
// Method: each tries to join a cluster of three for a minute and sends messages. The second machine starts
// before the first.
func TestUnlistedNodesAreRejected(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		wrongKey := c.start("n9", func(o *serfcmm.Options) {
			o.Peers = append([]serfcmm.Peer{{Name: "n9", Address: host(8)}}, c.peers...)
			o.KeyringFile += ".other"
			c.must(keyring.Ring{keyring.NewKey()}.Save(o.KeyringFile))
		})
		unlisted := c.startUnlisted()
		// It uses the name n2 and lists its own address for it.
		second := c.start("n2-again", func(o *serfcmm.Options) {
			o.Self = "n2"
			o.Peers = []serfcmm.Peer{c.peers[0], {Name: "n2", Address: host(6)}, c.peers[2]}
		})
		for range 60 {
			time.Sleep(time.Second)
			for from, node := range map[election.NodeID]*member{"n9": wrongKey, "n8": unlisted, "n2": second} {
				node.Send(election.Message{Kind: election.KindVote, From: from, To: "n1", Term: 1000})
			}
			c.members["n2"].Send(election.Message{Kind: election.KindProbe, From: "n2", To: "n1"})
			c.formed(time.Second, "n1", "n2", "n3")
		}
		c.wantProblem("n1", host(8)+" and this node have different keys")
		c.waitProblemOnAny("a node named n8 at 192.0.2.8:7946 has the key but is not in the node table", c.names()...)
		c.wantProblem("n1", "a node named n8 ")
		c.waitProblemOnAny("node n2 at 192.0.2.7:7946 is rejected: its address in the node table is 192.0.2.2:7946", c.names()...)
		c.wantProblem("n1", "two machines use the node name n2")
		for len(c.members["n1"].Received()) > 0 {
			if message := <-c.members["n1"].Received(); message.Kind != election.KindProbe {
				t.Errorf("n1 accepts %+v of a rejected node", message)
			}
		}
		stats := c.members["n1"].Stats()
		if stats.Unlisted < 50 || stats.Impostor < 50 || stats.Undecryptable < 50 || stats.Refused == 0 {
			t.Errorf("counted %+v, want about 60 unlisted, impostor and undecryptable ones", stats)
		}
		wrongKey.stop()
		unlisted.stop()
		second.stop()
		c.eventually(3*time.Minute, "problems of nodes that are gone", func() bool { return len(c.members["n1"].Problems()) == 0 })
	})
}

// Goal: a new machine at the address of a silent node gets its name within two seconds, and is no problem. It keeps the name
// when the replaced machine returns.
// Method: n3 restarts with another machine ID, then with the first one.
func TestNewMachineTakesOverNodeName(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		if !c.reaches("n3", "n1") {
			t.Fatal("n3 does not reach n1")
		}
		c.members["n3"].stop()
		c.start("n3", func(o *serfcmm.Options) { o.Origin = serfcmm.OriginOf("reinstalled") })
		c.eventually(2*time.Second, "the new n3 is not believed", func() bool { return c.reaches("n3", "n1") })
		if problems := c.members["n1"].Problems(); len(problems) > 0 {
			t.Errorf("n1 has the problems %q", problems)
		}
		c.members["n3"].stop()
		c.start("n3")
		time.Sleep(10 * time.Second)
		if c.reaches("n3", "n1") {
			t.Error("the replaced machine is believed again at once")
		}
		c.wantProblem("n1", "two machines use the node name n3")
		c.eventually(time.Minute, "the first n3 is never believed again", func() bool { return c.reaches("n3", "n1") })
	})
}

// Goal: both sides notice a partition. Direct messages stop and return with it, and a loss in one direction
// stops only that direction.
// Method: two of five nodes are separated for ten minutes, then n1 cannot receive, then n1 cannot send.
func TestPartitionsHeal(t *testing.T) {
	t.Parallel()
	bubble(t, 5, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		left, right := []string{host(0), host(1)}, []string{host(2), host(3), host(4)}
		c.network.Partition(left, right, true)
		c.formed(time.Minute, "n1", "n2")
		c.formed(time.Minute, "n3", "n4", "n5")
		if c.reaches("n1", "n3") || !c.reaches("n1", "n2") || !c.reaches("n4", "n5") {
			t.Error("messages do not respect the partition")
		}
		time.Sleep(10 * time.Minute)
		c.network.Partition(left, right, false)
		if !c.reaches("n1", "n3") {
			t.Error("n1 does not reach n3 at once after the partition, whatever gossip says")
		}
		c.formed(time.Minute, c.names()...)
		c.network.Cut(host(2), host(0))
		if c.reaches("n3", "n1") || !c.reaches("n1", "n3") {
			t.Error("a one-way cut is not one")
		}
		c.network.Heal(host(2), host(0))
		c.formed(time.Minute, c.names()...)
	})
}

// Goal: a node that leaves is soon reported as left, neither sends nor receives, and can join again at once. A
// crashed node is reported as lost and is found after its restart.
// Method: one node after the other leaves, crashes or restarts.
func TestLeaveJoinCrash(t *testing.T) {
	t.Parallel()
	bubble(t, 3, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		c.must(c.members["n3"].Leave(t.Context()))
		c.formed(5*time.Second, "n1", "n2")
		if c.reaches("n1", "n3") || c.reaches("n3", "n1") {
			t.Error("n3 has left and still talks")
		}
		if _, err := c.members["n3"].ListKeys(t.Context()); err == nil {
			t.Error("ListKeys while away = nil")
		}
		time.Sleep(time.Hour)
		c.must(c.members["n3"].Join(t.Context()))
		c.must(c.members["n3"].Join(t.Context()))
		c.formed(10*time.Second, c.names()...)
		for range 5 {
			c.must(c.members["n3"].Leave(t.Context()))
			c.must(c.members["n3"].Join(t.Context()))
			c.formed(10*time.Second, c.names()...)
		}
		for range 5 {
			c.members["n3"].stop()
			c.start("n3")
			c.formed(10*time.Second, c.names()...)
			time.Sleep(10 * time.Second)
			c.formed(0, c.names()...)
		}
		c.members["n2"].stop()
		c.formed(30*time.Second, "n1", "n3")
		time.Sleep(time.Hour)
		c.start("n2")
		c.formed(30*time.Second, c.names()...)
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		c.members["n2"].stop()
		if err := c.members["n2"].Leave(ended); err == nil {
			t.Error("Leave without Run = nil")
		}
	})
}

// Goal: the node table can change at run time. A new node can join, and messages of a removed one are ignored.
// A node that moves is not a problem. Method: three of four nodes are listed, then all, n4 moves, then all but n1.
func TestNodeTableChangesAtRunTime(t *testing.T) {
	t.Parallel()
	bubble(t, 4, func(t *testing.T, c *cluster) {
		t.Helper()
		all := c.peers
		c.peers = all[:3]
		c.startAll()
		c.peers = all
		c.start("n4")
		c.peers = all[:3]
		c.formed(10*time.Second, "n1", "n2", "n3")
		c.waitProblemOnAny("n4", "n1", "n2", "n3")
		for _, name := range []string{"n1", "n2", "n3"} {
			c.must(c.members[name].Reconfigure(all))
		}
		c.formed(30*time.Second, "n1", "n2", "n3", "n4")
		if !c.reaches("n4", "n1") {
			t.Error("n4 does not reach n1")
		}
		time.Sleep(2 * time.Minute) // n4 was a problem before
		all = slices.Clone(all)
		all[3].Address = host(7)
		for _, m := range c.members {
			c.must(m.Reconfigure(all))
		}
		time.Sleep(20 * time.Second)
		c.formed(time.Second, "n1", "n2", "n3", "n4")
		for name, m := range c.members {
			if problems := m.Problems(); len(problems) > 0 {
				t.Errorf("problems of %s after n4 has moved: %q", name, problems)
			}
		}
		c.must(c.members["n1"].Reconfigure(all[:3]))
		if c.reaches("n4", "n1") || alive(c.members["n1"].Node) != "n1 n2 n3" {
			t.Errorf("n4 is out of the table and still there: %s", alive(c.members["n1"].Node))
		}
		if err := c.members["n2"].Reconfigure(all[2:]); err == nil {
			t.Error("a table without n2 is taken by n2")
		}
		c.must(c.members["n2"].Reconfigure(all[1:2]))
		c.eventually(time.Second, "n2 alone", func() bool { return alive(c.members["n2"].Node) == "n2" && !c.reaches("n1", "n2") })
	})
}

// Goal: the newest gossip state reaches all nodes within seconds. A text that is too long is rejected.
// Method: several states in quick succession, then an invalid one.
func TestGossipStatesReachOtherNodes(t *testing.T) {
	t.Parallel()
	bubble(t, 5, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		state := levels.GossipState{
			State: levels.StateShuttingDown, Role: levels.RoleOffline, InitStarted: true, Reached: levels.Last, Qualified: true,
			ConfigHash: strings.Repeat("a", 64), Version: "1.2.3", Incarnation: strings.Repeat("b", 64),
			Fingerprint: strings.Repeat("c", 64),
			Operation:   levels.OperationClusterShutdown, OperationID: 1<<64 - 1, Step: strings.Repeat("d", levels.MaxGossipStep),
			RunningLevel: levels.Position{Sequence: levels.Disqualify, Level: levels.Last}, Problem: strings.Repeat("e", levels.MaxGossipProblem), InBackoff: true, StillServing: true,
			ProblemKind: levels.ProblemKind(strings.Repeat("f", 16)),
			Faults:      "255", Standing: levels.Standing{Doubts: 255, GaveUp: true, Unsteady: true, Failed: 1},
		}
		for term := range 50 {
			state.Term = math.MaxUint64 - 50 + levels.Term(term)
			c.members["n4"].PublishState(state)
		}
		want := state
		want.Node, want.Alive = "n4", true
		for _, name := range c.names() {
			c.eventually(5*time.Second, name+" does not receive the state of n4", func() bool { return c.members[name].GossipStates()[3] == want })
		}
		state.Version = strings.Repeat("v", 1000)
		c.members["n4"].PublishState(state)
		time.Sleep(time.Minute)
		if got := c.members["n1"].GossipStates()[3]; got != want {
			t.Errorf("n1 sees %+v after an invalid state, want %+v", got, want)
		}
	})
}

// Goal: if the owner does not read messages, their number stays limited and the newest ones are kept.
// Method: 1000 messages to a node that does not read.
func TestFullQueueDropsOldestMessages(t *testing.T) {
	t.Parallel()
	bubble(t, 2, func(t *testing.T, c *cluster) {
		t.Helper()
		c.startFormed()
		for round := range 1000 {
			c.members["n1"].Send(election.Message{Kind: election.KindProbe, From: "n1", To: "n2", Round: election.Round(round)})
			time.Sleep(time.Millisecond)
		}
		synctest.Wait()
		first := <-c.members["n2"].Received()
		stats := c.members["n2"].Stats()
		if stats.Received != 1000 || first.Round < 700 || stats.Dropped < 700 {
			t.Errorf("the oldest of %+v is round %d, want all received and the last 256 kept", stats, first.Round)
		}
	})
}
