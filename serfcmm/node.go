package serfcmm

import (
	"context"
	"crypto/sha256"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

const (
	// messageQueue plus one for each node is the size of the message queues. After an election all nodes
	// answer at once, and the voters' promises must not be dropped.
	messageQueue = 256
	// cleanupInterval separates the removals of expired problems, resolveEvery the lookups of host names.
	cleanupInterval = 5 * time.Second
	resolveEvery    = time.Minute
	// firstResolve is the delay of the first lookup if a node has no address yet. It doubles up to resolveEvery. At boot,
	// the name service often starts after the agent.
	firstResolve = cleanupInterval

	minRetryDelay = 500 * time.Millisecond
	maxRetryDelay = 15 * time.Second
)

// Node connects this node to the others. The goroutine of Run owns the connection. All methods are safe for
// concurrent use.
type Node struct {
	options      Options
	log          *serfLog
	counters     counters
	problems     *problems
	nameOwners   nameOwners
	heard        *heardNodes
	beacons      *beacons
	openRequests *requestTable
	table        atomic.Pointer[table]
	session      atomic.Pointer[session] // nil while there is no network
	state        atomic.Pointer[levels.GossipState]
	notice       atomic.Pointer[string]
	silentPaths  atomic.Pointer[levels.PackedPaths]
	// listenMissing is Options.Listen for an address that the machine does not have.
	listenMissing listenFunc
	// keyed is the last session that has read the keyring, which may not be open yet. keyringMutex protects it.
	keyed *session
	// keyringMutex orders the reads and writes of the keyring file.
	keyringMutex sync.Mutex
	// attempts counts the failed attempts to open the network. Run owns it.
	attempts int
	// last contains the addresses of the state file. Only Run and the session's join use it.
	last map[levels.NodeID]netip.AddrPort

	// received and asked are bounded queues of received messages. A full queue drops and counts its
	// oldest entry, but asked rejects the newest request.
	received chan election.Message
	asked    chan *Request
	// refusals limits the rejections that are sent at the same time.
	refusals chan struct{}
	// outgoing is a bounded queue. If it is full, new messages are dropped.
	outgoing chan election.Message
	// These channels have capacity 1 and signal a change. addressesChanged also signals the result of a lookup.
	changed          chan struct{}
	addressesChanged chan struct{}
	stateChanged     chan struct{}
	tableChanged     chan struct{}
	// commands is unbuffered, so that a command is not executed after its caller has given up.
	commands chan nodeCommand
}

// nodeCommand is a call of Join or Leave.
type nodeCommand struct {
	wantsMember bool
	done        chan struct{} // closed by Run after the command
}

// OriginOf returns the identity of a machine in messages, a digest of its machine ID.
func OriginOf(machineID string) wire.Origin {
	sum := sha256.Sum256([]byte("cssc origin " + strings.TrimSpace(machineID)))

	return wire.Origin(sum[:8])
}

// New checks the options and returns a node that is idle until Run. It returns ErrNoKey or ErrNodeTable for
// an invalid node table.
func New(options Options) (*Node, error) {
	if err := options.validate(); err != nil {
		return nil, err
	}
	listenFreely := options.Listen
	if options.Listen == nil {
		options.Listen = listen
		listenFreely = listenMissing
		if port := options.Port; port != nil {
			options.Listen = port.listenAs(options.Group, listen)
			listenFreely = port.listenAs(options.Group, listenMissing)
		}
	}
	if options.Resolve == nil {
		options.Resolve = systemResolver
	}
	if options.Source == nil {
		options.Source = sourceAddress
	}
	room := messageQueue + len(options.Peers)
	n := &Node{
		options:  options,
		received: make(chan election.Message, room), outgoing: make(chan election.Message, room),
		asked: make(chan *Request, maxIncomingRequests), refusals: make(chan struct{}, maxRefusals),
		changed: make(chan struct{}, 1), stateChanged: make(chan struct{}, 1), tableChanged: make(chan struct{}, 1),
		commands: make(chan nodeCommand), addressesChanged: make(chan struct{}, 1), listenMissing: listenFreely,
	}
	n.problems = newProblems(n.notifyChanged)
	n.openRequests = newRequestTable(newSessionID)
	n.heard = newHeardNodes()
	n.beacons = newBeacons()
	n.log = &serfLog{to: options.Log, undecryptable: n.reportUndecryptable, suspicion: n.pushSuspicion}
	n.state.Store(&levels.GossipState{Node: options.Self})
	n.silentPaths.Store(new(levels.PackedPaths))
	n.table.Store(quickTable(slices.Clone(options.Peers), nil))

	return n, nil
}

// Run keeps this node on the network until ctx ends. It reports obstacles, such as a missing address or an
// invalid keyring, through Problems and tries again. Run does not leave the cluster, so the other nodes see
// a failure. It always returns nil.
func (n *Node) Run(ctx context.Context) error {
	n.last = n.loadAddresses()
	n.table.CompareAndSwap(n.table.Load(), quickTable(n.table.Load().peers, n.last))
	n.refreshTable(ctx)
	wantsMember := true
	for ctx.Err() == nil {
		if wantsMember && n.options.needsSession(n.table.Load().peers) {
			wantsMember = n.runSession(ctx)

			continue
		}
		wantsMember = n.wait(ctx, wantsMember)
	}

	return nil
}

// wait waits for a change while the node is alone or has left. It returns whether the node wants to be a
// member.
func (n *Node) wait(ctx context.Context, wantsMember bool) bool {
	select {
	case command := <-n.commands:
		wantsMember = command.wantsMember
		close(command.done)
	case <-n.tableChanged:
		n.refreshTable(ctx)
	case <-ctx.Done():
	}

	return wantsMember
}

// runSession opens the network and serves it until ctx ends, the node leaves, or its address or cluster
// size requires a new session. It returns whether the node wants to be a member.
func (n *Node) runSession(ctx context.Context) bool {
	s, err := n.open(ctx)
	if err != nil {
		n.problems.setStanding("network", err.Error())
		n.log.to.WarnContext(ctx, "the cluster network is not available; trying again", "cause", err)

		return n.pause(ctx)
	}
	n.problems.setStanding("network", "")
	n.attempts = 0
	n.session.Store(s)
	n.notifyChanged()
	inner, cancel := context.WithCancel(context.WithoutCancel(ctx)) // pushNews also sends the last state
	publishing, stopPublishing := context.WithCancel(inner)
	var work, publisher sync.WaitGroup
	work.Go(func() { n.serveSession(inner, s) })
	publisher.Go(func() { n.publishState(publishing, s) })
	wantsMember, left := n.serve(ctx, s)
	stopPublishing()
	publisher.Wait() // at most announceTimeout
	if left != nil {
		n.leaveGossip(ctx, s)
	}
	n.session.Store(nil)
	cancel()
	work.Wait()
	n.shutdownSerf(s)
	n.notifyChanged()
	if left != nil {
		close(left)
	}

	return wantsMember
}

// pause waits before the next attempt to open the network.
func (n *Node) pause(ctx context.Context) bool {
	delay := min(minRetryDelay<<min(n.attempts, 10), maxRetryDelay)
	n.attempts++
	select {
	case <-time.After(delay):
	case <-n.tableChanged:
	case command := <-n.commands:
		close(command.done)

		return command.wantsMember
	case <-ctx.Done():
		return true
	}
	n.refreshTable(ctx)

	return true
}

// serve handles commands and changes of the table during a session. If left is not nil, the caller must
// close it after the node has left.
func (n *Node) serve(ctx context.Context, s *session) (wantsMember bool, left chan struct{}) {
	cleanup := time.NewTicker(cleanupInterval)
	defer cleanup.Stop()
	resolvedAt := time.Now()
	delay := firstResolve
	for {
		select {
		case <-cleanup.C:
			n.problems.prune()
			table := n.table.Load()
			if len(table.addresses) == len(table.peers) {
				delay = resolveEvery
			}
			if time.Since(resolvedAt) >= delay {
				n.refreshTable(ctx)
				resolvedAt = time.Now()
				delay = min(2*delay, resolveEvery)
				s.notifyMembersChanged()
			}
		case command := <-n.commands:
			if !command.wantsMember {
				return false, command.done
			}
			close(command.done)
		case <-n.tableChanged:
			n.refreshTable(ctx)
			s.notifyMembersChanged()
			delay = firstResolve
		case <-ctx.Done():
			return true, nil
		}
		table := n.table.Load()
		if !n.options.needsSession(table.peers) || table.addresses[n.options.Self] != s.address {
			return true, nil
		}
	}
}

// refreshTable looks up the host names of the table. If a lookup fails, the last known address stays.
func (n *Node) refreshTable(ctx context.Context) {
	for {
		before := n.table.Load()
		next, problems := n.options.newTable(ctx, before.peers, before.addresses)
		next.former = before.former
		next.formerUntil = before.formerUntil
		if !n.table.CompareAndSwap(before, next) {
			continue // Reconfigure has replaced the table meanwhile
		}
		n.problems.setStanding("addresses", strings.Join(problems, "; "))
		async.Wake(n.addressesChanged)

		return
	}
}

// notifyChanged signals the channel of Changed.
func (n *Node) notifyChanged() { async.Wake(n.changed) }

func (n *Node) setMembership(ctx context.Context, wantsMember bool) error {
	command := nodeCommand{wantsMember: wantsMember, done: make(chan struct{})}
	if !async.Send(ctx.Done(), n.commands, command) {
		return context.Cause(ctx)
	}
	select {
	case <-command.done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// Join returns to the cluster after Leave; otherwise it has no effect. It returns when Run has accepted the
// command, or with the cause of ctx.
func (n *Node) Join(ctx context.Context) error { return n.setMembership(ctx, true) }

// Leave leaves the cluster gracefully and closes the network until Join. It takes one or two seconds. If ctx ends
// before, the node may still leave.
func (n *Node) Leave(ctx context.Context) error { return n.setMembership(ctx, false) }

// Reconfigure replaces the node table without blocking. Later messages of removed nodes are dropped,
// and new host names are looked up in the background. If it returns ErrNodeTable or ErrNoKey, nothing
// has changed.
func (n *Node) Reconfigure(peers []Peer) error {
	if err := n.options.validateTable(peers); err != nil {
		return err
	}
	former := n.table.Load().addresses
	next := quickTable(slices.Clone(peers), former)
	next.former = former
	next.formerUntil = time.Now().Add(transientProblemTime)
	n.table.Store(next)
	for _, peer := range peers { // what is still wrong is reported again
		n.problems.setStanding("unlisted "+string(peer.Name), "")
		n.problems.setStanding("refused "+string(peer.Name), "")
	}
	async.Wake(n.tableChanged)
	async.Wake(n.addressesChanged)
	n.notifyChanged()

	return nil
}

// Received returns the messages for this node from listed nodes. All values are in range. If the channel is
// full, the oldest message is dropped.
func (n *Node) Received() <-chan election.Message { return n.received }

// Changed has capacity 1 and signals that GossipStates or Problems may have changed.
func (n *Node) Changed() <-chan struct{} { return n.changed }

// PublishState replaces the gossip state of this node. It never blocks. Gossip sends the newest state
// within a second or two and may skip older ones.
func (n *Node) PublishState(state levels.GossipState) {
	state.Node = n.options.Self
	state.Left = false
	n.state.Store(&state)
	async.Wake(n.stateChanged)
}

// GossipStates returns the gossip state of each node of the table, in its order. An unknown node has an
// empty state and is not alive.
func (n *Node) GossipStates() []levels.GossipState {
	states := map[levels.NodeID]levels.GossipState{}
	table := n.table.Load()
	s := n.session.Load()
	if s != nil {
		members := s.serf.Members()
		for i := range members {
			name := levels.NodeID(members[i].Name)
			if table.admits(name, members[i].Addr, members[i].Port) == nil {
				states[name] = stateOf(&members[i])
			}
		}
	}
	own := n.ownState()
	own.Alive = s != nil || len(table.peers) == 1
	states[n.options.Self] = own
	all := make([]levels.GossipState, 0, len(table.peers))
	for _, peer := range table.peers {
		state := states[peer.Name]
		state.Node = peer.Name
		state.ResolvedIP = table.resolvedIP(peer)
		all = append(all, state)
	}
	n.beacons.complete(all)

	return all
}

// TypedProblems returns the current problems, sorted by their texts. A single event stays in the list for a minute.
func (n *Node) TypedProblems() []levels.Problem { return n.problems.list() }

// Stats returns the message counters.
func (n *Node) Stats() Stats { return n.counters.read() }
