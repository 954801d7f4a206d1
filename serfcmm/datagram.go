package serfcmm

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

// gossipBacklog limits the packets that wait for memberlist. Further ones are dropped and counted.
const gossipBacklog = 1024

// transportFilter passes all packets to memberlist except election messages. memberlist decrypts one packet
// after the other and queues user messages behind gossip. Election messages would wait there while many
// nodes join.
type transportFilter struct {
	Transport

	// onElectionPacket receives each election packet and beacon. It must not block or use the packet later.
	onElectionPacket func(packet []byte, from netip.AddrPort)
	// packets are for memberlist. The channel is bounded and never closed. If it is full, new packets are lost.
	packets        chan *memberlist.Packet
	droppedPackets *atomic.Uint64
	stop           chan struct{} // closed by Shutdown
	once           sync.Once
	readers        sync.WaitGroup
	limiter        *streamLimiter
	// dial opens the streams of memberlist.
	dial func(memberlist.Address, time.Duration) (net.Conn, error)
	// installFilter inserts messageFilter before Serf's delegate.
	installFilter func()
	filterOnce    sync.Once
}

func newTransportFilter(transport Transport, onElectionPacket func([]byte, netip.AddrPort), dropped *atomic.Uint64) *transportFilter {
	stop := make(chan struct{})

	return &transportFilter{
		Transport: transport, onElectionPacket: onElectionPacket, droppedPackets: dropped, installFilter: func() {},
		packets: make(chan *memberlist.Packet, gossipBacklog), stop: stop, limiter: newStreamLimiter(stop),
	}
}

// Start begins to receive.
func (t *transportFilter) Start() {
	t.readers.Go(func() { t.limiter.run(t.Transport.StreamCh()) })
	t.Transport.Start(t.receive)
}

func (t *transportFilter) receive(packet []byte, from netip.AddrPort) {
	if packet[0] == electionMark || packet[0] == wire.Mark || packet[0] == beaconMark {
		t.onElectionPacket(packet, from)

		return
	}
	if !async.Offer(t.packets, &memberlist.Packet{Buf: slices.Clone(packet), From: net.UDPAddrFromAddrPort(from), Timestamp: time.Now()}) {
		t.droppedPackets.Add(1)
	}
}

// PacketCh returns the packets for memberlist.
func (t *transportFilter) PacketCh() <-chan *memberlist.Packet { return t.packets }

// StreamCh returns the streams that streamLimiter has admitted.
func (t *transportFilter) StreamCh() <-chan net.Conn { return t.limiter.streams }

// Shutdown closes the transport and waits for the goroutines.
func (t *transportFilter) Shutdown() error {
	t.once.Do(func() { close(t.stop) })
	err := t.Transport.Shutdown()
	t.readers.Wait()

	return err
}

// FinalAdvertiseAddr installs the messageFilter at its first call. memberlist calls it after Serf has set
// its delegate and before any goroutine runs.
func (t *transportFilter) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	t.filterOnce.Do(t.installFilter)

	return t.Transport.FinalAdvertiseAddr(ip, port)
}

// WriteTo sends one packet.
func (t *transportFilter) WriteTo(packet []byte, to string) (time.Time, error) {
	return t.WriteToAddress(packet, memberlist.Address{Addr: to})
}

// WriteToAddress sends one packet, and reports each failure as the net package would. After any other error of a ping, memberlist
// would neither try indirect pings nor suspect the receiver.
func (t *transportFilter) WriteToAddress(packet []byte, to memberlist.Address) (time.Time, error) {
	sentAt, err := t.Transport.WriteToAddress(packet, to)
	if err != nil {
		address, _ := netip.ParseAddrPort(to.Addr) // only for the text

		return sentAt, &net.OpError{Op: "write", Net: "udp", Addr: net.UDPAddrFromAddrPort(address), Err: err}
	}

	return sentAt, nil
}

// DialAddressTimeout opens a stream and sets its deadline, because memberlist sets none for a message that
// it sends.
func (t *transportFilter) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	conn, err := t.dial(to, timeout)
	if err == nil {
		err = conn.SetDeadline(time.Now().Add(timeout))
	}

	return conn, err
}

// messageFilter is memberlist's delegate. It takes RPC messages and requests to dial back, and passes the rest to Serf.
// memberlist calls it from several goroutines.
type messageFilter struct {
	memberlist.Delegate

	onRPC, onDialBack func(message []byte)
}

