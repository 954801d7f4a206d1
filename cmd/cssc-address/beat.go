package main

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
)

// earlyMargin is how much too early a wait may end. The timer's clock is not that of the lease.
const earlyMargin = 200 * time.Microsecond

// beat wakes the addresses of a unit together, so that they need one timer and one lock of their request. It wakes none while another
// one works; otherwise the lock might never be free for a stop. It is safe for concurrent use.
type beat struct {
	timer *lease.Timer
	// file has no File if there is no request.
	file            requestFile
	hasOutlivedUnit func() bool
	done            chan struct{}

	mu sync.Mutex
	// idle is signaled when working becomes 0.
	idle     sync.Cond
	working  int
	sleepers []*sleeper
	isClosed bool
	records  map[string]*lease.Follower
	// followed is the record that was last checked for a new file in this round.
	followed string
}

// sleeper is an address of a beat.
type sleeper struct {
	until int64
	// isCanceled reports that its work is to end.
	isCanceled func() bool
	// woken receives whether the request still stands. It has capacity 1.
	woken chan bool
}

func newBeat(file requestFile, hasOutlivedUnit func() bool) (*beat, error) {
	timer, err := lease.NewTimer()
	if err != nil {
		return nil, err
	}
	b := &beat{timer: timer, file: file, hasOutlivedUnit: hasOutlivedUnit, done: make(chan struct{}), records: map[string]*lease.Follower{}}
	b.idle.L = &b.mu
	go b.run()

	return b, nil
}

// close may be called when all addresses have left.
func (b *beat) close() {
	b.mu.Lock()
	b.isClosed = true
	b.mu.Unlock()
	b.timer.Wake()
	<-b.done
	b.timer.Close()
	for _, record := range b.records {
		record.Close()
	}
}

// join adds an address, which must wait before it changes anything, and call leave at its end.
func (b *beat) join(ctx context.Context) (s *sleeper, leave func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.working++
	b.timer.Wake()
	stop := context.AfterFunc(ctx, b.timer.Wake)

	return &sleeper{isCanceled: func() bool { return ctx.Err() != nil }, woken: make(chan bool, 1)}, func() {
		stop()
		b.rest(nil)
	}
}

// wait returns at the given time or a little earlier, and reports whether the request stands. It stays locked until the next wait.
func (b *beat) wait(s *sleeper, until int64) bool {
	s.until = until
	b.rest(s)

	return <-s.woken
}

func (b *beat) rest(s *sleeper) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if s != nil {
		b.sleepers = append(b.sleepers, s)
	}
	b.working--
	if b.working == 0 {
		b.idle.Signal()
	}
}

func (b *beat) run() {
	defer close(b.done)
	b.mu.Lock()
	defer b.mu.Unlock()
	for isLocked := false; ; {
		for b.working > 0 {
			b.idle.Wait()
		}
		if isLocked {
			b.file.unlock()
		}
		isLocked = false
		if b.isClosed {
			return
		}
		now := b.timer.Now() + int64(earlyMargin)
		isDue := func(s *sleeper) bool { return s.until <= now || s.isCanceled() }
		if !slices.ContainsFunc(b.sleepers, isDue) {
			b.sleep(now + int64(time.Hour))

			continue
		}
		isLocked = b.file.File != nil
		b.followed = ""
		stands := !isLocked || b.file.lock() && !b.hasOutlivedUnit()
		b.sleepers = slices.DeleteFunc(b.sleepers, func(s *sleeper) bool {
			if stands && !isDue(s) {
				return false
			}
			b.working++
			s.woken <- stands

			return true
		})
	}
}

// sleep releases the mutex until the first address is due.
func (b *beat) sleep(until int64) {
	for _, s := range b.sleepers {
		until = min(until, s.until)
	}
	b.mu.Unlock()
	defer b.mu.Lock()
	b.timer.Wait(until)
}

// read returns the current lease record in a file.
func (b *beat) read(path string) (lease.Record, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.followed == path {
		return b.records[path].Reread()
	}
	b.followed = path
	if b.records[path] == nil {
		b.records[path] = lease.NewFollower(path)
	}

	return b.records[path].Inspect()
}
