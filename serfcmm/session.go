package serfcmm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

const (
	streamTimeout   = 3 * time.Second
	announceTimeout = time.Second
	leaveTimeout    = 500 * time.Millisecond
	queryTimeout    = 2 * time.Second
	eventQueue      = 1024
	keyQueue        = 16
)

// gossipTiming contains the intervals of gossip for one cluster size.
type gossipTiming struct {
	gossip, probe, probeTimeout time.Duration
	// push makes pushNews send what is new, so that gossip only repeats it.
	push bool
	// copies is how often each node sends a message.
	copies int
	// stateInterval is the minimum average interval between two published gossip states. stateDelay is the
	// time in which further changes are combined with the first one.
	stateInterval, stateDelay time.Duration
	// exchange is the base interval between two exchanges of the complete state with another node.
	// memberlist multiplies it by 2 from 33 nodes on, by 3 from 65, … and by 6 from 513. An exchange
	// repairs lost messages.
	exchange time.Duration
}

// timingFor returns slower intervals for a large cluster. The information that all nodes exchange about
// each other grows with the square of their number. A short network outage would make all nodes suspect
// each other at the same time. Nothing urgent depends on gossip.
func timingFor(nodes int) gossipTiming {
	const (
		unscaled, few, many = 32, 50, 99
		// frequent is the interval of gossip without pushNews.
		frequent = 200 * time.Millisecond
		// share is added for each node to the probe interval and to the interval between states.
		share = 5 * time.Millisecond
	)
	// A small cluster pings in this interval only while an answer is missing; see pingPauses. A node is lost five intervals after
	// a ping without an answer. With 500 ms, that would be 0.1 to 0.3 s later than with regular pings in the same interval.
	p := gossipTiming{
		gossip: 5 * time.Second, push: true, probe: 450 * time.Millisecond, probeTimeout: 200 * time.Millisecond, exchange: 40 * time.Second,
	}
	if nodes > unscaled {
		p.exchange /= 2 // memberlist doubles it
	}
	if nodes > few {
		p.gossip = frequent
		p.push = false // there is always something new
		p.stateInterval = time.Duration(nodes) * share
		p.stateDelay = p.stateInterval / 10
		p.exchange = 6 * time.Second
		p.probe = 500*time.Millisecond + p.stateInterval
		p.probeTimeout = p.probe / 2
	}
	// memberlist's default of 4 to 8 copies delayed a few percent of the changes until the next exchange.
	switch {
	case nodes <= few:
		p.copies = max(8, 2*(nodes-1)) // two for each node; the table may grow
	case nodes <= many:
		p.copies = 12
	default:
		p.copies = 9
	}

	return p
}

// retransmitMult returns what memberlist multiplies by the number of decimal digits of the node count.
func (t gossipTiming) retransmitMult(nodes int) int {
	digits := len(strconv.Itoa(nodes))

	return (t.copies + digits - 1) / digits
}

// session is one instance of Serf, which cannot be used again after it has left. Node.Run owns it. The
// field serf is safe for concurrent use.
type session struct {
	address netip.AddrPort
	serf    *serf.Serf
	// transport sends election messages directly, without Serf.
	transport *transportFilter
	networks  *networks
	dialBacks dialBacks
	// sealer encrypts election messages. It is nil without encryption.
	sealer atomic.Pointer[sealer]
	// opened is the buffer of receivePacket.
	opened []byte
	// outside encrypts the streams of AskAt.
	outside atomic.Pointer[sealer]
	// ring is memberlist's keyring, file the one on disk. Node.keyringMutex protects file.
	ring *memberlist.Keyring
	file keyring.Ring
	// events receives Serf's events. It is never closed.
	events chan serf.Event
	// keyQueries are handled by serveKeyQueries, because they may wait for a write of the keyring. A full queue drops the oldest one.
	keyQueries chan *serf.Query
	// membersChanged has capacity 1 and signals that missing nodes may have changed.
	membersChanged chan struct{}
	// pushed is how often pushNews sends each message at least. It is 0 in a large cluster, where pushNews does not run.
	pushed int
	// news signals that this node may have something to send, learned that it has learned something from others. Both have
	// capacity 1.
	news, learned chan struct{}
	// publishedState is the state that Serf was given last. publishState owns it while it runs.
	publishedState levels.GossipState
}

