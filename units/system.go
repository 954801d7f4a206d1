package units

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/levels"
)

const (
	loginName    = "org.freedesktop.login1"
	loginManager = loginName + ".Manager"
	loginUnit    = "systemd-logind.service"

	// inhibitInterval is the interval between attempts to take a missing inhibitor.
	inhibitInterval = time.Second
)

func loginObject() object { return object{loginName, "/org/freedesktop/login1"} }

// System reads the state of logind and PID 1, and shuts the system down. [System.Run] must be
// running. Safe for concurrent use.
type System struct {
	link *link
	// announced has capacity 1, because only the first announcement counts. It is never closed.
	announced chan levels.Mode
	// taking has capacity 1 and is full while an inhibitor is requested, so that only one is taken.
	// It is never closed.
	taking chan struct{}
	// wanting has capacity 1 and starts the attempts of retake. It is never closed.
	wanting chan struct{}

	mu sync.Mutex
	// wanted reports whether the inhibitor should be held. lock is the inhibitor, or nil if it is
	// not held.
	wanted bool
	lock   *os.File
	// lockStale reports whether logind or the bus was restarted after the lock was taken.
	lockStale bool
	// kind is the type from PrepareForShutdownWithMetadata, for the signal that follows it.
	kind string
	// keep is that of KeepInhibitor, and isKept reports that it has the lock. A pointer keeps System comparable.
	keep   *func(*os.File)
	isKept bool
}

// NewSystem returns a System that is not connected yet.
func NewSystem(options Options) *System {
	s := &System{
		link: newLink(options, loginName), announced: make(chan levels.Mode, 1),
		taking: make(chan struct{}, 1), wanting: make(chan struct{}, 1),
	}
	s.link.onSignal = s.handleSignal
	s.link.ready = s.renew
	for _, member := range []string{"PrepareForShutdown", "PrepareForShutdownWithMetadata"} {
		s.link.matches = append(s.link.matches, []dbus.MatchOption{
			dbus.WithMatchSender(loginName), dbus.WithMatchInterface(loginManager), dbus.WithMatchMember(member),
		})
	}

	return s
}

// Run keeps the connection and a requested inhibitor until ctx ends. Then it releases the inhibitor,
// unless that is kept for the next process, and returns nil.
func (s *System) Run(ctx context.Context) error {
	defer func() { _ = s.closeLock(true) }()
	retryCtx, stop := context.WithCancel(ctx)
	var retry sync.WaitGroup
	retry.Go(func() { s.retake(retryCtx) })
	err := s.link.run(ctx)
	stop()
	retry.Wait()

	return err
}

// ShutdownAnnounced receives the mode when logind prepares for a shutdown. The logind of systemd
// 252 announces no mode, so it is read separately. Without a reply it counts as a reboot; logind
// still performs the right one. The channel has capacity 1 and is never closed.
func (s *System) ShutdownAnnounced() <-chan levels.Mode { return s.announced }

// handleSignal handles a signal of logind. It ignores signals with arguments of unexpected types.
func (s *System) handleSignal(signal *dbus.Signal) {
	begins, ok := argument[bool](signal, 0)
	if !ok {
		return
	}
	switch signal.Name {
	case loginManager + ".PrepareForShutdownWithMetadata":
		kind := ""
		if metadata, ok := argument[propertyValues](signal, 1); ok && begins {
			kind, _ = metadata["type"].Value().(string)
		}
		s.mu.Lock()
		s.kind = kind
		s.mu.Unlock()
	case loginManager + ".PrepareForShutdown":
		if begins {
			s.announce()
		}
	}
}

func (s *System) announce() {
	s.mu.Lock()
	kind := s.kind
	s.setKept(true)
	s.mu.Unlock()
	if kind != "" {
		async.Offer(s.announced, modeOf(kind))

		return
	}
	// A call on the reading goroutine would never get its reply.
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), scheduledTimeout)
		defer cancel()
		async.Offer(s.announced, modeOf(s.scheduled(ctx)))
	}()
}

// scheduledTimeout bounds the call that delays an announcement without a mode.
const scheduledTimeout = time.Second

// scheduled returns the type of the scheduled shutdown, or "".
func (s *System) scheduled(ctx context.Context) string {
	value, err := property[[]any](ctx, s.link, loginObject(), loginManager, "ScheduledShutdown")
	if err != nil || len(value) == 0 {
		return ""
	}
	kind, _ := value[0].(string)

	return kind
}

