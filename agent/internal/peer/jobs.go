package peer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/internal/wire/peerwire"
	"github.com/cssc-ha/cssc/levels"
)

// A peer request must be answered within seconds, but the check of a configuration takes longer the more it changes. Such a request
// therefore names a job. The node works on it for as long as the request is repeated, and answers errPending meanwhile. So the time
// limit applies to the silence of a node, not to its work.

const (
	// pendingDelay is the time after which a node answers that a job has not ended.
	pendingDelay = 2 * time.Second
	// pollTimeout limits one request for a job. After silenceTimeout, the node must also count as alive, which is checked at
	// silenceInterval.
	pollTimeout     = ResponseTimeout + 2*time.Second
	silenceTimeout  = 3 * time.Second
	silenceInterval = 100 * time.Millisecond
	// abandonTimeout ends a job that is no longer requested.
	abandonTimeout = pendingDelay + pollTimeout
	// maxJobs is the maximum number of jobs on a node.
	maxJobs = 16
)

var errPending = errors.New("the work has not ended yet")

// peerJobs are the jobs of this node, by requester and name. It is safe for concurrent use.
type peerJobs struct {
	work sync.WaitGroup
	mu   sync.Mutex
	jobs map[string]*peerJob
}

type peerJob struct {
	// response has room for the result.
	response chan []byte
	// expiry calls cancel, which also removes the job.
	expiry *time.Timer
	cancel context.CancelFunc
}

// respond returns the response of handle to a request, or errPending for a job that continues. Jobs end with ctx.
func (p *peerJobs) respond(ctx context.Context, request port.PeerRequest, handle func(context.Context) []byte) []byte {
	var received peerwire.Request
	if json.Unmarshal(request.Data, &received) != nil || received.Job == "" || request.Outside {
		ctx, cancel := context.WithTimeout(ctx, ResponseTimeout)
		defer cancel()

		return handle(ctx)
	}
	job, err := p.start(ctx, string(request.From)+" "+received.Job, handle)
	if err != nil {
		return EncodeResponse(nil, err)
	}
	select {
	case response := <-job.response:
		job.cancel()

		return response
	case <-time.After(pendingDelay):
		return EncodeResponse(nil, errPending)
	}
}

// start starts a job, or extends the time of one that exists.
func (p *peerJobs) start(ctx context.Context, key string, handle func(context.Context) []byte) (*peerJob, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if job := p.jobs[key]; job != nil {
		job.expiry.Reset(abandonTimeout)

		return job, nil
	}
	if len(p.jobs) == maxJobs {
		return nil, fmt.Errorf("%w: it works on %d other requests", levels.ErrBusy, maxJobs)
	}
	ctx, cancel := context.WithCancel(ctx)
	job := &peerJob{response: make(chan []byte, 1), expiry: time.AfterFunc(abandonTimeout, cancel), cancel: cancel}
	p.jobs[key] = job
	p.work.Go(func() {
		if response := handle(ctx); ctx.Err() == nil {
			job.response <- response
		} else { // a part of the work must not pass for all of it
			job.response <- EncodeResponse(nil, fmt.Errorf("%w: its work was interrupted", levels.ErrTryAgain))
		}
		<-ctx.Done()
		job.expiry.Stop()
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.jobs, key)
	})

	return job, nil
}

// runJob waits for as long as the node answers that it works.
func runJob[A any](ctx context.Context, c *Client, node levels.NodeID, request []byte) (none A, _ error) {
	for isSlow := false; ; isSlow = true {
		data, err := c.pollJob(ctx, node, request)
		switch {
		case err != nil && ctx.Err() != nil && isSlow:
			return none, fmt.Errorf("%w: %s answers, but has not finished in time; look at its load", levels.ErrTryAgain, node)
		case errors.Is(err, context.DeadlineExceeded), errors.Is(err, levels.ErrUnreachable):
			return none, fmt.Errorf(advice.PeerSilent, levels.ErrTryAgain, node, node)
		case err != nil:
			return none, err
		}
		if answer, err := DecodeResponse[A](node, data); !errors.Is(err, errPending) {
			return answer, err
		}
	}
}

// pollJob sends a request once. It gives up early if the cluster has lost the node.
func (c *Client) pollJob(ctx context.Context, node levels.NodeID, request []byte) ([]byte, error) {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	watcher.Go(func() {
		for delay := silenceTimeout; async.Sleep(ctx, delay); delay = silenceInterval {
			if c.options.CheckPresence(ctx, node) != nil {
				giveUp(levels.ErrUnreachable)
			}
		}
	})
	data, err := c.options.Call(ctx, node, request)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}

	return data, err
}

// replyTime is the time that a handler keeps back from its work, to send the results that are known by then.
const replyTime = time.Second / 2

// WorkTime returns the time for work that needs up to limit. It is shorter if the requester does not wait that long.
func WorkTime(ctx context.Context, limit time.Duration) time.Duration {
	if end, isLimited := ctx.Deadline(); isLimited {
		return min(limit, time.Until(end)-replyTime)
	}

	return limit
}
