package link

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/witness"
)

// session is one connection of a node.
type session struct {
	*Link

	conn   *Conn
	dialed witness.Target
	secret witness.Secret
	// heardAt is the time of the last frame, or nil.
	heardAt atomic.Pointer[time.Time]
	// isAwaiting means that a frame was sent after the last one arrived. overdue runs meanwhile.
	isAwaiting atomic.Bool
	overdue    *time.Timer
	// next is the session that replaces this one, or nil. It is valid after run.
	next *session
}

// dial opens a session.
func (l *Link) dial(ctx context.Context, target witness.Target) (*session, error) {
	l.mu.Lock()
	secrets := l.memory.Secrets
	l.mu.Unlock()
	conn, secret, err := Dial(ctx, target, secrets)
	if err != nil {
		return nil, err
	}
	overdue := time.NewTimer(0)
	overdue.Stop()

	return &session{Link: l, conn: conn, dialed: target, secret: secret, overdue: overdue}, nil
}

// run returns why the connection has ended.
func (s *session) run(ctx context.Context) error {
	var writing sync.WaitGroup
	defer writing.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, s.conn.Close)
	for len(s.frames) > 0 { // they have waited for an unknown time
		<-s.frames
	}
	writing.Go(func() {
		defer s.conn.Close()
		s.write(ctx)
	})
	writing.Go(func() { s.replaceIfDead(ctx) })
	for {
		frame, err := s.conn.Read(s.settings().SilenceTimeout())
		if err != nil {
			return err
		}
		s.heardAt.Store(new(time.Now()))
		s.overdue.Stop()
		s.isAwaiting.Store(false)
		if frame.Kind == witness.KindStatus {
			s.confirm(frame.Status)
		}
		s.report(ctx, witness.Event{ID: s.dialed.ID, Frame: frame, Contact: witness.ContactOpen})
	}
}

// replaceIfDead races a new connection against an overdue answer. A NAT or firewall that has forgotten a connection drops its packets
// in silence, but lets a new one pass. On a link that is only slow, the ping returns before the handshake ends.
func (s *session) replaceIfDead(ctx context.Context) {
	for {
		select {
		case <-s.overdue.C:
		case <-ctx.Done():
			return
		}
		heardAt := s.heardAt.Load()
		s.Send(witness.Frame{Kind: witness.KindPing}) // not every frame has an answer
		if !async.Sleep(ctx, s.settings().AnswerTimeout()/2) {
			return
		}
		if heardAt != s.heardAt.Load() {
			continue
		}
		switch next, err := s.dial(ctx, s.dialed); {
		case err != nil: // SilenceTimeout ends this session
		case heardAt != s.heardAt.Load():
			next.conn.Close()
		default:
			s.next = next
			s.conn.Close()

			return
		}
	}
}

// send writes a frame, and awaits an answer if the witness has ever given one.
func (s *session) send(frame *witness.Frame) error {
	if s.heardAt.Load() != nil && s.isAwaiting.CompareAndSwap(false, true) {
		s.overdue.Reset(s.settings().AnswerTimeout())
	}

	return s.conn.Write(frame)
}

func (s *session) settings() witness.Hello {
	s.mu.Lock()
	defer s.mu.Unlock()

	return s.target.Hello
}

func (s *session) confirm(status *witness.Status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.keys != nil && s.target.ID == s.dialed.ID && s.memory.Confirm(s.keys, s.secret, status) {
		async.Wake(s.unsaved)
	}
}

// write sends frames until one fails or ctx ends.
func (s *session) write(ctx context.Context) {
	idle := time.NewTimer(s.settings().SilenceTimeout() / 2)
	defer idle.Stop()
	for err := s.greet(); err == nil; {
		select {
		case frame := <-s.frames:
			err = s.send(&frame)
		case <-s.changed:
			err = s.greet()
		case <-idle.C:
			err = s.ping(idle)
		case <-ctx.Done():
			return
		}
	}
}

func (s *session) greet() error {
	s.mu.Lock()
	hello := s.target.Hello
	hello.Seen = s.memory.Seen
	s.mu.Unlock()
	if err := s.conn.Write(&witness.Frame{Kind: witness.KindHello, Hello: &hello}); err != nil {
		return err
	}

	return s.rekey()
}

// rekey replaces a credential that the keyring no longer yields. The witness closes the connection when it has saved the new one.
func (s *session) rekey() error {
	if keys := s.Keys(); keys != nil && !keys.Has(s.secret) && s.mayRekey.Load() {
		return s.conn.Write(new(keys.Rekey()))
	}

	return nil
}

// ping asks for a frame if none has arrived for half of the timeout, and sets the timer for the next time.
func (s *session) ping(idle *time.Timer) error {
	interval := s.settings().SilenceTimeout() / 2
	if at := s.heardAt.Load(); at != nil && time.Since(*at) < interval {
		idle.Reset(interval - time.Since(*at))

		return s.rekey()
	}
	idle.Reset(interval)
	if err := s.send(&witness.Frame{Kind: witness.KindPing}); err != nil {
		return err
	}

	return s.rekey()
}
