package units

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/godbus/dbus/v5"
	"golang.org/x/sync/semaphore"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/linux/busconn"
)

const (
	busName   = "org.freedesktop.DBus"
	busObject = "/org/freedesktop/DBus"

	callTimeout    = 10 * time.Second
	dialTimeout    = 10 * time.Second
	initialBackoff = 50 * time.Millisecond
	maxBackoff     = 2 * time.Second

	// maxOpenCalls bounds the calls in flight, because dbus-daemon refuses the 129th of a connection. One task gets callsPerBatch of them.
	maxOpenCalls  = 120
	callsPerBatch = 32
)

// Options configure Driver, System and PrivateConn.
type Options struct {
	// Address of the bus. If it is empty, $DBUS_SYSTEM_BUS_ADDRESS or else the default socket is
	// used.
	Address string
	// Logger receives the loss and the return of the connection. Nil discards them.
	Logger *slog.Logger
	// Group is the [[group]] whose level targets are meant, or empty.
	Group string
}

func (o Options) address() string { return busconn.Address(o.Address) }

func (o Options) logger() *slog.Logger { return cmp.Or(o.Logger, slog.New(slog.DiscardHandler)) }

// link keeps one private connection to the bus and replaces it when it breaks. run owns the
// connection. Safe for concurrent use.
type link struct {
	options Options
	// peer is the well-known name whose owner's signals are accepted.
	peer string
	// matches are the match rules to add on each connection.
	matches [][]dbus.MatchOption
	// onSignal receives the peer's signals on the reading goroutine. It must not block.
	onSignal func(signal *dbus.Signal)
	// ready prepares each new connection before session returns it. It is called again when the
	// peer's name gets a new owner. It runs on run's goroutine.
	ready func(ctx context.Context, s *session) error
	// ends outlasts the connections. It stays empty unless onSignal fills it.
	ends *endWatch
	// lender, unless nil, is the link whose connection this one uses. It has the same peer and matches.
	lender *link

	mu        sync.Mutex
	current   *session
	connected chan struct{} // closed and replaced when current is set
	lastErr   error
}

// session is one connection to the bus. done is closed when the connection has ended.
type session struct {
	// group is that of the options.
	group string
	conn  *dbus.Conn
	watch *watcher
	ends  *endWatch
	// openCalls belongs to conn, as do matches, which has the rules that the bus has accepted.
	openCalls *semaphore.Weighted
	matches   *sync.Map
}

func newSession(conn *dbus.Conn, group string) *session {
	return &session{conn: conn, group: group, openCalls: semaphore.NewWeighted(maxOpenCalls), matches: new(sync.Map)}
}

// addMatch adds each rule once, because the bus limits their number, and a group may start many times.
func (s *session) addMatch(ctx context.Context, rule ...dbus.MatchOption) error {
	key := fmt.Sprint(rule)
	if _, exists := s.matches.Load(key); exists {
		return nil
	}
	err := s.conn.AddMatchSignalContext(ctx, rule...)
	if err == nil {
		s.matches.Store(key, true)
	}

	return err
}

func (s *session) done() <-chan struct{} { return s.conn.Context().Done() }

func newLink(options Options, peer string) *link {
	return &link{options: options, peer: peer, ends: newEndWatch(), connected: make(chan struct{})}
}

// run connects until ctx ends. The delay between attempts grows up to maxBackoff.
func (l *link) run(ctx context.Context) error {
	log := l.options.logger().With(slog.String("peer", l.peer))
	delay := initialBackoff
	for {
		lifetime, disconnect := context.WithCancel(ctx)
		s, err := l.connect(lifetime)
		if err == nil {
			delay = initialBackoff
			l.set(s, nil)
			log.DebugContext(ctx, "bus connected")
			l.watchConnection(ctx, s, log)
			l.set(nil, errLost)
		} else {
			l.set(nil, err)
			log.WarnContext(ctx, "bus not reachable", slog.Any("error", err), slog.Duration("again_in", delay))
		}
		disconnect()
		if !async.Sleep(ctx, delay) {
			return nil
		}
		delay = min(2*delay, maxBackoff)
	}
}

// watchConnection waits for the end of a connection. Meanwhile it prepares the connection again for
// each new owner of the peer's name.
func (l *link) watchConnection(ctx context.Context, s *session, log *slog.Logger) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.done():
			log.WarnContext(ctx, "bus connection lost")

			return
		case <-s.watch.ownerChangedSignal:
			if err := l.ready(ctx, s); err != nil {
				log.WarnContext(ctx, "peer does not answer", slog.Any("error", err))
			}
		}
	}
}

