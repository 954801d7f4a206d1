package cli

import (
	"context"
	"sync"
	"time"
)

const (
	// NoticeDelay is how long a command waits before it says for what.
	NoticeDelay = 2 * time.Second
	// noticeInterval is the least time between two notices of one wait, whose text may contain a countdown.
	noticeInterval = 10 * time.Second
)

type noticesKey struct{}

// notices passes the texts of a command's waits on, each once.
type notices struct {
	mu   sync.Mutex
	tell func(what string)
	told map[string]bool
}

// WithNotices returns a context in which a long wait calls tell, on another goroutine. With nil, all waits are silent.
func WithNotices(ctx context.Context, tell func(what string)) context.Context {
	return context.WithValue(ctx, noticesKey{}, &notices{tell: tell, told: map[string]bool{}})
}

// Wait is a time in which a command is blocked. It is safe for concurrent use.
type Wait struct {
	to *notices

	// to.mu guards these. timer is nil if the wait is silent or has ended.
	what  string
	timer *time.Timer
}

// BeginWait begins a wait. what continues "waiting for"; while it is empty, nothing is said.
func BeginWait(ctx context.Context, what string) *Wait {
	to, _ := ctx.Value(noticesKey{}).(*notices)
	if to == nil || to.tell == nil {
		return &Wait{to: &notices{}}
	}
	to.mu.Lock()
	defer to.mu.Unlock()
	w := &Wait{to: to, what: what}
	w.timer = time.AfterFunc(NoticeDelay, w.notify)

	return w
}

// Await is a wait for the length of one call.
func Await(ctx context.Context, what string, call func(context.Context) error) error {
	defer BeginWait(ctx, what).End()

	return call(ctx)
}

// Set replaces what the command waits for.
func (w *Wait) Set(what string) {
	w.to.mu.Lock()
	defer w.to.mu.Unlock()
	w.what = what
}

// End ends the wait. No notice of it follows.
func (w *Wait) End() {
	w.to.mu.Lock()
	defer w.to.mu.Unlock()
	if w.timer != nil {
		w.timer.Stop()
		w.timer = nil
	}
}

func (w *Wait) notify() {
	w.to.mu.Lock()
	defer w.to.mu.Unlock()
	switch {
	case w.timer == nil:
	case w.what == "" || w.to.told[w.what]:
		w.timer.Reset(NoticeDelay)
	default:
		w.to.told[w.what] = true
		w.to.tell(w.what)
		w.timer.Reset(noticeInterval)
	}
}
