package dbusapi

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/cssc-ha/cssc/levels"
)

// job is one entry in the queue of a client: a call or the end of the connection.
type job struct {
	call     *call
	vanished bool
	// granted is set if polkit has allowed the call, or if it is slow.
	granted *preparedCall
	speed   callSpeed
}

// callSpeed tells which limit on simultaneous calls applies.
type callSpeed int8

const (
	quick callSpeed = iota
	slowOfRoot
	slowOfOthers
)

// callerQueue holds the waiting jobs of one connection. The lock of the callQueue guards all fields
// except identity, which belongs to the worker that runs the current job.
type callerQueue struct {
	name        string
	jobs        []job
	working     bool
	isReady     bool
	isSuspended bool
	authorizing int
	connection  context.Context //nolint:containedctx // ends with the connection
	disconnect  context.CancelFunc

	identity identity
}

// callQueue keeps the order of calls within each connection and lets connections take turns. So a
// flood of calls on one delays the others by one call at most. Safe for concurrent use; put never
// blocks.
type callQueue struct {
	mu          sync.Mutex
	jobsReady   *sync.Cond
	callers     map[string]*callerQueue
	readyQueues []*callerQueue
	// running counts the running calls of each speed.
	running     [slowOfOthers + 1]int
	queued      int
	authorizing int
	// authorizingOf counts the authorizations by user ID.
	authorizingOf map[uint32]int
	closed        bool
}

func newCallQueue() *callQueue {
	q := &callQueue{callers: map[string]*callerQueue{}, authorizingOf: map[uint32]int{}}
	q.jobsReady = sync.NewCond(&q.mu)

	return q
}

// put queues a call. It returns ErrBusy at once if a limit is reached.
func (q *callQueue) put(c *call) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	p := q.callerFor(c.sender)
	switch {
	case q.closed:
		return ErrClosed
	case q.queued >= MaxQueued && len(p.jobs) >= MinQueuedPerClient:
		return fmt.Errorf("call %s: %w: %d calls are waiting, try again later", c.member, levels.ErrBusy, q.queued)
	case len(p.jobs) >= MaxQueuedPerClient:
		return fmt.Errorf("call %s: %w: %d calls of this connection are waiting, wait for replies",
			c.member, levels.ErrBusy, len(p.jobs))
	}
	q.queued++
	q.push(p, job{call: c})

	return nil
}

// queueDisconnect queues the end of a connection behind its calls. No limit applies.
func (q *callQueue) queueDisconnect(name string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	p := q.callerFor(name)
	if p.connection.Err() != nil || q.closed {
		return
	}
	p.disconnect()
	if len(p.jobs) > 0 && p.jobs[0].speed != quick { // the caller of the slow call is gone
		p.jobs = p.jobs[1:]
		q.queued--
	}
	q.push(p, job{vanished: true})
}

// postpone returns the call of the current job to the head of its queue. It runs when fewer than maxSlowCalls of its
// speed do.
func (q *callQueue) postpone(p *callerQueue, c *call, prepared *preparedCall, speed callSpeed) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.queued++
	p.jobs = slices.Insert(p.jobs, 0, job{call: c, granted: prepared, speed: speed})
}

// beginAuthorizing counts an authorization, or returns ErrBusy if there are too many. With keepsOrder, no job of the connection runs
// until endAuthorizing.
func (q *callQueue) beginAuthorizing(p *callerQueue, keepsOrder bool) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	if p.authorizing >= MaxAuthorizing || q.authorizingOf[p.identity.uid] >= maxAuthorizingPerUser || q.authorizing >= MaxAuthorizingAll {
		return fmt.Errorf("request authorization: %w: %d are in progress, try again later", levels.ErrBusy, q.authorizing)
	}
	p.authorizing++
	q.authorizing++
	q.authorizingOf[p.identity.uid]++
	p.isSuspended = keepsOrder

	return nil
}

// endAuthorizing queues the job of an authorized call, unless that is nil or the connection has ended.
func (q *callQueue) endAuthorizing(p *callerQueue, granted *job, keepsOrder bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	p.authorizing--
	q.authorizing--
	q.authorizingOf[p.identity.uid]--
	if q.authorizingOf[p.identity.uid] == 0 {
		delete(q.authorizingOf, p.identity.uid)
	}
	at := len(p.jobs)
	if keepsOrder {
		p.isSuspended = false
		at = 0
	}
	if granted != nil && p.connection.Err() == nil {
		q.queued++
		p.jobs = slices.Insert(p.jobs, at, *granted)
	}
	q.requeue(p)
}

// next waits for a job. No other worker gets a job of the same connection until done. It returns
// false when the queue is closed.
func (q *callQueue) next() (*callerQueue, job, bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	at := slices.IndexFunc(q.readyQueues, q.mayRun)
	for at < 0 && !q.closed {
		q.jobsReady.Wait()
		at = slices.IndexFunc(q.readyQueues, q.mayRun)
	}
	if q.closed {
		return nil, job{}, false
	}
	p := q.readyQueues[at]
	q.readyQueues = slices.Delete(q.readyQueues, at, at+1)
	p.isReady = false
	p.working = true
	next := p.jobs[0]
	q.running[next.speed]++
	p.jobs = p.jobs[1:]
	if next.call != nil {
		q.queued--
	}

	return p, next, true
}

// mayRun reports whether the next job of a connection is within the limit on slow calls.
func (q *callQueue) mayRun(p *callerQueue) bool {
	speed := p.jobs[0].speed

	return speed == quick || q.running[speed] < maxSlowCalls
}

// done lets other workers take the next job of the connection.
func (q *callQueue) done(p *callerQueue, last job) {
	q.mu.Lock()
	defer q.mu.Unlock()
	p.working = false
	q.running[last.speed]--
	if last.speed != quick {
		q.jobsReady.Signal() // for a slow call that has waited
	}
	if last.vanished {
		delete(q.callers, p.name)

		return
	}
	q.requeue(p)
}

// close wakes all workers and ends all authorizations.
func (q *callQueue) close() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.closed = true
	for _, p := range q.callers {
		p.disconnect()
	}
	q.jobsReady.Broadcast()
}

func (q *callQueue) callerFor(name string) *callerQueue {
	p, known := q.callers[name]
	if !known {
		p = &callerQueue{name: name}
		p.connection, p.disconnect = context.WithCancel(context.Background())
		q.callers[name] = p
	}

	return p
}

func (q *callQueue) push(p *callerQueue, next job) {
	p.jobs = append(p.jobs, next)
	q.requeue(p)
}

// requeue adds a connection to the end of the ready queues if it has a job and no worker.
func (q *callQueue) requeue(p *callerQueue) {
	if p.working || p.isReady || p.isSuspended || len(p.jobs) == 0 {
		return
	}
	p.isReady = true
	q.readyQueues = append(q.readyQueues, p)
	q.jobsReady.Signal()
}