func (l *link) set(s *session, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.current = s
	l.lastErr = err
	if s != nil {
		close(l.connected)
		l.connected = make(chan struct{})
	}
}

// session returns the current connection, and waits for one until ctx ends.
func (l *link) session(ctx context.Context) (*session, error) {
	for {
		s, connected, _ := l.status()
		if s != nil && s.conn.Context().Err() == nil {
			return s, nil
		}
		select { // there is none, or run has not yet noticed that it ended
		case <-ctx.Done():
			_, _, cause := l.status()

			return nil, fmt.Errorf("%w: %w; still retrying", ErrNoBus, cmp.Or(cause, ctx.Err()))
		case <-connected:
		}
	}
}

func (l *link) status() (current *session, connected chan struct{}, lastErr error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	return l.current, l.connected, l.lastErr
}

// connect returns a session that lasts until ctx ends.
func (l *link) connect(ctx context.Context) (*session, error) {
	l.ends.listenFrom(deaf)
	watch := &watcher{peer: l.peer, onSignal: l.onSignal, ends: l.ends, ownerChangedSignal: make(chan struct{}, 1)}
	ctx, cancel := context.WithCancel(ctx)
	timeout := time.AfterFunc(dialTimeout, cancel)
	s, err := l.open(ctx, watch)
	if err != nil {
		cancel()

		return nil, fmt.Errorf("connect to %s: %w; see systemctl status dbus.service", l.options.address(), err)
	}
	s.watch = watch
	s.ends = l.ends
	if err = l.prepare(ctx, s); err == nil && !timeout.Stop() {
		err = fmt.Errorf("connect to %s: %w", l.options.address(), context.DeadlineExceeded)
	}
	if err != nil {
		cancel()

		return nil, err
	}

	return s, nil
}

// open gives the signals of a connection to watch until ctx ends. That also closes the connection, unless it is the lender's.
func (l *link) open(ctx context.Context, watch *watcher) (*session, error) {
	if l.lender == nil {
		conn, err := connectBus(ctx, l.options.address(), watch)

		return newSession(conn, l.options.Group), err
	}
	lent, err := l.lender.session(ctx)
	if err != nil {
		return nil, err
	}
	lent.watch.borrowers.Store(watch, true)
	context.AfterFunc(ctx, func() { lent.watch.borrowers.Delete(watch) })
	own := *lent
	own.group = l.options.Group

	return &own, nil
}

func (l *link) prepare(ctx context.Context, s *session) error {
	own := []dbus.MatchOption{
		dbus.WithMatchSender(busName), dbus.WithMatchInterface(busName),
		dbus.WithMatchMember("NameOwnerChanged"), dbus.WithMatchArg(0, l.peer),
	}
	for _, match := range append([][]dbus.MatchOption{own}, l.matches...) {
		if err := s.addMatch(ctx, match...); err != nil {
			return fmt.Errorf("listen to %s: %w", l.peer, err)
		}
	}
	var owner string
	err := s.call(ctx, object{busName, busObject}, busName+".GetNameOwner", l.peer).Store(&owner)
	if err != nil && s.conn.Context().Err() != nil {
		return fmt.Errorf("find the owner of %s: %w", l.peer, err)
	}
	s.watch.setOwner(owner) // "" without an owner; a signal reports the next one

	return l.ready(ctx, s)
}

// object identifies a D-Bus object by the bus name of its owner and its path.
type object struct {
	destination string
	path        dbus.ObjectPath
}

// call calls a method and waits for the reply, for at most callTimeout.
func (s *session) call(ctx context.Context, to object, method string, args ...any) *dbus.Call {
	return s.callBatch(ctx, []request{{to, method, args}})[0]
}

// call is session.call on the current connection, for which it waits.
func (l *link) call(ctx context.Context, to object, method string, args ...any) *dbus.Call {
	s, err := l.session(ctx)
	if err != nil {
		return &dbus.Call{Err: err}
	}

	return s.call(ctx, to, method, args...)
}

// isRemote reports whether err is a D-Bus error with one of the names.
func isRemote(err error, names ...string) bool {
	remote, ok := errors.AsType[dbus.Error](err)

	return ok && slices.Contains(names, remote.Name)
}

// request is one method call for callAll.
type request struct {
	to     object
	method string
	args   []any
}

func managerRequest(method string, args ...any) request {
	return request{managerObject(), systemdManager + "." + method, args}
}

func propertyRequest(unit, iface, name string) request {
	return request{unitObject(unit), propertiesGet, []any{iface, name}}
}

