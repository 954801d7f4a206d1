package serfcmmtest

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/cssc-ha/cssc/serfcmm"
)

// queue limits the streams that wait for a transport. Further ones are refused, as by a kernel.
const queue = 1024

// Network is a simulated network for a testing/synctest bubble. Create it with New. It is safe for
// concurrent use.
type Network struct {
	mutex  sync.Mutex
	random *rand.Rand
	at     map[string]*transport
	// cut contains the pairs of source and destination hosts that are disconnected.
	cut map[[2]string]bool
	// loss is the share of lost packets, delay the maximum delay of a packet.
	loss  float64
	delay time.Duration
	sniff func(from, to string, packet []byte)
}

// New returns a network without losses and with delays of up to 200 µs. The seed determines the random
// numbers, but the order of packets also depends on the scheduler.
func New(seed uint64) *Network {
	return &Network{
		random: rand.New(rand.NewPCG(seed, seed)), at: map[string]*transport{},
		cut: map[[2]string]bool{}, delay: 200 * time.Microsecond,
	}
}

// Listen implements serfcmm.Options.Listen. It returns an error if the address is in use.
func (n *Network) Listen(_ context.Context, address netip.AddrPort) (serfcmm.Transport, error) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if n.at[address.String()] != nil {
		return nil, errors.New("address already in use")
	}
	t := &transport{
		network: n, address: address, stop: make(chan struct{}),
		streams: make(chan net.Conn, queue),
	}
	n.at[address.String()] = t

	return t, nil
}

// SetConditions sets the share of lost packets, from 0 to 1, and the maximum delay.
func (n *Network) SetConditions(loss float64, delay time.Duration) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.loss = loss
	n.delay = delay
}

// Cut disconnects one IP address from another, in this direction only. Open streams stay open but lose all
// data.
func (n *Network) Cut(from, to string) { n.set(from, to, true) }

// Heal reverts Cut.
func (n *Network) Heal(from, to string) { n.set(from, to, false) }

func (n *Network) set(from, to string, cut bool) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.cut[[2]string{from, to}] = cut
}

// Partition disconnects two groups of IP addresses in both directions, or reconnects them.
func (n *Network) Partition(one, other []string, cut bool) {
	for _, a := range one {
		for _, b := range other {
			n.set(a, b, cut)
			n.set(b, a, cut)
		}
	}
}

// Sniff sets a function that is called for each sent packet.
func (n *Network) Sniff(look func(from, to string, packet []byte)) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	n.sniff = look
}

// route returns the receiver, whether the packet arrives, and its delay.
func (n *Network) route(from, to string, packet []byte) (*transport, bool, time.Duration) {
	n.mutex.Lock()
	defer n.mutex.Unlock()
	if n.sniff != nil && packet != nil {
		n.sniff(from, to, packet)
	}
	source, _ := netip.ParseAddrPort(from)
	target, _ := netip.ParseAddrPort(to)
	passes := !n.cut[[2]string{source.Addr().String(), target.Addr().String()}]
	if packet != nil && n.loss > 0 {
		passes = passes && n.random.Float64() >= n.loss
	}

	return n.at[to], passes, time.Duration(n.random.Int64N(int64(n.delay) + 1))
}

// transport is the network connection of one host.
type transport struct {
	network *Network
	address netip.AddrPort
	streams chan net.Conn
	stop    chan struct{}
	once    sync.Once
	started atomic.Bool
	// receive is set by Start. mutex makes it receive one packet after the other.
	receive func([]byte, netip.AddrPort)
	mutex   sync.Mutex
}

// Start begins to receive. Earlier packets are lost.
func (t *transport) Start(receive func([]byte, netip.AddrPort)) {
	t.receive = receive
	t.started.Store(true)
}

func (t *transport) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return t.address.Addr().AsSlice(), int(t.address.Port()), nil
}

func (t *transport) WriteToAddress(packet []byte, to memberlist.Address) (time.Time, error) {
	return t.WriteTo(packet, to.Addr)
}

func (t *transport) WriteTo(packet []byte, to string) (time.Time, error) {
	target, passes, delay := t.network.route(t.address.String(), to, packet)
	if target != nil && passes {
		copied := append([]byte(nil), packet...)
		time.AfterFunc(delay, func() { target.arrive(copied, t.address.String()) })
	}

	return time.Now(), nil
}

func (t *transport) arrive(packet []byte, from string) {
	if !t.started.Load() {
		return
	}
	t.mutex.Lock()
	defer t.mutex.Unlock()
	select {
	case <-t.stop:
	default:
		source, _ := netip.ParseAddrPort(from)
		t.receive(packet, source)
	}
}

func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

func (t *transport) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return t.DialTimeout(to.Addr, timeout)
}

func (t *transport) DialTimeout(to string, timeout time.Duration) (net.Conn, error) {
	target, there, _ := t.network.route(t.address.String(), to, nil)
	_, back, _ := t.network.route(to, t.address.String(), nil)
	if target == nil || !target.started.Load() {
		return nil, fmt.Errorf("dial %s: %w", to, syscall.ECONNREFUSED)
	}
	if !there || !back {
		<-time.After(timeout)

		return nil, fmt.Errorf("dial %s: i/o timeout", to)
	}
	near, far := net.Pipe()
	select {
	case target.streams <- &stream{Conn: far, from: t.address.String(), to: to, network: t.network}:
	default:
		return nil, errors.Join(fmt.Errorf("dial %s: connection refused", to), near.Close(), far.Close())
	}

	return &stream{Conn: near, from: to, to: t.address.String(), network: t.network}, nil
}

func (t *transport) Shutdown() error {
	t.once.Do(func() {
		close(t.stop)
		t.network.mutex.Lock()
		delete(t.network.at, t.address.String())
		t.network.mutex.Unlock()
		for {
			select {
			case conn := <-t.streams:
				_ = conn.Close()
			default:
				return
			}
		}
	})

	return nil
}

// stream is one end of a pipe. from is the address of the other end.
type stream struct {
	net.Conn

	from, to string
	network  *Network
}

func (s *stream) RemoteAddr() net.Addr {
	address, _ := netip.ParseAddrPort(s.from)

	return net.TCPAddrFromAddrPort(address)
}

// Write drops the data if the direction is disconnected. The reader then reaches its deadline.
func (s *stream) Write(data []byte) (int, error) {
	if _, passes, _ := s.network.route(s.to, s.from, nil); !passes {
		return len(data), nil
	}

	return s.Conn.Write(data)
}
