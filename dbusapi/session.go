package dbusapi

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// session is one connection of the server with its goroutines. The reader puts calls into the call
// queue in the order of the messages. The workers run them, and the sender sends the messages of
// the send queue.
type session struct {
	server    *Server
	conn      *dbus.Conn
	callQueue *callQueue
	sendQueue *sendQueue
	cancel    context.CancelFunc
	group     sync.WaitGroup
}

// newSession connects and starts to serve. It does not request the name.
func newSession(ctx context.Context, server *Server) (*session, error) {
	s := &session{server: server, callQueue: newCallQueue(), sendQueue: newSendQueue()}
	conn, transport, err := connectBus(ctx, server.address, maxServerReply, s.takeDone,
		dbus.WithIncomingInterceptor(s.intercept),
		dbus.WithSignalHandler(s),
		dbus.WithHandler(noObjects{}),
	)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoBus, err)
	}
	s.conn = conn
	runCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s.cancel = cancel
	s.group.Go(func() { s.sendQueue.run(runCtx, transport, server.log) })
	// One rule reports all clients that disconnect. It must exist before the first call.
	err = conn.AddMatchSignalContext(ctx,
		dbus.WithMatchSender(driverName), dbus.WithMatchInterface(driverName),
		dbus.WithMatchMember("NameOwnerChanged"), dbus.WithMatchArg(2, ""))
	if err != nil {
		s.stop()

		return nil, fmt.Errorf("watch for disconnected clients: %w", err)
	}
	for range workers {
		s.group.Go(func() { s.runJobs(runCtx) })
	}

	return s, nil
}

// stop closes the connection and returns when all its goroutines have ended.
func (s *session) stop() {
	s.callQueue.close()
	s.cancel()
	_ = s.conn.Close()
	s.group.Wait()
}

func (s *session) requestName(ctx context.Context) error {
	name := s.server.busName
	if name != BusName {
		if err := s.conn.BusObject().CallWithContext(ctx, driverName+".RequestName", 0, names.GroupBus, uint32(0)).Err; err != nil {
			return fmt.Errorf("request bus name %s: %w", names.GroupBus, err)
		}
	}
	var reply uint32
	err := s.conn.BusObject().CallWithContext(ctx, driverName+".RequestName", 0,
		name, uint32(dbus.NameFlagDoNotQueue)).Store(&reply)
	switch {
	case err != nil:
		return fmt.Errorf("request bus name %s: %w", name, err)
	case dbus.RequestNameReply(reply) != dbus.RequestNameReplyPrimaryOwner:
		return fmt.Errorf("request bus name %s: %w: stop it first", name, ErrNameTaken)
	default:
		return nil
	}
}

// names returns all names on the bus.
func (s *session) names(ctx context.Context) (list []string, err error) {
	err = s.conn.BusObject().CallWithContext(ctx, driverName+".ListNames", 0).Store(&list)

	return list, err
}

// intercept takes the calls from godbus, which would run each in its own goroutine and lose their
// order. It runs on the reading goroutine, and waits only for room for the error Busy.
func (s *session) intercept(message *dbus.Message) {
	if message.Type != dbus.TypeMethodCall {
		return
	}
	c := newCall(message)
	message.Type = 0 // godbus ignores messages without a type
	if c.sender != "" {
		s.queueCall(c)
	}
}

// takeDone takes the answers to callbacks before godbus decodes them, like intercept.
func (s *session) takeDone(message []byte) bool {
	c := decodeDone(message)
	if c != nil {
		s.queueCall(c)
	}

	return c != nil
}

func (s *session) queueCall(c *call) {
	if err := s.callQueue.put(c); err != nil && c.wantsReply() {
		s.sendQueue.reply(c.failure(err))
	}
}

// DeliverSignal implements dbus.SignalHandler. It runs on the reading goroutine.
func (s *session) DeliverSignal(iface, name string, signal *dbus.Signal) {
	if signal.Sender != driverName || iface != driverName || name != "NameOwnerChanged" || len(signal.Body) != 3 {
		return
	}
	vanished, _ := signal.Body[0].(string)
	if signal.Body[2] == "" && strings.HasPrefix(vanished, ":") {
		s.callQueue.queueDisconnect(vanished)
	}
}

// noObjects is the object handler for godbus. It has no objects, because intercept takes all calls.
type noObjects struct{}

// LookupObject implements dbus.Handler.
func (noObjects) LookupObject(dbus.ObjectPath) (dbus.ServerObject, bool) { return nil, false }