// callAll makes the calls in batches and returns them in the order of the requests.
func (s *session) callAll(ctx context.Context, requests []request) []*dbus.Call {
	calls := make([]*dbus.Call, 0, len(requests))
	for batch := range slices.Chunk(requests, callsPerBatch) {
		calls = append(calls, s.callBatch(ctx, batch)...)
	}

	return calls
}

func (s *session) callBatch(ctx context.Context, requests []request) []*dbus.Call {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if err := s.openCalls.Acquire(ctx, int64(len(requests))); err != nil {
		return slices.Repeat([]*dbus.Call{{Err: err}}, len(requests))
	}
	// The bus counts a call until its reply, even if the caller has given up.
	calls := lists.Map(requests, func(r request) *dbus.Call { return s.begin(context.WithoutCancel(ctx), r) })
	replies := make(chan []*dbus.Call, 1)
	go func() {
		defer s.openCalls.Release(int64(len(calls)))
		replies <- lists.Map(calls, func(call *dbus.Call) *dbus.Call { return <-call.Done })
	}()
	select {
	case calls := <-replies:
		return calls
	case <-ctx.Done():
		return slices.Repeat([]*dbus.Call{{Err: ctx.Err()}}, len(requests))
	}
}

// begin sends a request and does not wait for the reply.
func (s *session) begin(ctx context.Context, r request) *dbus.Call {
	return s.conn.Object(r.to.destination, r.to.path).GoWithContext(ctx, r.method, 0, make(chan *dbus.Call, 1), r.args...)
}

// broken reports whether err comes from the connection or a missing reply. The result of the
// request is then unknown.
func (s *session) broken(err error) bool {
	if s.conn.Context().Err() != nil || errors.Is(err, dbus.ErrClosed) || errors.Is(err, context.DeadlineExceeded) {
		return true
	}
	if _, failed := errors.AsType[*net.OpError](err); failed { // a write can fail before the connection counts as closed
		return true
	}

	return isRemote(err, busName+".Error.NoReply", busName+".Error.Disconnected", busName+".Error.NameHasNoOwner",
		busName+".Error.ServiceUnknown")
}

// watcher is the signal handler of one connection. It passes on only the signals that the owner of
// the peer's name sent. It runs on the reading goroutine, so all signals sent before a reply are
// handled before the caller gets the reply.
type watcher struct {
	peer     string
	onSignal func(signal *dbus.Signal)
	ends     *endWatch
	// ownerChangedSignal has capacity 1 and receives when the peer's name has a new owner. It is
	// never closed.
	ownerChangedSignal chan struct{}
	// borrowers has the watchers of the links that use this connection too, as keys.
	borrowers sync.Map

	mu              sync.Mutex
	owner           string
	ownerFromSignal bool // a NameOwnerChanged is newer than a reply to GetNameOwner
}

func (w *watcher) setOwner(owner string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.ownerFromSignal {
		w.owner = owner
	}
}

// DeliverSignal implements dbus.SignalHandler.
func (w *watcher) DeliverSignal(_, _ string, signal *dbus.Signal) {
	detach(signal)
	w.deliver(signal)
	for borrower := range w.borrowers.Range {
		borrower.(*watcher).deliver(signal)
	}
}

func (w *watcher) deliver(signal *dbus.Signal) {
	if signal.Sender == busName {
		w.ownerChanged(signal)

		return
	}
	w.mu.Lock()
	trusted := w.owner != "" && signal.Sender == w.owner
	w.mu.Unlock()
	if trusted && w.onSignal != nil {
		w.onSignal(signal)
	}
}

// detach copies the path and the texts of a signal. godbus cuts them from a buffer of 4 KiB, all of which each would keep alive.
func detach(signal *dbus.Signal) {
	signal.Path = dbus.ObjectPath(strings.Clone(string(signal.Path)))
	for i, value := range signal.Body {
		if text, isText := value.(string); isText {
			signal.Body[i] = strings.Clone(text)
		}
	}
}

func (w *watcher) ownerChanged(signal *dbus.Signal) {
	name, _ := argument[string](signal, 0)
	after, ok := argument[string](signal, 2)
	if signal.Name != busName+".NameOwnerChanged" || !ok || name != w.peer {
		return
	}
	w.ends.listenFrom(deaf) // systemd sends no signals during a daemon-reexec
	w.mu.Lock()
	w.owner = after
	w.ownerFromSignal = true
	w.mu.Unlock()
	if after != "" {
		async.Wake(w.ownerChangedSignal)
	}
}
