package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/units"
)

// systemdTimeout bounds the requests of one pass to PID 1. It is long, because a PID 1 that reloads
// continuously answers about once a second, and a new connection needs several replies.
const systemdTimeout = 30 * time.Second

// systemdClient sends requests to PID 1. It has two queues, each with a goroutine and a connection,
// so that urgent requests do not wait for a slow list. Waiting requests of the same kind are
// merged. enqueue and lastError never block and are safe for concurrent use.
type systemdClient struct {
	listQueue, commandQueue *requestQueue
	members                 atomic.Pointer[memberList]
	now                     func() int64
	// file stores the newest list for the next guard, which may have no time to request one. saved
	// is the content of the file.
	file  string
	saved []byte
	// isOutdated reports whether the list is from before this mastership. Only the goroutine of listQueue uses it.
	isOutdated bool
	// awaitsList is set from a request for a list until one arrives. received is the message count that isResponsive last saw.
	awaitsList atomic.Bool
	received   uint64
	// urgent ends the current pause between two lists, or else the next one. It has capacity 1 and is never closed.
	urgent chan struct{}
}

// requestQueue is a connection to PID 1 with its waiting requests.
type requestQueue struct {
	conn *units.PrivateConn
	// wake has capacity 1, because one wake-up handles all waiting requests. It is never closed.
	wake chan struct{}

	mu      sync.Mutex
	pending pendingRequests
	// lastError is the error of the last pass, or nil.
	lastError error
}

// pendingRequests are the requests that wait for the next pass. The most urgent are sent first.
type pendingRequests struct {
	reboot     bool
	stop, kill []string
	// list requests a list of members. connect opens the connection in advance. disconnect closes
	// it, because PID 1 sends every signal to an open connection.
	list, connect, disconnect bool
	// forget says that a mastership has ended, so that its former members are not listed again.
	forget bool
}

func newSystemdClient(file string, now func() int64) *systemdClient {
	open := func() *requestQueue {
		return &requestQueue{conn: units.NewPrivateConn(units.Options{Group: names.OwnGroup()}), wake: make(chan struct{}, 1)}
	}
	c := &systemdClient{listQueue: open(), commandQueue: open(), now: now, file: file, urgent: make(chan struct{}, 1)}
	list := memberList{}
	if text, err := os.ReadFile(file); err == nil && json.Unmarshal(text, &list.members) == nil {
		list.since = 1
		c.saved = text // older than any other list
	}
	c.members.Store(&list)

	return c
}

// enqueue changes the waiting requests and wakes the goroutine.
func (r *requestQueue) enqueue(change func(p *pendingRequests)) {
	r.mu.Lock()
	change(&r.pending)
	r.mu.Unlock()
	async.Wake(r.wake)
}

func (r *requestQueue) take() pendingRequests {
	r.mu.Lock()
	defer r.mu.Unlock()
	pending := r.pending
	r.pending = pendingRequests{}

	return pending
}

// relistDelay delays a new list after a signal from PID 1. A handover or takeover causes several
// signals within milliseconds, and listing the members would then slow PID 1 down. Lists for a
// forced termination are not delayed.
const relistDelay = 200 * time.Millisecond

// PID 1 runs jobs only while it has no request to answer, so a pause follows each list. It is a multiple of the list's duration, or
// of the guard's CPU time if that gives more. The first has a low bound, because the list may only have waited for a daemon-reload.
const (
	listRestFactor, maxListRest = 2, 2 * time.Second
	cpuRestFactor, maxCPURest   = 6, 15 * time.Second
)

func cpuTime() time.Duration { return time.Duration(lease.ReadClock(unix.CLOCK_PROCESS_CPUTIME_ID)) }

// restAfterList pauses after a list with the given duration and CPU time.
func (s *systemdClient) restAfterList(ctx context.Context, took, used time.Duration) {
	select {
	case <-time.After(max(min(listRestFactor*took, maxListRest), min(cpuRestFactor*used, maxCPURest))):
	case <-s.urgent:
	case <-ctx.Done():
	}
}

