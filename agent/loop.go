package agent

import (
	"context"
	"fmt"
	"runtime/debug"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/resync"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// maxBatch bounds the events of one batch.
	maxBatch = 1024
	// maxIterations bounds how many batches may follow each other without waiting.
	maxIterations = 10_000
)

func (l *loop) run(ctx context.Context) (err error) {
	l.timers = timers.New(l.ports.Timer, l.Clock, l.timerTable())
	defer l.Tasks.Wait()
	defer l.Tasks.Stop() // before the wait, because tasks call the loop
	defer l.timers.Stop()
	defer l.recoverPanic(&err)
	if err := l.start(); err != nil {
		return err
	}
	for l.wait(ctx) {
		l.processQueue()
	}
	l.stop(ctx)

	return nil
}

// recoverPanic turns a broken invariant into an error and logs the state of the machine.
func (l *loop) recoverPanic(err *error) {
	cause := recover()
	if cause == nil {
		return
	}
	state := ""
	if l.Levels != nil {
		state = l.Levels.Describe()
	}
	l.Journal.Log(journal.InternalError, "cause", fmt.Sprint(cause), "state", state, "stack", string(debug.Stack()))
	*err = fmt.Errorf("run the agent: internal error: %v", cause)
}

// wait blocks until there is something to do. It returns false if the agent must stop.
func (l *loop) wait(ctx context.Context) bool {
	queue := l.Inbox
	ready := l.options.BusReady
	stop := ctx.Done()
	if !l.Startup.AcceptsRequests {
		queue = nil
	}
	if l.isConnected {
		ready = nil
	}
	if l.Restart.IsGranted() {
		return false
	}
	if l.Restart.IsRequested() {
		stop = nil
	}
	l.eventful = true
	select {
	case <-stop:
		if !l.Restart.RequestGrant() {
			return false
		}
	case message := <-l.gossip.peers.Received():
		l.eventful = false
		_ = l.stepElection(election.Received{Message: message})
	case event := <-l.features.witness.Events(): // not in drain, which a witness that floods would never let end
		l.eventful = false
		if l.features.witness.Handle(&event) {
			l.eventful = true
		}
	case <-ready:
		l.isConnected = true
		l.Resync.Enable()
	case r := <-queue:
		l.Post(r)
	case result := <-l.Tasks.Results():
		result()
	case do := <-l.Tasks.Entries():
		do()
	case <-l.gossip.peers.Changed():
		l.Roster.NoteGossip()
		l.Publisher.NoteGossip()
	case <-l.Woken:
		l.Publisher.NoteChange(true)
	case <-l.ports.Units.Changed():
		l.Resync.NoteChange()
	case active := <-l.ports.Units.Reloads():
		l.Units.ObserveReload(active)
	case mode := <-l.ports.System.ShutdownAnnounced():
		l.features.lifecycle.Announce(mode)
	case <-l.timers.Expired:
		l.eventful = false
	}
	l.drain(queue)

	return true
}

// drain adds what else has arrived to the batch.
func (l *loop) drain(queue <-chan core.Request) {
	for len(l.Queue) < maxBatch {
		select {
		case r := <-queue:
			l.eventful = true
			l.Post(r)
		case result := <-l.Tasks.Results():
			l.eventful = true
			result()
		case message := <-l.gossip.peers.Received():
			_ = l.stepElection(election.Received{Message: message})
		default:
			return
		}
	}
}

// processQueue runs the timers that are due, and processes batches until the queue is empty. A pass that only renews a lease
// needs no batch.
func (l *loop) processQueue() {
	for range maxIterations {
		l.readClocks()
		if needsBatch := l.timers.RunDue(l.now); !needsBatch && !l.eventful && len(l.Queue) == 0 {
			l.Publisher.NoteChange(false) // the election knows more
			l.timers.Arm()

			return
		}
		l.eventful = true
		l.processInTurn()
		if len(l.Queue) == 0 {
			l.readClocks()
			l.timers.ArmAfterBatch(l.now.Add(resync.IdleInterval))

			return
		}
	}
	panic("agent: events cause each other without end")
}

// readClocks reads both clocks, because the deadline of the election is converted with the pair. It reads the election's clock last: after
// a suspend in between, that deadline comes early and not late.
func (l *loop) readClocks() {
	l.now = l.Clock()
	l.Election.ReadClock()
}

// stop saves the state at a planned stop. Services keep running.
func (l *loop) stop(ctx context.Context) {
	l.Role.Exit()
	l.Systemd.Notify("STOPPING=1")
	l.Journal.Log(journal.AgentStopping, "cause", fmt.Sprint(context.Cause(ctx)))
	l.features.configuring.Stop()
	if err := l.Disk.Snapshot(); err != nil {
		l.Journal.Log(journal.Problem, "problem", err.Error())
	}
	if err := l.Disk.Close(); err != nil {
		l.Journal.Log(journal.Problem, "problem", err.Error())
	}
}
