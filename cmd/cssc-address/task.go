package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"sync"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
)

// task serves the request of one unit, with a worker for each address.
type task struct {
	server   *server
	instance string
	cancel   context.CancelCauseFunc
	done     chan struct{}
	// reloads receives the clients that have changed the list in the request.
	reloads chan io.WriteCloser

	// The goroutine of work owns the other fields. client waits for the answer, or is nil.
	client  io.WriteCloser
	file    requestFile
	beat    *beat
	request unitRequest
	workers map[addressunit.Member]*worker
	// unsettled is the number of workers without a first result.
	unsettled int
	results   chan result
	running   sync.WaitGroup
}

// worker keeps one address.
type worker struct {
	ip     netip.Addr
	cancel context.CancelCauseFunc
	done   chan struct{}
	// The task owns isSettled, and obstacle, which is why the address is not added yet.
	isSettled bool
	obstacle  error
}

// result says that a worker has added its address, has failed to, or has ended.
type result struct {
	worker   *worker
	err      error
	hasEnded bool
}

// work serves the request. A failure goes to the start command if that still waits, and otherwise stops the unit.
func (t *task) work(ctx context.Context) {
	defer t.cancel(nil)
	defer t.answer("")
	var err error
	if t.file, err = openRequest(t.server.dir, t.instance); err != nil {
		t.answer(err.Error())

		return
	}
	defer func() { _ = t.file.Close() }()
	t.request, err = t.file.read()
	first := t.request
	if first.hasOutlivedUnit() {
		return
	}
	if err == nil {
		t.beat, err = newBeat(t.file, first.hasOutlivedUnit)
	}
	if err == nil {
		defer t.endWorkers()
		if first.Failure == "" {
			err = t.keep(ctx)
		}
	}
	switch {
	case errors.Is(context.Cause(ctx), errReplaced), err == nil && first.Failure == "":
	case err != nil && t.client != nil && !t.request.IsInUse:
		t.answer(err.Error())
	default:
		t.stopUnit(ctx, err)
	}
}

// stopUnit leaves the other addresses to the stop command, which reports the failure.
func (t *task) stopUnit(ctx context.Context, failure error) {
	if failure != nil {
		_ = t.file.add(unitRequest{Failure: failure.Error()}) // else the unit stops without a reason
		t.answer(failure.Error())
	}
	for ctx.Err() == nil && !t.request.hasOutlivedUnit() && t.file.isLinked() {
		t.server.stopUnit(ctx, addressunit.OfInstance(t.instance))
	}
}

func (t *task) endWorkers() {
	t.cancel(nil)
	t.running.Wait()
	t.beat.close()
}

func (t *task) answer(text string) {
	if t.client != nil {
		_, _ = io.WriteString(t.client, text)
		_ = t.client.Close()
		t.client = nil
	}
}

// keep returns when the request is withdrawn, or with the error of the first address that is lost.
func (t *task) keep(ctx context.Context) (err error) {
	t.workers = map[addressunit.Member]*worker{}
	t.results = make(chan result)
	t.followRequest(ctx)
	for {
		if t.client != nil && t.unsettled == 0 {
			t.answer(t.outcome())
		}
		select {
		case <-ctx.Done():
			return nil
		case client := <-t.reloads:
			t.answer("")
			t.client = client
			if t.request, err = t.file.read(); err != nil {
				return err
			}
			t.followRequest(ctx)
		case r := <-t.results:
			if r.hasEnded {
				return t.named(r.worker, r.err)
			}
			t.settle(r.worker, r.err)
		}
	}
}

func (t *task) settle(w *worker, obstacle error) {
	if !w.isSettled {
		t.unsettled--
	}
	w.isSettled = true
	w.obstacle = obstacle
}

// named adds the address to an error of a shared unit.
func (t *task) named(w *worker, err error) error {
	if err == nil || t.request.IP.IsValid() {
		return err
	}

	return fmt.Errorf("%s: %w", w.ip, err)
}

// outcome names the first address that is not added.
func (t *task) outcome() string {
	for _, member := range t.request.Members {
		if w := t.workers[member]; w.obstacle != nil {
			return t.named(w, w.obstacle).Error()
		}
	}

	return added
}

// followRequest ends and begins workers. The reload command removes the addresses that it has dropped.
func (t *task) followRequest(ctx context.Context) {
	for member, w := range t.workers {
		if !slices.Contains(t.request.Members, member) {
			w.cancel(errReplaced)
			<-w.done
			t.settle(w, nil)
			delete(t.workers, member)
		}
	}
	for _, r := range t.request.addresses() {
		if t.workers[r.member()] != nil {
			continue
		}
		ctx, cancel := context.WithCancelCause(ctx)
		w := &worker{ip: r.IP.Addr(), cancel: cancel, done: make(chan struct{})}
		retries := t.request.IsInUse && r.Link == 0
		t.workers[r.member()] = w
		t.unsettled++
		t.running.Go(func() {
			defer close(w.done)
			t.hold(ctx, w, r, retries)
		})
	}
}

// hold is the goroutine of a worker. With retries, it tries without end to add the address for the first time.
func (t *task) hold(ctx context.Context, w *worker, r request, retries bool) {
	send := func(err error, hasEnded bool) { async.Send(ctx.Done(), t.results, result{w, err, hasEnded}) }
	report := func(problem string) { t.server.report(addressunit.Subject{Instance: t.instance, IP: w.ip}, problem) }
	defer report("")
	port := unitPort{instance: t.instance, file: t.file, beat: t.beat, onReport: report, onReady: func() {
		retries = false
		report("")
		t.running.Go(func() { send(nil, false) }) // the task may be busy, and the other addresses wait for this one
	}}
	for ctx.Err() == nil {
		err := t.server.hold(ctx, r, port)
		if err == nil || !retries {
			if ctx.Err() == nil {
				send(err, true)
			}

			return
		}
		report(addressunit.NotAdded + err.Error())
		send(err, false)
		async.Sleep(ctx, checkInterval)
	}
}