func (s *session) notifyMembersChanged() { async.Wake(s.membersChanged) }

// open starts Serf at this node's address.
func (n *Node) open(ctx context.Context) (*session, error) {
	table := n.table.Load()
	address, known := table.addresses[n.options.Self]
	if !known {
		return nil, fmt.Errorf("cannot resolve address %s of this node", table.addressOf(n.options.Self))
	}
	s := &session{
		address: address, events: make(chan serf.Event, eventQueue),
		keyQueries: make(chan *serf.Query, keyQueue), membersChanged: make(chan struct{}, 1),
		news: make(chan struct{}, 1), learned: make(chan struct{}, 1), opened: make([]byte, 0, wire.MaxSize),
	}
	if err := n.loadKeyring(s); err != nil {
		return nil, err
	}
	var err error
	if s.networks, err = n.openNetworks(ctx, table); err != nil {
		return nil, fmt.Errorf("cannot listen on %s: %w; check that this machine is %s and that no other program uses the port",
			address, err, n.options.Self)
	}
	receive := func(packet []byte, from netip.AddrPort) { n.receivePacket(s, packet, from) }
	s.transport = newTransportFilter(s.networks, receive, &n.counters.gossipLost)
	s.transport.limiter.outside = func(conn net.Conn) { n.receiveOutside(s, conn) }
	s.transport.limiter.dialedBack = s.dialBacks.receive
	s.dialBacks.slots = make(chan struct{}, maxDialBacks)
	s.transport.dial = func(to memberlist.Address, timeout time.Duration) (net.Conn, error) { return n.dial(s, to, timeout) }
	if s.serf, err = serf.Create(n.serfConfig(s)); err != nil {
		return nil, errors.Join(fmt.Errorf("cannot start gossip: %w", err), s.transport.Shutdown())
	}
	s.transport.Start()

	return s, nil
}

// loadKeyring loads the keyring file.
func (n *Node) loadKeyring(s *session) error {
	if n.options.KeyringFile == "" {
		return nil // New has rejected a missing keyring where one is required
	}
	n.keyringMutex.Lock() // a write of the last session may be in progress
	defer n.keyringMutex.Unlock()
	file, err := n.readKeyring()
	if err != nil {
		return err
	}
	keys := lists.Map(file, func(key keyring.Key) []byte { return key })
	s.file = file
	n.noteKeys(nil, file)
	if s.ring, err = memberlist.NewKeyring(keys, file[0]); err != nil {
		return err
	}
	n.keyed = s

	return s.updateSealer()
}

// updateSealer derives the keys for election messages and for AskAt from the keyring.
func (s *session) updateSealer() error {
	next, err := newSealer(s.file, sealPurpose)
	if err != nil {
		return err
	}
	outside, err := outsideSealer(s.file)
	if err == nil {
		s.sealer.Store(next)
		s.outside.Store(outside)
	}

	return err
}

func (n *Node) serfConfig(s *session) *serf.Config {
	list := memberlist.DefaultLANConfig()
	list.BindAddr = s.address.Addr().String()
	list.BindPort = int(s.address.Port())
	list.AdvertiseAddr = list.BindAddr
	list.AdvertisePort = list.BindPort
	list.Keyring = s.ring
	list.EnableCompression = false // it would cost 0.1 ms for each message and save nothing
	nodes := len(n.table.Load().peers)
	timing := timingFor(nodes)
	list.GossipInterval = timing.gossip
	list.ProbeInterval = timing.probe
	list.ProbeTimeout = timing.probeTimeout
	list.TCPTimeout = streamTimeout
	list.PushPullInterval = timing.exchange
	list.RetransmitMult = timing.retransmitMult(nodes)
	if timing.push {
		s.pushed = timing.copies
		list.Ping = &pingPauses{node: n, stop: s.transport.stop}
	}
	list.DeadNodeReclaimTime = time.Second // the node table decides which address is valid
	list.LogOutput = nil
	list.Logger = n.log.logger()
	s.transport.installFilter = func() {
		list.Delegate = &messageFilter{
			Delegate: list.Delegate, onRPC: func(text []byte) { n.receiveRequest(s, text) }, onDialBack: func(text []byte) { n.dialBack(s, text) },
		}
	}
	list.Transport = s.transport
	list.Alive = (*admission)(n)
	list.Merge = (*admission)(n)
	if n.options.Tune != nil {
		n.options.Tune(list)
	}

	config := serf.DefaultConfig()
	config.NodeName = string(n.options.Self)
	config.MemberlistConfig = list
	config.Logger = list.Logger
	config.LogOutput = nil
	config.EventCh = s.events
	config.EnableNameConflictResolution = false
	config.DisableCoordinates = true
	config.BroadcastTimeout = announceTimeout
	config.LeavePropagateDelay = leaveTimeout
	config.UserEventSizeLimit = gossipLimit
	config.QuerySizeLimit = gossipLimit
	config.QueryResponseSizeLimit = gossipLimit
	state := *n.state.Load()
	if tags, err := tagsOf(state, n.options.Origin); err == nil {
		config.Tags = tags
		s.publishedState = state
	}

	return config
}

