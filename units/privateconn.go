package units

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/linux/busconn"
)

const (
	privateSocket = "unix:path=/run/systemd/private"
	// answerLimit bounds the time for which a reply is awaited in the background.
	answerLimit = 30 * time.Second
	// longerThanLogin is more than PID 1 reads at once during the login, which is 256 bytes.
	longerThanLogin = 1 << 10
)

// PrivateConn is a connection to the private socket of PID 1, which works without the system bus.
// The guard uses it to find and stop the master's members. It connects on demand, even after an
// error.
//
// One goroutine must own it; only [PrivateConn.Changed], [PrivateConn.Received] and [PrivateConn.LastRefusal] are safe for
// concurrent use.
type PrivateConn struct {
	options Options
	// refused is the newest refusal since the last Stop, or nil.
	refused atomic.Pointer[UnitError]
	// changed has capacity 1, because several changes need one new reading. It is never closed.
	changed  chan struct{}
	current  *session
	received atomic.Uint64
}

// NewPrivateConn returns a PrivateConn that is not connected yet. It uses the bus at the address of
// the options. Without an address it uses the socket of PID 1, or else the system bus.
func NewPrivateConn(options Options) *PrivateConn {
	return &PrivateConn{options: options, changed: make(chan struct{}, 1)}
}

// Changed receives after a daemon-reload and after a change of a master target. The result of
// [PrivateConn.MasterMembers] may then be different. Nothing is received while disconnected.
func (p *PrivateConn) Changed() <-chan struct{} { return p.changed }

// Received returns the number of messages received so far. It tells a busy PID 1 from one that hangs.
func (p *PrivateConn) Received() uint64 { return p.received.Load() }

func (p *PrivateConn) countReceived() dbus.ConnOption {
	return dbus.WithIncomingInterceptor(func(*dbus.Message) { p.received.Add(1) })
}

// DeliverSignal handles a signal of PID 1. It implements dbus.SignalHandler.
func (p *PrivateConn) DeliverSignal(_, _ string, signal *dbus.Signal) {
	switch signal.Name {
	case systemdManager + ".Reloading":
		if begins, ok := argument[bool](signal, 0); !ok || begins {
			return
		}
	case systemdManager + ".JobRemoved":
		if unit, ok := argument[string](signal, 2); !ok || !isMasterTarget(unit) || !isTargetOf(p.options.Group, unit) {
			return
		}
	default:
		return
	}
	async.Wake(p.changed)
}

// Connect connects in advance, so that the next request need not wait for a connection.
func (p *PrivateConn) Connect(ctx context.Context) error {
	_, err := p.session(ctx)

	return err
}

// Close ends the connection.
func (p *PrivateConn) Close() {
	if p.current != nil {
		_ = p.current.conn.Close()
		p.current = nil
	}
}

// session returns the open connection, or a new one.
func (p *PrivateConn) session(ctx context.Context) (*session, error) {
	if p.current != nil && p.current.conn.Context().Err() == nil {
		return p.current, nil
	}
	p.Close()
	dialers := []func() (*dbus.Conn, error){
		func() (*dbus.Conn, error) { return p.dial(ctx, privateSocket) },
		func() (*dbus.Conn, error) {
			return connectBus(context.WithoutCancel(ctx), p.options.address(), p, p.countReceived())
		},
	}
	if p.options.Address != "" {
		dialers = dialers[1:]
	}
	var errs []error
	for _, dial := range dialers {
		conn, err := within(ctx, dial)
		if err == nil {
			p.current = newSession(conn, p.options.Group)

			return p.current, nil
		}
		errs = append(errs, err)
	}

	return nil, fmt.Errorf("%w: reach PID 1: %w", ErrNoBus, errors.Join(errs...))
}