// NotifyMsg receives one message. It must not block.
func (m *messageFilter) NotifyMsg(message []byte) {
	switch {
	case len(message) > 0 && message[0] == wire.RPCMark:
		m.onRPC(message)
	case len(message) > 0 && message[0] == dialBackMark:
		m.onDialBack(message)
	default:
		m.Delegate.NotifyMsg(message)
	}
}

// receivePacket decrypts an election packet.
func (n *Node) receivePacket(s *session, packet []byte, from netip.AddrPort) {
	if packet[0] == beaconMark {
		n.receiveBeacon(packet, from)

		return
	}
	datagram, opened := s.sealer.Load().open(s.opened[:0], packet)
	if !opened {
		n.reportUndecryptable(from.String())

		return
	}
	n.receiveDatagram(datagram, from)
}

// receiveDatagram checks a datagram and queues its message. It never blocks: if the queue is full, the
// oldest message is dropped.
func (n *Node) receiveDatagram(datagram []byte, source netip.AddrPort) {
	envelope, err := wire.Decode(datagram)
	if err != nil {
		n.counters.malformed.Add(1)
		n.problems.setTransient("malformed", fmt.Sprintf("an election message could not be decoded: %v", err))

		return
	}
	message := envelope.Message
	from := levels.NodeID(message.From)
	if address, known := n.table.Load().addresses[from]; known && address == netip.AddrPortFrom(source.Addr().Unmap(), source.Port()) {
		n.nameOwners.locate(from, envelope.Origin)
	}
	if !n.checkSender(from, envelope.Origin) {
		return
	}
	if message.To != election.NodeID(n.options.Self) {
		n.counters.misdirected.Add(1)

		return
	}
	if n.nameOwners.isCloned(from, message.Serial, time.Now()) {
		n.problems.setTransient("impostor "+string(from),
			fmt.Sprintf("two machines run as %s, such as a clone beside its original, so there may be two masters; switch the clone off", from))
	}
	n.counters.received.Add(1)
	n.heard.received(&message, time.Now())
	push(n.received, message, &n.counters.dropped)
}

// checkSender reports whether the sender is in the node table and is the only machine with its name.
func (n *Node) checkSender(from levels.NodeID, origin wire.Origin) bool {
	switch {
	case !n.table.Load().lists(from):
		n.counters.unlisted.Add(1)
		if name := printable(string(from)); !n.problems.has("refused " + name) { // that one has its address
			n.problems.setTransient("unlisted "+name, fmt.Sprintf("a node named %s has the key but is not in the node table", name))
		}

		return false
	case from == n.options.Self && origin == n.options.Origin:
		n.counters.misdirected.Add(1) // a replay of an own message

		return false
	}
	result := claimRejected
	if from != n.options.Self {
		result = n.nameOwners.claim(from, origin, time.Now())
	}
	if result != claimGranted {
		n.counters.impostor.Add(1)
	}
	if result == claimRejected {
		n.problems.setTransient("impostor "+string(from),
			fmt.Sprintf("two machines use the node name %s; messages from the second are ignored", from))
	}

	return result == claimGranted
}

// Send queues a message. It never blocks. The message may be lost; Stats.Unsent counts those that were
// never sent.
func (n *Node) Send(message election.Message) {
	if !async.Offer(n.outgoing, message) {
		n.counters.unsent.Add(1)
	}
}

// outbox contains the buffers for outgoing messages. sendQueued owns it.
type outbox struct{ datagram, packet []byte }

func (n *Node) send(s *session, box *outbox, message *election.Message) {
	to := levels.NodeID(message.To)
	address, known := n.table.Load().addressTexts[to]
	if !known {
		n.counters.unsent.Add(1)

		return
	}
	datagram, err := wire.Append(box.datagram[:0], &wire.Envelope{Origin: n.options.Origin, Message: *message})
	if err != nil {
		n.counters.unsent.Add(1)
		n.problems.setTransient("unsent", fmt.Sprintf("an election message could not be encoded: %v", err))

		return
	}
	box.packet = s.sealer.Load().seal(box.packet[:0], datagram)
	if _, err := s.transport.WriteToAddress(box.packet, memberlist.Address{Addr: address, Name: string(to)}); err != nil {
		n.counters.unsent.Add(1)

		return
	}
	n.counters.sent.Add(1)
	n.heard.sent(to, time.Now())
}