// admission rejects members that are not in the node table. memberlist calls it for each reported member,
// and once with the complete view of a joining node. It replaces Serf's implementation, which would decode
// the tags of each member first.
type admission Node

// NotifyAlive rejects a member whose name or address is not in the table.
func (a *admission) NotifyAlive(member *memberlist.Node) error {
	n := (*Node)(a)
	table := n.table.Load()
	name := levels.NodeID(member.Name)
	err := table.admits(name, member.Addr, member.Port)
	if err == nil && len(member.Meta) > memberlist.MetaMaxSize {
		err = fmt.Errorf("node %s is rejected: its gossip state has %d bytes", member.Name, len(member.Meta))
	}
	if err != nil && member.State != memberlist.StateLeft && !table.isFormer(name, member.Addr, member.Port) {
		n.counters.refused.Add(1)
		n.problems.setStanding("unlisted "+printable(member.Name), "") // the same without the address
		n.problems.setTransient("refused "+printable(member.Name), err.Error())
	}

	return err
}

// NotifyMerge rejects a view without any listed member. Other unlisted members do not matter, since
// NotifyAlive rejects them one by one. Otherwise a node that was just removed from the table would keep the
// others from joining.
func (a *admission) NotifyMerge(members []*memberlist.Node) error {
	var first error
	for _, member := range members {
		err := a.NotifyAlive(member)
		if err == nil {
			return nil
		}
		first = cmp.Or(first, err)
	}

	return first
}

// serveSession runs the goroutines of a session until ctx ends. The caller shuts Serf down.
func (n *Node) serveSession(ctx context.Context, s *session) {
	var work sync.WaitGroup
	work.Go(func() { n.drainEvents(ctx, s) })
	work.Go(func() { n.sendQueued(ctx, s) })
	if s.pushed > 0 {
		work.Go(func() { n.pushNews(ctx, s) })
	}
	work.Go(func() { n.join(ctx, s) })
	work.Go(func() { n.watchNetworks(ctx, s) })
	work.Go(func() { n.sendBeacons(ctx, s) })
	work.Go(func() { n.serveKeyQueries(ctx, s) })
	work.Wait()
}

// sendQueued sends the messages that Send has queued.
func (n *Node) sendQueued(ctx context.Context, s *session) {
	box := outbox{datagram: make([]byte, 0, wire.MaxSize), packet: make([]byte, 0, wire.MaxSize+sealOverhead)}
	receiveUntil(ctx.Done(), n.outgoing, func(message election.Message) { n.send(s, &box, &message) })
}

// shutdownSerf stops Serf. It reads the remaining events, because Serf's goroutines would block otherwise.
func (n *Node) shutdownSerf(s *session) {
	done := make(chan struct{})
	var drain sync.WaitGroup
	drain.Go(func() { receiveUntil(done, s.events, func(serf.Event) {}) })
	if err := s.serf.Shutdown(); err != nil {
		n.log.to.Warn("serf shutdown failed", "cause", err)
	}
	close(done)
	drain.Wait()
}

// push adds a value to a bounded channel. If it is full, the oldest value is dropped and counted.
func push[T any](queue chan T, value T, dropped *atomic.Uint64) {
	for !async.Offer(queue, value) {
		select {
		case <-queue:
			dropped.Add(1)
		default:
		}
	}
}

// receiveUntil handles the values of a channel one after the other, until done is closed.
func receiveUntil[T any](done <-chan struct{}, from <-chan T, handle func(T)) {
	for {
		select {
		case value := <-from:
			handle(value)
		case <-done:
			return
		}
	}
}
