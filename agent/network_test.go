package agent

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

// network connects the nodes of one test.
type network struct {
	mu    sync.Mutex
	boxes map[election.NodeID]chan election.Message
	cut   map[[2]election.NodeID]bool
	// late is the delay of gossip.
	late time.Duration
	// gossipStates are the published gossip states. news reports changes to each node.
	gossipStates map[levels.NodeID]levels.GossipState
	// told numbers the gossip states. newest is the number of the last delivered one of each node.
	told   int
	newest map[levels.NodeID]int
	news   map[election.NodeID]chan struct{} // of capacity 1, never closed
	// stuck holds gossip states that replace the present ones.
	stuck map[levels.NodeID]levels.GossipState
	// wrap changes the connection of a node. It can be nil.
	wrap func(*fakePeers) port.Peers
	// tables are the addresses that each node has loaded. With checksTables, two nodes reach each other only if they agree on theirs.
	// For a datagram, the address of the receiver suffices.
	tables       map[election.NodeID]map[election.NodeID]string
	checksTables bool
	// old are the nodes whose messages are those of version 0.2.
	old map[election.NodeID]bool
	// outside counts the requests to an address.
	outside int

	questions
}

func newNetwork() *network {
	return &network{
		boxes: map[election.NodeID]chan election.Message{}, cut: map[[2]election.NodeID]bool{},
		tables:       map[election.NodeID]map[election.NodeID]string{},
		gossipStates: map[levels.NodeID]levels.GossipState{}, newest: map[levels.NodeID]int{}, news: map[election.NodeID]chan struct{}{},
	}
}

// fakePeers is the connection of one node to the network.
type fakePeers struct {
	*network

	self election.NodeID
	box  chan election.Message
}

func (t *testEnv) newPeers(c config.Config) (port.Peers, error) {
	self := election.NodeID(c.Levels.Node)
	t.network.mu.Lock()
	defer t.network.mu.Unlock()
	if t.network.boxes[self] == nil {
		t.network.boxes[self] = make(chan election.Message, 1024)
	}
	if t.network.news[self] == nil {
		t.network.news[self] = make(chan struct{}, 1)
	}
	t.network.listen(self)
	t.network.setTable(c)
	peers := &fakePeers{network: t.network, self: self, box: t.network.boxes[self]}
	if t.network.wrap != nil {
		return t.network.wrap(peers), nil
	}

	return peers, nil
}

// setTable records the addresses of a node's configuration. The caller holds the lock.
func (n *network) setTable(c config.Config) {
	table := map[election.NodeID]string{}
	for _, node := range c.Nodes {
		table[election.NodeID(node.Name)] = node.Address
	}
	n.tables[election.NodeID(c.Levels.Node)] = table
}

// isCut reports whether no gossip and no request gets from one node to another. The caller holds the lock.
func (n *network) isCut(from, to election.NodeID) bool {
	return n.dropsDatagrams(from, to) || n.checksTables && n.tables[from][from] != n.tables[to][from]
}

// dropsDatagrams reports whether no election message gets from one node to another. The caller holds the lock.
func (n *network) dropsDatagrams(from, to election.NodeID) bool {
	return n.cut[[2]election.NodeID{from, to}] || n.checksTables && n.tables[from][to] != n.tables[to][to]
}

func (p *fakePeers) Reconfigure(c config.Config) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.setTable(c)

	return nil
}

func (p *fakePeers) Run(ctx context.Context) error {
	<-ctx.Done()

	return nil
}

func (p *fakePeers) Send(message election.Message) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dropsDatagrams(p.self, message.To) || p.boxes[message.To] == nil {
		return
	}
	if p.old[p.self] {
		message.Features = 0
	}
	select {
	case p.boxes[message.To] <- message:
	default:
	}
}

func (p *fakePeers) Received() <-chan election.Message { return p.box }

func (p *fakePeers) PublishState(state levels.GossipState) {
	p.mu.Lock()
	p.told++
	number := p.told
	p.mu.Unlock()
	if p.late == 0 {
		p.deliverState(state, number)

		return
	}
	time.AfterFunc(p.late, func() { p.deliverState(state, number) })
}

// deliverState delivers a gossip state to all nodes, unless they have a newer one.
func (p *fakePeers) deliverState(state levels.GossipState, number int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if number < p.newest[state.Node] {
		return
	}
	p.gossipStates[state.Node], p.newest[state.Node] = state, number
	for _, news := range p.news {
		select {
		case news <- struct{}{}:
		default:
		}
	}
}

