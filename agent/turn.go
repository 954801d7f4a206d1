package agent

import (
	"context"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Go runs goroutines in the order in which they became ready, and a renewal passes through six of them. If all groups ran their batches at
// once, as in a takeover, each of those steps would wait for all that work. So the loops take turns, and hold their elections meanwhile.

// turnTimeout bounds the wait for a turn, so that a loop that hangs in a batch does not stop the other groups.
const turnTimeout = 2 * time.Second

// processInTurn processes one batch when no other loop does.
func (l *loop) processInTurn() {
	if async.Offer(l.Family.Turn, struct{}{}) || l.awaitTurn() {
		defer func() { <-l.Family.Turn }()
	}
	l.processBatch(l.now)
}

// awaitTurn reports whether the loop has got the turn. The results of tasks cannot wait for that, because one of them is the saved vote.
func (l *loop) awaitTurn() bool {
	// A sender keeps its place in the queue of a channel only while it waits without a break.
	hasTurn := make(chan bool)
	l.Tasks.Go(func(ctx context.Context) {
		limited, cancel := context.WithTimeout(ctx, turnTimeout)
		defer cancel()
		has := async.Send(limited.Done(), l.Family.Turn, struct{}{})
		if !async.Send(ctx.Done(), hasTurn, has) && has { // the loop has ended by an error
			<-l.Family.Turn
		}
	})
	defer l.readClocks()
	for {
		l.readClocks()
		l.timers.WakeAt(min(l.Election.Deadline(l.now), l.now.Add(turnTimeout)))
		select {
		case has := <-hasTurn:
			return has
		case message := <-l.gossip.peers.Received():
			_ = l.stepElection(election.Received{Message: message})
		case event := <-l.features.witness.Events():
			l.features.witness.Handle(&event)
		case result := <-l.Tasks.Results():
			result()
		case <-l.timers.Expired:
			_ = l.stepElection(election.Ticked{})
		}
	}
}
