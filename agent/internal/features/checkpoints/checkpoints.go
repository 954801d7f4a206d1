// Package checkpoints keeps a little state of each service in the cluster state. Only the master of a term writes it, and slowly enough to
// leave the register to operators and to the agents.
package checkpoints

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// interval separates two writes. The state remembers 32, which then outlast the wait for a lost answer to a command.
	interval = 200 * time.Millisecond
	// courtesy follows the proposal of another writer, which must read and propose again if a checkpoint has come first.
	courtesy = time.Second
)

// Feature has exported methods for tasks.
type Feature struct {
	*host.Host

	queue []*write
	// writtenAt is when the last write has ended, or 0.
	writtenAt levels.Instant
	// announced are the checkpoints for which the status was last marked as changed.
	announced map[string]levels.Checkpoint
}

type write struct {
	*agreed.Write

	component string
	term      levels.Term
	// hasBegun means that only the register delays it.
	hasBegun bool
	// canceled is closed when the caller no longer waits.
	canceled <-chan struct{}
	reply    chan<- result
}

type result struct {
	version uint64
	err     error
}

// New adds the feature.
func New(h *host.Host) *Feature {
	f := &Feature{Host: h}
	isWaiting := func(election.Event, error) bool { return len(f.queue) > 0 }
	h.Add(host.Hooks{Follow: f.follow, Deadline: f.deadline, Elected: isWaiting, Describe: f.describe})

	return f
}

// Get is agent.Agent.Checkpoint.
func (f *Feature) Get(ctx context.Context, component string) (levels.Checkpoint, error) {
	state, err := f.Register.ReadUnderMaster(ctx)
	if err != nil {
		return levels.Checkpoint{}, fmt.Errorf("read the checkpoint of %s: %w", component, err)
	}

	return state.Checkpoints[component], nil
}

// Set is agent.Agent.SetCheckpoint.
func (f *Feature) Set(ctx context.Context, component string, term levels.Term, data []byte) (uint64, error) {
	if c := f.Config(); c != nil && c.IsAvailable() && len(data) > 0 {
		return 0, fmt.Errorf(`save the checkpoint of %s: %w: with two_node = "available" the next master could lack it; `+
			`set two_node = "hold" and add a witness, or set two_node = "fence"`, component, levels.ErrRefused)
	}
	ctx, cancel := context.WithTimeout(ctx, register.Timeout)
	defer cancel()
	edit := func(state *agreed.State) error { return state.SetCheckpoint(component, term, data) }
	done, err := tasks.Query(ctx, f.Tasks, func(reply chan<- result) {
		f.queue = append(f.queue, &write{Write: register.NewWrite(edit), component: component, term: term, canceled: ctx.Done(), reply: reply})
	})
	if errors.Is(err, context.DeadlineExceeded) {
		err = register.Doubt(errors.New("no majority of the voters has saved it in time"))
	}
	if err = errors.Join(err, done.err); err != nil {
		return 0, fmt.Errorf("save the checkpoint of %s: %w", component, err)
	}
	f.WaitPublished(ctx)

	return done.version, nil
}

// nextWrite is the earliest time for the next write.
func (f *Feature) nextWrite() (at levels.Instant) {
	if f.writtenAt != 0 {
		at = f.writtenAt.Add(interval)
	}
	if proposed := f.Register.ProposedAt(); proposed != 0 {
		at = max(at, min(proposed, f.writtenAt.Add(courtesy)).Add(courtesy))
	}

	return at
}

func (f *Feature) deadline() levels.Instant {
	return timers.If(len(f.queue) > 0 && !f.queue[0].hasBegun, f.nextWrite())
}

// follow continues the writes in the order of their arrival.
func (f *Feature) follow(now levels.Instant) {
	for len(f.queue) > 0 && (tasks.IsClosed(f.queue[0].canceled) || f.attempt(now, f.queue[0])) {
		f.queue = f.queue[1:]
	}
	isSame := func(a, b levels.Checkpoint) bool { return a.Version == b.Version && a.Term == b.Term }
	if state := f.Register.Committed(); state != nil && !maps.EqualFunc(state.Checkpoints, f.announced, isSame) {
		f.announced = state.Checkpoints
		f.Publisher.NoteChange(true) // an idle standby would otherwise send the signal seconds later
	}
}

// attempt reports whether the write has ended.
func (f *Feature) attempt(now levels.Instant, w *write) bool {
	var state agreed.State
	err := f.Register.RequireTerm(w.term)
	if err == nil {
		if w.hasBegun = w.hasBegun || now >= f.nextWrite(); !w.hasBegun {
			return false
		}
		if state, _, err = f.Register.Propose(w.Write); register.IsPending(err) {
			return false
		}
		f.writtenAt = now
	}
	w.reply <- result{state.Checkpoints[w.component].Version, register.ProposalError(w.Write, err)}

	return true
}

func (f *Feature) describe(report *host.Report) {
	state := f.Register.Committed()
	if state == nil {
		return
	}
	for _, component := range slices.Sorted(maps.Keys(state.Checkpoints)) {
		c := state.Checkpoints[component]
		view := levels.CheckpointView{Component: component, Version: c.Version, Term: c.Term, Size: len(c.Data)}
		report.Checkpoints = append(report.Checkpoints, view)
	}
}