// modeOf converts a shutdown type of logind. Every type after which the system starts again is a
// reboot.
func modeOf(kind string) levels.Mode {
	switch kind {
	case "poweroff", "dry-poweroff":
		return levels.ModePoweroff
	case "halt", "dry-halt":
		return levels.ModeHalt
	default:
		return levels.ModeReboot
	}
}

// PreparingForShutdown reports whether a shutdown is in progress.
func (s *System) PreparingForShutdown(ctx context.Context) (bool, error) {
	return property[bool](ctx, s.link, loginObject(), loginManager, "PreparingForShutdown")
}

// InhibitDelay returns the InhibitDelayMaxSec= that logind has loaded.
func (s *System) InhibitDelay(ctx context.Context) (time.Duration, error) {
	usec, err := property[uint64](ctx, s.link, loginObject(), loginManager, "InhibitDelayMaxUSec")

	return time.Duration(min(usec, uint64(math.MaxInt64/time.Microsecond))) * time.Microsecond, err
}

// Inhibit takes the delay inhibitor and holds it until Release, even after a restart of logind or
// the bus. It is idempotent. After an error it is retried in the background.
func (s *System) Inhibit(ctx context.Context) error {
	s.mu.Lock()
	s.wanted = true
	s.mu.Unlock()
	if !s.startRetake() {
		return nil
	}
	if _, err := s.link.session(ctx); err != nil {
		return fmt.Errorf("take the delay inhibitor: %w", err)
	}

	return s.take(ctx)
}

// missing reports whether the inhibitor should be held but is not, or may be unknown to a restarted
// logind.
func (s *System) missing() bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	return s.wanted && (s.lock == nil || s.lockStale)
}

// take requests an inhibitor, unless another goroutine just got one. The request outlasts ctx, so that a late reply has an owner.
func (s *System) take(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	done := make(chan error, 1) // buffered, because the caller may be gone
	select {
	case s.taking <- struct{}{}:
		go func() {
			defer func() { <-s.taking }()
			done <- s.request(s.link.options.address())
		}()
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("take the delay inhibitor: %w", ctx.Err())
	}
}

// request gets a missing inhibitor from logind, and releases an old one afterwards.
func (s *System) request(address string) error {
	if !s.missing() {
		return nil
	}
	lock, err := callForDescriptor(address, loginObject(), loginManager+".Inhibit",
		"shutdown", inhibitorOwner, "cluster services are stopped in order first", "delay")
	if err != nil {
		return fmt.Errorf("take the delay inhibitor: %w", err)
	}
	s.mu.Lock()
	old := s.lock
	if s.wanted {
		s.setKept(false)
		s.lock = lock
		s.lockStale = false
	} else {
		old = lock
	}
	s.mu.Unlock()
	if old != nil {
		_ = old.Close() // logind sees the end of the pipe in any case
	}

	return nil
}

// Release releases the inhibitor. It is idempotent.
func (s *System) Release() error {
	return s.closeLock(false)
}

func (s *System) closeLock(mayStayKept bool) error {
	s.mu.Lock()
	s.setKept(s.isKept && mayStayKept)
	lock := s.lock
	s.wanted = false
	s.lock = nil
	s.mu.Unlock()
	if lock == nil {
		return nil
	}
	if err := lock.Close(); err != nil {
		return fmt.Errorf("release the delay inhibitor: %w", err)
	}

	return nil
}

// renew takes a new inhibitor on a new connection or after a restart of logind. Without a reply the
// old one is kept, because a running logind that has left the bus still honors it.
func (s *System) renew(ctx context.Context, _ *session) error {
	s.mu.Lock()
	s.kind = ""
	s.lockStale = true
	s.mu.Unlock()
	if !s.startRetake() {
		return nil
	}
	if err := s.take(ctx); err != nil {
		s.link.options.logger().WarnContext(ctx, "inhibitor not renewed", slog.Any("error", err))
	}

	return nil
}

// startRetake lets retake take the inhibitor if the caller fails to. It reports whether it is missing.
func (s *System) startRetake() bool {
	if !s.missing() {
		return false
	}
	async.Wake(s.wanting)

	return true
}

