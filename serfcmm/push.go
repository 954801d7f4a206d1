package serfcmm

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/serf/serf"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// pushInterval is the interval between two rounds of pings, pushRounds the least number of rounds.
	pushInterval = 12 * time.Millisecond
	pushRounds   = 3
	// forwardNodes get what this node has learned from others.
	forwardNodes = 3
)

// notifyNews signals that gossip has something new for the other nodes.
func (s *session) notifyNews() { async.Wake(s.news) }

// pushSuspicion sends at once what memberlist has to say about a node that may be lost, so that the node can refute it in time.
func (n *Node) pushSuspicion() {
	if s := n.session.Load(); s != nil {
		s.notifyNews()
	}
}

// pushNews sends new gossip of this node to all others at once, because memberlist would wait for its next interval. It sends each
// message at least twice, so that one may be lost. What is new from others goes to some nodes, because the sender may not know a
// node that has just joined.
func (n *Node) pushNews(ctx context.Context, s *session) {
	for {
		select {
		case <-s.news:
		case <-s.learned:
			s.ping(n.options.Self, forwardNodes)
			async.Sleep(ctx, pushInterval)

			continue
		case <-ctx.Done():
			return
		}
		for round, sent := 0, 0; (round < pushRounds || sent <= s.pushed) && ctx.Err() == nil; round++ {
			pinged := s.ping(n.options.Self, election.MaxNodes)
			if pinged == 0 {
				break
			}
			sent += pinged
			async.Sleep(ctx, pushInterval)
		}
	}
}

// ping pings random nodes, this many at most, and returns their number. memberlist adds waiting gossip to each ping and its answer.
// It does not wait for the answers: while this node takes another address, there are none.
func (s *session) ping(self levels.NodeID, most int) int {
	members := slices.DeleteFunc(s.serf.Members(), func(m serf.Member) bool {
		return m.Status != serf.StatusAlive || m.Name == string(self)
	})
	shuffle(members)
	members = lists.Head(members, most)
	for i := range members {
		go func() { // it ends after the probe timeout
			to := &net.UDPAddr{IP: members[i].Addr, Port: int(members[i].Port)}
			_, _ = s.serf.Memberlist().Ping(members[i].Name, to) // the next copies replace a lost one
		}()
	}

	return len(members)
}

// repeatNews calls notifyNews until done is closed.
func (s *session) repeatNews(done <-chan struct{}) {
	ticker := time.NewTicker(pushInterval)
	defer ticker.Stop()
	for {
		s.notifyNews()
		select {
		case <-ticker.C:
		case <-done:
			return
		}
	}
}