func (p *fakePeers) GossipStates() []levels.GossipState {
	p.mu.Lock()
	defer p.mu.Unlock()
	var seen []levels.GossipState
	for _, id := range []levels.NodeID{"n1", "n2", "n3", "n4"} {
		if id == "n4" && p.tables[p.self]["n4"] == "" {
			continue
		}
		state, known := p.gossipStates[id]
		name := election.NodeID(id)
		state.Node, state.Left = id, p.left[name]
		state.Alive = known && p.boxes[name] != nil && !state.Left && !p.isCut(name, p.self)
		if old, late := p.stuck[id]; late && name != p.self {
			state = old
		}
		seen = append(seen, state)
	}

	return seen
}

func (p *fakePeers) Changed() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()

	return p.news[p.self]
}

func (*fakePeers) PublishNotice([]byte)                                            {}
func (*fakePeers) ProbePort(context.Context, levels.NodeID) (isOpen, isKnown bool) { return true, true }
func (*fakePeers) HasAccepted() bool                                               { return true }

// Keyring is nil, because only keyringPeers has keys.
func (*fakePeers) Keyring() port.Keyring { return nil }

func (*fakePeers) TypedProblems() []levels.Problem { return nil }
func (p *fakePeers) ListKeys(context.Context) ([]levels.KeyView, error) {
	return nil, nil
}

// isolate cuts all connections of the node, and heal restores them.
func (n *network) isolate(id levels.NodeID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for other := range n.boxes {
		n.cut[[2]election.NodeID{election.NodeID(id), other}] = true
		n.cut[[2]election.NodeID{other, election.NodeID(id)}] = true
	}
}

// cutLink drops all that one node sends to another.
func (n *network) cutLink(from, to election.NodeID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut[[2]election.NodeID{from, to}] = true
}

func (n *network) heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.cut)
}

// questions are the peer requests of a test. The lock of the network protects them.
type questions struct {
	asked map[election.NodeID]chan port.PeerRequest
	left  map[election.NodeID]bool
	// lose is the number of responses about operations that get lost.
	lose int
	// count is the number of requests by method.
	seen []string
}

// listen starts to receive the requests to a new process of an agent. The caller holds the lock.
func (n *network) listen(self election.NodeID) {
	if n.asked == nil {
		n.asked, n.left = map[election.NodeID]chan port.PeerRequest{}, map[election.NodeID]bool{}
	}
	n.asked[self] = make(chan port.PeerRequest, 64)
	delete(n.left, self)
}

// Call delivers a request. With an isolated node it takes the whole timeout.
func (p *fakePeers) Call(ctx context.Context, node levels.NodeID, data []byte) ([]byte, error) {
	target := election.NodeID(node)
	p.mu.Lock()
	box := p.asked[target]
	away := p.boxes[target] == nil || box == nil || p.left[target] || p.left[p.self]
	cut := p.isCut(p.self, target) || p.isCut(target, p.self)
	if !away && !cut {
		p.seen = append(p.seen, string(data))
	}
	p.mu.Unlock()
	switch {
	case len(data) > wire.MaxRPCData:
		return nil, fmt.Errorf("ask %s: the request has %d bytes", node, len(data))
	case cut:
		<-ctx.Done()

		return nil, fmt.Errorf("ask %s: %w: i/o timeout", node, levels.ErrUnreachable)
	case away:
		return nil, fmt.Errorf("ask %s: %w: connection refused", node, levels.ErrUnreachable)
	}
	answers := make(chan []byte, 1)
	request := port.PeerRequest{From: levels.NodeID(p.self), Data: data, Respond: func(answer []byte) error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.lose > 0 && (strings.Contains(string(data), `"ask":"operation"`) || strings.Contains(string(data), `"ask":"takeover"`)) {
			p.lose--

			return nil
		}
		answers <- answer

		return nil
	}}
	select {
	case box <- request:
	case <-ctx.Done():
	}
	select {
	case answer := <-answers:
		return answer, nil
	case <-ctx.Done():
		return nil, fmt.Errorf("ask %s: no answer: %w", node, context.Cause(ctx))
	}
}

func (p *fakePeers) Requests(ctx context.Context) (port.PeerRequest, error) {
	p.mu.Lock()
	box := p.asked[p.self]
	p.mu.Unlock()
	select {
	case request := <-box:
		return request, nil
	case <-ctx.Done():
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.asked[p.self] == box {
			p.asked[p.self] = nil
		}

		return port.PeerRequest{}, context.Cause(ctx)
	}
}

func (p *fakePeers) Leave(context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.left[p.self] = true

	return nil
}

func (p *fakePeers) Join(context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.left, p.self)

	return nil
}
