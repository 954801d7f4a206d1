package serfcmm

import (
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// pingPause follows an answered ping, heardPause if election messages of all other nodes arrive as well. With three nodes,
	// those of one are enough: a lost master is missed by both others, and another lost node by the master.
	pingPause, heardPause = time.Second, 5 * time.Second
	// A node is silent if nothing arrives for 9/8 of the interval between its last two messages, within these limits. With the
	// default lease, a renewal follows 400 ms after one that was answered, and 100 ms after one that was not.
	minSilence, maxSilence = 420 * time.Millisecond, time.Second
	// expectedFor is how long a silent node may be a lost one. Gossip has reported it by then.
	expectedFor = 3 * time.Second
)

// heardNodes records which nodes live according to the election, so that memberlist needs to ping seldom. It is safe
// for concurrent use.
type heardNodes struct {
	mutex sync.Mutex
	all   map[levels.NodeID]heardNode
	// silent has capacity 1 and ends a pause.
	silent chan struct{}
	// silence ends a pause when nothing has arrived for maxSilence. A shorter timer would wake up Go's monitor thread more often.
	silence *time.Timer
}

// heardNode has the time of the node's last message, and the silence after which it may be lost.
type heardNode struct {
	at    time.Time
	limit time.Duration
}

func newHeardNodes() *heardNodes {
	h := &heardNodes{all: map[levels.NodeID]heardNode{}, silent: make(chan struct{}, 1)}
	h.silence = time.AfterFunc(0, h.endPause)

	return h
}

func (h *heardNodes) endPause() {
	async.Wake(h.silent)
}

// received notes a message. Only renewals and their answers count: a node that receives nothing still asks for votes.
func (h *heardNodes) received(message *election.Message, now time.Time) {
	if message.Kind != election.KindRenew && message.Kind != election.KindPromise {
		return
	}
	h.mutex.Lock()
	defer h.mutex.Unlock()
	from := levels.NodeID(message.From)
	interval := min(now.Sub(h.all[from].at), maxSilence)
	limit := min(max(interval+interval/8, minSilence), maxSilence)
	h.all[from] = heardNode{at: now, limit: limit}
	h.silence.Stop()
	h.silence = time.AfterFunc(maxSilence, h.endPause) // after Reset, Go would also wake up at the earlier time
}

// sent ends a pause if the node that should answer has not answered before.
func (h *heardNodes) sent(to levels.NodeID, now time.Time) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	if node, known := h.all[to]; known && now.Sub(node.at) > node.limit {
		h.endPause()
	}
}

// pause returns how long not to ping, with this number of other nodes.
func (h *heardNodes) pause(others int, now time.Time) time.Duration {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	for name, node := range h.all {
		if age := now.Sub(node.at); age > expectedFor {
			delete(h.all, name)
		} else if age > node.limit {
			return 0
		}
	}
	if len(h.all) >= others || others == 2 && len(h.all) > 0 {
		return heardPause
	}

	return pingPause
}

// pingPauses delays memberlist's next ping after each answered one. So a node at rest seldom wakes up for them, and a lost node is
// noticed as soon as with frequent pings, because those follow once a ping or an election message is missing.
type pingPauses struct {
	node *Node
	stop <-chan struct{}
}

// AckPayload adds nothing to an answer.
func (*pingPauses) AckPayload() []byte { return nil }

// NotifyPingComplete is called by the goroutine that pings one node after the other.
func (p *pingPauses) NotifyPingComplete(*memberlist.Node, time.Duration, []byte) {
	begin := time.Now()
	pause := p.node.heard.pause(len(p.node.table.Load().peers)-1, begin)
	if pause == 0 {
		return
	}
	defer func() { p.node.counters.pingPauses.Add(int64(time.Since(begin))) }()
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-p.node.heard.silent:
	case <-p.stop:
	}
}