// run handles one queue until ctx ends. The list queue also requests a list after a reported
// change.
func (s *systemdClient) run(ctx context.Context, q *requestQueue) {
	defer q.conn.Close()
	changed := q.conn.Changed()
	if q != s.listQueue {
		changed = nil
	}
	var relist <-chan time.Time // nil without a reported change
	for {
		select {
		case <-ctx.Done():
			return
		case <-q.wake:
			pending := q.take()
			begin := time.Now()
			used := cpuTime()
			s.execute(ctx, q, pending)
			if pending.list {
				s.restAfterList(ctx, time.Since(begin), cpuTime()-used)
			}
			if pending.disconnect { // changes reported before do not matter now
				relist = nil
				select {
				case <-changed:
				default:
				}
			}
		case <-changed:
			if relist == nil {
				relist = time.After(relistDelay)
			}
		case <-relist:
			relist = nil
			q.enqueue(func(p *pendingRequests) { p.list = true })
		}
	}
}

// execute sends the requests. It does not repeat failed ones; the guard requests them again.
func (s *systemdClient) execute(ctx context.Context, q *requestQueue, p pendingRequests) {
	ctx, cancel := context.WithTimeout(ctx, systemdTimeout)
	defer cancel()
	var err error
	if p.reboot {
		err = q.conn.Reboot(ctx)
	}
	if len(p.stop) > 0 {
		err = errors.Join(err, q.conn.Stop(ctx, p.stop))
	}
	if len(p.kill) > 0 {
		err = errors.Join(err, q.conn.Kill(ctx, p.kill))
	}
	if q == s.listQueue && p.forget {
		s.isOutdated = true
	}
	switch {
	case p.list:
		err = errors.Join(err, s.list(ctx))
		s.isOutdated = s.isOutdated || p.disconnect
	case p.connect:
		err = errors.Join(err, q.conn.Connect(ctx))
	}
	if p.disconnect { // the last list is kept, in case PID 1 does not answer later
		q.conn.Close()
		debug.FreeOSMemory()
	}
	if err != nil {
		q.conn.Close() // the next pass opens a new connection
	}
	q.mu.Lock()
	q.lastError = err
	q.mu.Unlock()
}

// list reads the members. A unit stays listed until the mastership ends, because a daemon-reload that removes it from the targets
// does not stop it.
func (s *systemdClient) list(ctx context.Context) error {
	var former []string
	if !s.isOutdated {
		former = s.members.Load().ofTargets()
	}
	s.awaitsList.Store(true)
	since := s.now()
	members, err := s.read(ctx, s.listQueue.conn, former)
	if err != nil {
		return err
	}
	s.isOutdated = false
	s.members.Store(&memberList{since: since, members: members})
	s.awaitsList.Store(false)
	s.save(members)

	return nil
}

// isResponsive reports whether no list is outstanding from PID 1, or has sent anything since the last call. One goroutine must own it.
func (s *systemdClient) isResponsive() bool {
	before := s.received
	s.received = s.listQueue.conn.Received() + s.commandQueue.conn.Received()

	return s.received != before || !s.awaitsList.Load()
}

// lastError returns the errors of the last pass of each queue and the last refusals of PID 1, on
// one line.
func (s *systemdClient) lastError() string {
	var errs []error
	for _, q := range []*requestQueue{s.listQueue, s.commandQueue} {
		q.mu.Lock()
		errs = append(errs, q.lastError, q.conn.LastRefusal())
		q.mu.Unlock()
	}
	err := errors.Join(errs...)
	if err == nil {
		return ""
	}

	return strings.ReplaceAll(err.Error(), "\n", "; ")
}

// save writes a changed list to the file for the next guard.
func (s *systemdClient) save(members []units.MasterMember) {
	text, err := json.Marshal(members)
	if err != nil || bytes.Equal(text, s.saved) {
		return
	}
	if atomicfile.Write(s.file, text, atomicfile.Options{Mode: 0o600}) == nil {
		s.saved = text
	}
}