// retake periodically requests an inhibitor while one is missing.
func (s *System) retake(ctx context.Context) {
	for {
		select {
		case <-s.wanting:
		case <-ctx.Done():
			return
		}
		for s.missing() {
			if !async.Sleep(ctx, inhibitInterval) {
				return
			}
			if _, err := s.link.session(ctx); err == nil {
				_ = s.take(ctx) // retried after inhibitInterval
			}
		}
	}
}

// The steps of End, as passed to report.
const (
	stepLogind = "login1"
	stepTarget = "target"
	stepForce  = "force"

	loginTimeout  = 3 * time.Second
	targetTimeout = 5 * time.Second
)

// End shuts the system down in the given mode. It asks logind first. If logind does not accept
// within three seconds, PID 1 starts the target of the mode. If that is refused, PID 1 ends the
// system without stopping units.
//
// End returns nil when one step was accepted. It passes each attempted step to report, with its
// error or nil. It returns levels.ErrInvalid for a mode that does not end the system.
func (s *System) End(ctx context.Context, mode levels.Mode, report func(step string, err error)) error {
	return s.end(ctx, mode, report, true)
}

// EndAtOnce is End without logind, and so waits for no inhibitor. It ends logind first, whose pending or scheduled reboot would race with
// a power-off.
func (s *System) EndAtOnce(ctx context.Context, mode levels.Mode, report func(step string, err error)) error {
	for _, r := range []request{
		{loginObject(), loginManager + ".CancelScheduledShutdown", nil}, // a new logind would load it
		managerRequest("StopUnit", loginUnit, "replace"),                // the job may run late, but keeps systemd from restarting it
		managerRequest("KillUnit", loginUnit, "main", int32(syscall.SIGKILL)),
	} {
		_ = s.step(ctx, loginTimeout, r)
	}

	return s.end(ctx, mode, report, false)
}

func (s *System) end(ctx context.Context, mode levels.Mode, report func(step string, err error), asksLogind bool) error {
	calls, ok := endings()[mode]
	if !ok {
		return fmt.Errorf("%w: end the system by %s, want reboot, poweroff, halt, standalone or soft-reboot", levels.ErrInvalid, mode)
	}
	if report == nil {
		report = func(string, error) {}
	}
	steps := []struct {
		name  string
		limit time.Duration
		request
	}{
		{stepLogind, loginTimeout, request{loginObject(), loginManager + "." + calls.login, []any{calls.flags}}},
		{stepTarget, targetTimeout, managerRequest("StartUnit", calls.target, "replace-irreversibly")},
		{stepForce, targetTimeout, managerRequest(calls.force, calls.arguments...)},
	}
	if !asksLogind {
		steps = steps[1:]
	}
	var errs []error
	for _, step := range steps {
		err := s.step(ctx, step.limit, step.request)
		report(step.name, err)
		if err == nil {
			return nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", step.name, err))
	}

	return fmt.Errorf("%s: %w", mode, errors.Join(errs...))
}

// step counts a shutdown that is already in progress as a success.
func (s *System) step(ctx context.Context, limit time.Duration, r request) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if err := s.link.call(ctx, r.to, r.method, r.args...).Err; !isRemote(err, loginName+".OperationInProgress") {
		return err
	}

	return nil
}

// endingCalls names the method or target for each of the three steps of [System.End].
type endingCalls struct {
	login, target, force string
	// flags belong to login, arguments to force.
	flags     uint64
	arguments []any
}

// softRebootFlag makes logind's RebootWithFlags a soft reboot.
const softRebootFlag = 4

// endings has the modes that end the system.
func endings() map[levels.Mode]endingCalls {
	reboot := endingCalls{login: "RebootWithFlags", target: "reboot.target", force: "Reboot"}

	return map[levels.Mode]endingCalls{
		levels.ModeReboot:     reboot,
		levels.ModeStandalone: reboot,
		levels.ModeSoftReboot: {"RebootWithFlags", softRebootUnit, "SoftReboot", softRebootFlag, []any{""}}, // a new root, or "" for the same
		levels.ModePoweroff:   {login: "PowerOffWithFlags", target: "poweroff.target", force: "PowerOff"},
		levels.ModeHalt:       {login: "HaltWithFlags", target: "halt.target", force: "Halt"},
	}
}