// dial connects to a peer that is no bus, so it sends no Hello.
func (p *PrivateConn) dial(ctx context.Context, address string) (*dbus.Conn, error) {
	socket, err := busconn.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	resting := &restingSocket{ReadWriteCloser: socket, wrote: make(chan struct{})}
	stream := &busconn.Stream{WriteCloser: resting, In: bufio.NewReaderSize(resting, signalBuffer), Next: nextUsedMessage}
	conn, err := dbus.NewConn(stream, dbus.WithSignalHandler(p), p.countReceived())
	if err != nil {
		return nil, errors.Join(err, socket.Close())
	}
	if err := conn.Auth([]dbus.Auth{dbus.AuthExternal(strconv.Itoa(os.Getuid()))}); err != nil {
		_ = conn.Close()

		return nil, err
	}
	// PID 1 reads the end of the login together with what follows. A complete request among that waits until more arrives. So a long
	// message goes first, whose end arrives later.
	conn.Object(systemdName, systemdObject).Go(busName+".Peer.Ping", dbus.FlagNoReplyExpected, nil, strings.Repeat(" ", longerThanLogin))

	return conn, nil
}

// within opens a connection. It closes a connection that is only established after ctx has ended.
func within(ctx context.Context, open func() (*dbus.Conn, error)) (*dbus.Conn, error) {
	type opened struct {
		conn *dbus.Conn
		err  error
	}
	result := make(chan opened, 1) // buffered, so that the goroutine can end
	go func() {
		conn, err := open()
		result <- opened{conn, err}
	}()
	select {
	case o := <-result:
		return o.conn, o.err
	case <-ctx.Done():
		go func() {
			if o := <-result; o.conn != nil {
				_ = o.conn.Close()
			}
		}()

		return nil, ctx.Err()
	}
}

// Stop requests the stop of the units, which also prevents a restart by systemd. It does not wait
// for the replies; see [PrivateConn.LastRefusal].
func (p *PrivateConn) Stop(ctx context.Context, units []string) error {
	p.refused.Store(nil)

	return p.send(ctx, units, func(unit string) request {
		return managerRequest("StopUnit", unit, "replace")
	})
}

// Kill requests SIGKILL for every process of the units. It does not wait for the replies.
func (p *PrivateConn) Kill(ctx context.Context, units []string) error {
	return p.send(ctx, units, func(unit string) request { return killRequest(unit, "all") })
}

// Reboot requests a reboot that does not stop the units first. It does not wait for the reply.
func (p *PrivateConn) Reboot(ctx context.Context) error {
	return p.send(ctx, []string{""}, func(string) request {
		return managerRequest("Reboot")
	})
}

// LastRefusal returns the newest refused or unanswered request since the last Stop as a
// [*UnitError]. It returns nil if there is none. It is safe for concurrent use.
func (p *PrivateConn) LastRefusal() error {
	if refused := p.refused.Load(); refused != nil {
		return refused
	}

	return nil
}

// send sends one request for each unit. A goroutine reads the replies.
func (p *PrivateConn) send(ctx context.Context, units []string, newRequest func(unit string) request) error {
	s, err := p.session(ctx)
	if err != nil {
		return err
	}
	open, done := context.WithTimeout(context.WithoutCancel(ctx), answerLimit)
	calls := lists.Map(units, func(unit string) *dbus.Call { return s.begin(open, newRequest(unit)) })
	go p.readReplies(units, calls, done)
	if s.conn.Context().Err() != nil {
		p.Close()

		return fmt.Errorf("%w: send a request to PID 1: %w", ErrNoBus, dbus.ErrClosed)
	}

	return nil
}

// readReplies stores the newest refusal. Every call ends at answerLimit at the latest.
func (p *PrivateConn) readReplies(units []string, calls []*dbus.Call, done func()) {
	defer done()
	for i, call := range calls {
		<-call.Done
		// A unit that is not loaded has no processes, nor has one such as a target.
		if call.Err != nil && !isRemote(call.Err, systemdName+".NoSuchUnit", busName+".Error.NotSupported") {
			p.refused.Store(newUnitError(units[i], call.Err))
		}
	}
}
