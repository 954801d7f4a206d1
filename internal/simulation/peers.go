package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	agentport "github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

const (
	// requestTimeout is that of package serfcmm.
	requestTimeout = 10 * time.Second
	// dialBackDelay and portTimeout are its waits for a stream, before it asks the other node to dial and in a probe.
	dialBackDelay, portTimeout = 200 * time.Millisecond, 1500 * time.Millisecond
	// leaveTime is the duration of a graceful leave.
	leaveTime = time.Second
	// queueLength bounds the messages and the requests that wait for the agent.
	queueLength = 64
)

// peers stands for serfcmm.Node.
type peers struct {
	p       *process
	table   []levels.NodeID
	keys    []string
	hasLeft bool
	// isLeaving precedes hasLeft by the time that gossip needs.
	isLeaving   bool
	hasAccepted atomic.Bool

	received chan election.Message
	requests chan agentport.PeerRequest
	changed  chan struct{}

	published levels.GossipState
	notice    []byte
	members   [history.MaxNodes]member
}

func (p *process) newPeers(c config.Config) (agentport.Peers, error) {
	n := &peers{
		p: p, received: make(chan election.Message, queueLength), requests: make(chan agentport.PeerRequest, queueLength),
		changed: make(chan struct{}, 1),
	}
	err := p.do(func() error {
		p.peers = n
		n.keys = p.etc.keys
		n.setTable(&c)

		return nil
	})

	return n, err
}

func (n *peers) setTable(c *config.Config) {
	n.table = nil
	for _, node := range c.Nodes {
		n.table = append(n.table, node.Name)
	}
	notify(n.changed)
	n.p.world.noteContacts()
}

func (n *peers) Reconfigure(c config.Config) error {
	return n.p.do(func() error {
		n.setTable(&c)

		return nil
	})
}

func (*peers) Run(ctx context.Context) error {
	<-ctx.Done()

	return nil
}

func (n *peers) Received() <-chan election.Message { return n.received }
func (n *peers) Changed() <-chan struct{}          { return n.changed }
func (*peers) TypedProblems() []levels.Problem     { return nil }

// Keyring is nil for a named group, which has the keys of the cluster.
func (n *peers) Keyring() agentport.Keyring {
	if n.p.world.group != "" {
		return nil
	}

	return n
}

func (n *peers) Send(message election.Message) {
	if n.p.enter() != nil {
		return
	}
	defer n.p.leave()
	w := n.p.world
	to := w.machine(string(message.To))
	if n.hasLeft || to == nil || to.system == nil || n.p.drops(to) {
		return
	}
	if w.plant == plantLostVotes && message.Kind == election.KindVote && message.Term > 1 {
		return
	}
	w.after(n.p.latency(to), func() {
		if receiver := to.listener(); receiver != nil && receiver.accepts(n) {
			select {
			case receiver.received <- message:
			default:
			}
		}
	})
}

func (n *peers) PublishState(state levels.GossipState) {
	_ = n.p.do(func() error { // a killed agent publishes nothing
		n.published = state
		n.p.world.scheduleGossip()

		return nil
	})
}

func (n *peers) PublishNotice(notice []byte) {
	_ = n.p.do(func() error { // a killed agent publishes nothing
		n.notice = notice

		return nil
	})
}

func (n *peers) GossipStates() []levels.GossipState {
	states, _ := read(n.p, func() []levels.GossipState {
		states := make([]levels.GossipState, len(n.table))
		for i, node := range n.table {
			if node == n.p.id() {
				states[i] = n.published
				states[i].Alive = !n.hasLeft
			} else if !n.hasLeft {
				states[i] = n.members[n.p.world.machine(string(node)).index].state
			}
			states[i].Node = node
		}

		return states
	})

	return states
}

func (n *peers) Leave(ctx context.Context) error {
	return n.p.do(func() error {
		n.isLeaving = true
		err := n.p.sleep(ctx, leaveTime)
		n.isLeaving = false
		if err != nil {
			return err
		}
		for _, other := range n.p.world.machines {
			if observer := other.listener(); other != n.p.machine && other.hearsOf(n.p.machine) {
				observer.members[n.p.index] = member{state: n.published}
				observer.members[n.p.index].state.Left = n.published.State.HasLeft()
				notify(observer.changed)
			}
		}
		n.hasLeft = true
		n.members = [history.MaxNodes]member{}
		n.p.world.noteContacts()

		return nil
	})
}

func (n *peers) Join(context.Context) error {
	return n.p.do(func() error {
		n.hasLeft = false
		n.p.world.noteContacts()

		return nil
	})
}

func (n *peers) Requests(ctx context.Context) (agentport.PeerRequest, error) {
	select {
	case request := <-n.requests:
		n.p.waitRunning()

		return request, nil
	case <-ctx.Done():
		return agentport.PeerRequest{}, context.Cause(ctx)
	}
}

// dial opens a TCP stream. It waits for as long as packets are dropped.
func (p *process) dial(ctx context.Context, to *machine) (*peers, error) {
	for delay := time.Second; to.system == nil || !p.isLinked(to) || to.has(faultPortClosed); delay *= 2 {
		if p.sleep(ctx, delay) != nil {
			return nil, fmt.Errorf("%w: dial %s: i/o timeout", levels.ErrUnreachable, to.name)
		}
	}
	if err := p.sleep(ctx, 3*p.latency(to)); err != nil {
		return nil, err
	}
	if to.listener() == nil {
		return nil, fmt.Errorf("%w: dial %s: connection refused", levels.ErrUnreachable, to.name)
	}
	to.listener().hasAccepted.Store(true)

	return to.listener(), nil
}