// runJobs runs jobs until the call queue is closed.
func (s *session) runJobs(ctx context.Context) {
	for {
		p, next, open := s.callQueue.next()
		if !open {
			return
		}
		s.runJob(ctx, p, next)
		s.callQueue.done(p, next)
		runtime.Gosched() // the agent runs on one CPU, and its event loop goes first
	}
}

// runJob runs one job. A panic fails only the call, because a client might be able to cause it
// repeatedly.
func (s *session) runJob(ctx context.Context, p *callerQueue, next job) {
	defer func() {
		if panicValue := recover(); panicValue != nil {
			s.server.log.ErrorContext(ctx, "panic in a bus call", "panic", panicValue)
			if next.call != nil {
				s.answer(next.call, nil, fmt.Errorf("internal error: %v", panicValue))
			}
		}
	}()
	switch {
	case next.vanished:
		if client := levels.ClientID(p.name); s.server.unwatchClient(client) && s.isBusAlive(ctx) {
			s.server.backend.ClientVanished(client)
		}
	case next.granted != nil:
		s.execute(ctx, p, next.call, next.granted)
	default:
		s.prepareAndRun(ctx, p, next.call)
	}
}

// isBusAlive reports whether the bus still answers after a client has disconnected. A bus that
// stops disconnects its clients one by one. They have not failed then.
func (s *session) isBusAlive(ctx context.Context) bool {
	callCtx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	err := s.conn.BusObject().CallWithContext(callCtx, driverName+".GetId", 0).Err

	return err == nil || errors.Is(callCtx.Err(), context.DeadlineExceeded)
}

// prepareAndRun checks a call and runs it, or asks polkit first.
func (s *session) prepareAndRun(ctx context.Context, p *callerQueue, c *call) {
	if c.reads() {
		publishCtx, cancel := context.WithTimeout(ctx, backendTimeout)
		s.server.backend.WaitPublished(publishCtx)
		cancel()
	}
	prepared, err := s.server.objects.prepare(c)
	if err != nil {
		s.answer(c, nil, err)

		return
	}
	s.admit(ctx, p, c, &prepared)
}

// execute runs an authorized call and sends the reply.
func (s *session) execute(ctx context.Context, p *callerQueue, c *call, prepared *preparedCall) {
	runCtx, cancel := context.WithTimeout(context.WithValue(ctx, callerKey{}, caller{s, p}), methodTimeout(c.member))
	defer cancel()
	s.noteAllowed(runCtx, p, c, prepared)
	if prepared.isSlow && c.wantsReply() { // a client that gives up on a lost node must not hold up the next slow call
		defer context.AfterFunc(p.connection, cancel)()
	}
	values, err := prepared.run(runCtx)
	s.answer(c, values, err)
}

// answer sends the reply to a call if the caller expects one.
func (s *session) answer(c *call, values []any, err error) {
	switch {
	case !c.wantsReply():
	case err != nil:
		s.sendQueue.reply(c.failure(err))
	case len(values) == 0:
		s.sendQueue.reply(encodeEmptyReply(c))
	default:
		s.sendQueue.reply(c.reply(values))
	}
}

// identify reads the credentials of a client at its first call.
func (s *session) identify(ctx context.Context, p *callerQueue) error {
	if p.identity.known {
		return nil
	}
	callCtx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	uid, pid, err := s.credentials(callCtx, p.name)
	if err != nil {
		return fmt.Errorf("%w: %v", errUnidentified, err) //nolint:errorlint // the caller must not match the cause
	}
	p.identity.known = true
	p.identity.uid = uid
	p.identity.pid = pid
	p.identity.unitTries = maxUnitTries

	return nil
}

// caller identifies the client of the running call. execute puts it into the context.
type caller struct {
	session *session
	queue   *callerQueue
}

type callerKey struct{}

// callerIdentity returns the identity of the connection whose call runs.
func callerIdentity(ctx context.Context) *identity {
	return &ctx.Value(callerKey{}).(caller).queue.identity
}

// callerUnit returns the systemd unit of the caller, or "" if it is unknown.
func callerUnit(ctx context.Context) string {
	id := callerIdentity(ctx)
	if id.unitTries > 0 {
		callCtx, cancel := context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
		unit, err := ctx.Value(callerKey{}).(caller).session.unitOf(callCtx, id.pid)
		id.unit = unit
		id.unitTries--
		if err == nil {
			id.unitTries = 0
		}
	}

	return id.unit
}

// callerText describes the caller for status and journal.
func callerText(ctx context.Context) string { return fmt.Sprintf("uid %d", callerIdentity(ctx).uid) }
