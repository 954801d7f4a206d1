package serfcmm

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/memberlist"
	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/internal/base/async"
)

const (
	// largestPacket is larger than memberlist's packets with encryption. A longer packet is cut and then
	// fails its authentication.
	largestPacket = 2048
	// maxStreams limits the streams that hosts without a key can open. Each ends after streamTimeout.
	maxStreams = 128
	// receiveBuffer is requested from the kernel, which may grant less.
	receiveBuffer = 1 << 20
	// acceptPause is the delay after a failed accept, such as one without free file descriptors.
	acceptPause = 100 * time.Millisecond
)

// sockets is one real network: one UDP and one TCP socket at one address. memberlist's own transport would
// receive before Serf is complete, and would allocate 64 KiB for each packet.
type sockets struct {
	address netip.AddrPort
	udp     *net.UDPConn
	tcp     *net.TCPListener
	// streams is unbuffered, so that waiting streams stay in the kernel. It is never closed.
	streams chan net.Conn
	// slots has one entry for each open incoming stream.
	slots   chan struct{}
	stop    chan struct{} // closed by Shutdown
	once    sync.Once
	readers sync.WaitGroup
}

// listen opens both sockets. They receive nothing before Start.
func listen(ctx context.Context, address netip.AddrPort) (Transport, error) {
	return listenWith(ctx, address, net.ListenConfig{})
}

// listenMissing is listen for an address that the machine does not have yet. The sockets work as soon as it appears.
func listenMissing(ctx context.Context, address netip.AddrPort) (Transport, error) {
	return listenWith(ctx, address, net.ListenConfig{Control: func(_, _ string, conn syscall.RawConn) error {
		var setErr error
		err := conn.Control(func(fd uintptr) { setErr = unix.SetsockoptInt(int(fd), unix.SOL_IP, unix.IP_FREEBIND, 1) }) // also for IPv6

		return errors.Join(err, setErr)
	}})
}

func listenWith(ctx context.Context, address netip.AddrPort, config net.ListenConfig) (Transport, error) {
	tcp, err := config.Listen(ctx, "tcp", address.String())
	if err != nil {
		return nil, err
	}
	packets, err := config.ListenPacket(ctx, "udp", address.String())
	if err != nil {
		return nil, errors.Join(err, tcp.Close())
	}
	udp := packets.(*net.UDPConn)
	_ = udp.SetReadBuffer(receiveBuffer) // a smaller buffer only loses more packets

	return &sockets{
		address: address, udp: udp, tcp: tcp.(*net.TCPListener),
		streams: make(chan net.Conn), slots: make(chan struct{}, maxStreams), stop: make(chan struct{}),
	}, nil
}

// Start begins to receive.
func (s *sockets) Start(receive func([]byte, netip.AddrPort)) {
	s.readers.Go(func() { s.readPackets(receive) })
	s.readers.Go(s.accept)
}

func (s *sockets) readPackets(receive func([]byte, netip.AddrPort)) {
	buffer := make([]byte, largestPacket)
	for {
		size, from, err := s.udp.ReadFromUDPAddrPort(buffer)
		switch {
		case errors.Is(err, net.ErrClosed):
			return
		case err == nil && size > 0: // else an ICMP error for an earlier packet
			receive(buffer[:size], netip.AddrPortFrom(from.Addr().Unmap().WithZone(""), from.Port()))
		}
	}
}

func (s *sockets) accept() {
	for {
		conn, err := s.tcp.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			select {
			case <-time.After(acceptPause):
				continue
			case <-s.stop:
				return
			}
		}
		if !async.Offer(s.slots, struct{}{}) {
			_ = conn.Close()

			continue
		}
		counted := &countedConn{Conn: conn, free: sync.OnceFunc(func() { <-s.slots })}
		if !async.Send[net.Conn](s.stop, s.streams, counted) {
			_ = counted.Close()

			return
		}
	}
}

// countedConn occupies a slot until it is closed.
type countedConn struct {
	net.Conn

	free func()
}

// Close frees the slot and closes the connection.
func (c *countedConn) Close() error {
	c.free()

	return c.Conn.Close()
}

// FinalAdvertiseAddr returns this node's address in the node table.
func (s *sockets) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return s.address.Addr().AsSlice(), int(s.address.Port()), nil
}

// WriteTo sends one packet to an address such as "192.0.2.1:7946".
func (s *sockets) WriteTo(packet []byte, to string) (time.Time, error) {
	address, err := netip.ParseAddrPort(to)
	if err != nil {
		return time.Time{}, fmt.Errorf("send to %q: %w", to, err)
	}

	return time.Now(), s.send(packet, address)
}

// send sends one packet, or drops it if the send buffer is full. Packets for unreachable hosts fill that buffer while the
// kernel resolves their addresses. The methods of net.UDPConn would then wait for seconds, and delay the renewals of the lease.
func (s *sockets) send(packet []byte, to netip.AddrPort) error {
	var address unix.Sockaddr = &unix.SockaddrInet6{Addr: to.Addr().As16(), Port: int(to.Port())}
	if ip := to.Addr().Unmap(); ip.Is4() {
		address = &unix.SockaddrInet4{Addr: ip.As4(), Port: int(to.Port())}
	}
	conn, err := s.udp.SyscallConn()
	if err != nil {
		return err
	}
	var sendErr error
	err = conn.Control(func(fd uintptr) { sendErr = unix.Sendto(int(fd), packet, unix.MSG_DONTWAIT, address) })

	return errors.Join(err, sendErr)
}

// WriteToAddress sends one packet.
func (s *sockets) WriteToAddress(packet []byte, to memberlist.Address) (time.Time, error) {
	return s.WriteTo(packet, to.Addr)
}

// StreamCh returns the accepted TCP connections.
func (s *sockets) StreamCh() <-chan net.Conn { return s.streams }

// DialTimeout opens a stream from this node's own address.
func (s *sockets) DialTimeout(to string, timeout time.Duration) (net.Conn, error) {
	dialer := net.Dialer{Timeout: timeout, LocalAddr: &net.TCPAddr{IP: s.address.Addr().AsSlice()}}

	return dialer.Dial("tcp", to)
}

// DialAddressTimeout opens a stream.
func (s *sockets) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return s.DialTimeout(to.Addr, timeout)
}

// Shutdown closes both sockets and waits for the goroutines.
func (s *sockets) Shutdown() error {
	var err error
	s.once.Do(func() {
		close(s.stop)
		err = errors.Join(s.udp.Close(), s.tcp.Close())
	})
	s.readers.Wait()

	return err
}