// connect is dial for a request or a response. A node with a closed port dials back, if the port of this one is open.
func (n *peers) connect(ctx context.Context, to *machine) (*peers, error) {
	for to.has(faultPortClosed) {
		if n.p.sleep(ctx, dialBackDelay+4*n.p.latency(to)) != nil {
			return nil, fmt.Errorf("%w: dial %s: i/o timeout", levels.ErrUnreachable, to.name)
		}
		if n.p.gossipsWith(to) && !n.p.has(faultPortClosed) {
			return to.listener(), nil
		}
	}

	return n.p.dial(ctx, to)
}

func (n *peers) ProbePort(ctx context.Context, node levels.NodeID) (isOpen, isKnown bool) {
	ctx, cancel := context.WithTimeout(ctx, portTimeout)
	defer cancel()
	_ = n.p.do(func() error { // a killed agent finds nothing
		to := n.p.world.machine(string(node))
		_, err := n.p.dial(ctx, to)
		isOpen = err == nil
		isKnown = err == nil || n.p.gossipsWith(to)

		return nil
	})

	return isOpen, isKnown
}

func (n *peers) HasAccepted() bool { return n.hasAccepted.Load() }

// awaitAnswer returns the response to a request.
func (p *process) awaitAnswer(ctx context.Context, answers <-chan []byte) (answer []byte, err error) {
	p.world.unlocked(func() {
		select {
		case answer = <-answers:
		case <-ctx.Done():
		}
	})
	if err := p.continued(ctx); err != nil {
		return nil, fmt.Errorf("no response: %w", err)
	}

	return answer, nil
}

func (n *peers) deliver(request agentport.PeerRequest) error {
	select {
	case n.requests <- request:
		return nil
	default:
		return fmt.Errorf("%w: too many requests are open", levels.ErrBusy)
	}
}

// Call uses one stream for the request. The other node opens a second one for the response.
func (n *peers) Call(ctx context.Context, node levels.NodeID, data []byte) ([]byte, error) {
	if err := n.p.enter(); err != nil {
		return nil, err
	}
	defer n.p.leave()
	switch {
	case node == n.p.id() || !n.lists(node):
		return nil, fmt.Errorf("%w: %s", levels.ErrNoSuchNode, node)
	case len(data) > wire.MaxRPCData:
		return nil, fmt.Errorf("%w: the request has %d bytes", levels.ErrInvalid, len(data))
	case n.hasLeft:
		return nil, fmt.Errorf("%w: this node has no network", levels.ErrUnreachable)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	receiver, err := n.connect(ctx, n.p.world.machine(string(node)))
	if err != nil {
		return nil, err
	}
	answers := make(chan []byte, 1)
	respond := func(answer []byte) error {
		return receiver.p.do(func() error {
			back, err := receiver.connect(ctx, n.p.machine)
			if back == n && n.accepts(receiver) {
				answers <- answer
			}

			return err
		})
	}
	if receiver.accepts(n) {
		if err := receiver.deliver(agentport.PeerRequest{From: n.p.id(), Data: data, Respond: respond}); err != nil {
			return nil, err
		}
	}

	return n.p.awaitAnswer(ctx, answers)
}

// askAt uses one stream for both directions.
func (p *process) askAt(ctx context.Context, _, address string, from levels.NodeID, data []byte) ([]byte, error) {
	if err := p.enter(); err != nil {
		return nil, err
	}
	defer p.leave()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	receiver, err := p.dial(ctx, p.world.find(func(m *machine) bool { return history.AddressOf(m.name) == address }))
	if err != nil {
		return nil, err
	}
	if !receiver.decrypts(p.etc.keys) {
		return receiver.notice, fmt.Errorf("%w: %s has different keys", levels.ErrRefused, address)
	}
	answers := make(chan []byte, 1)
	respond := func(answer []byte) error {
		return receiver.p.do(func() error {
			if p.isLinked(receiver.p.machine) {
				answers <- answer
			}

			return nil
		})
	}
	if err := receiver.deliver(agentport.PeerRequest{From: from, Outside: true, Data: data, Respond: respond}); err != nil {
		return nil, err
	}
	answer, err := p.awaitAnswer(ctx, answers)
	if err != nil {
		return nil, fmt.Errorf("%w: %s", levels.ErrUnreachable, err.Error())
	}

	return answer, nil
}

func (n *peers) NewKey() (secret, fingerprint string) {
	n.p.world.locked(func() {
		n.p.world.keysMade++
		secret = fmt.Sprintf("%012x", n.p.world.keysMade)
	})

	return secret, secret
}

func (n *peers) ChangeKeyring(secret string, plan func(keys []string, offered string) []string) (next []string, err error) {
	err = n.p.do(func() error {
		if n.hasLeft {
			return fmt.Errorf("%w: this node has no network", levels.ErrUnreachable)
		}
		next = plan(slices.Clone(n.keys), secret)
		if slices.ContainsFunc(next, func(key string) bool { return key != secret && !slices.Contains(n.keys, key) }) {
			return errors.New("the plan names a key that this node does not have")
		}
		n.p.etc.keys = slices.Clone(next)
		for _, s := range n.p.systems {
			if s.process != nil && s.process.peers != nil {
				s.process.peers.keys = s.etc.keys
				s.world.scheduleGossip()
			}
		}

		return nil
	})

	return next, err
}

// ListKeys lists the keys of this node.
func (n *peers) ListKeys(context.Context) ([]levels.KeyView, error) {
	return read(n.p, func() (views []levels.KeyView) {
		for i, key := range n.keys {
			views = append(views, levels.KeyView{Key: key, Primary: i == 0, Nodes: []levels.NodeID{n.p.id()}})
		}

		return views
	})
}
