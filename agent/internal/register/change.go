package register

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// Timeout bounds a read or a change of the cluster state with all its attempts, exchangeTimeout one attempt.
	Timeout         = 10 * time.Second
	exchangeTimeout = 4 * time.Second
	// PollInterval is the pause after an attempt that has failed.
	PollInterval = 25 * time.Millisecond
	// QuorumTimeout is how long a node without a master waits for the answers of a quorum.
	QuorumTimeout = time.Second
)

// ErrCannotSave means that the node that must save a change first cannot.
var ErrCannotSave = errors.New("the master cannot write its state file")

// errNoQuorum means that nothing was changed, because neither a master nor a quorum can be reached.
var errNoQuorum = errors.New("no master is known, and no majority of the voters answers")

var errNeedsBoth = errors.New(`with two_node = "available" this change needs both nodes`)

// Read returns the newest committed state for an operator's command. Errors are those of Change.
func (r *Register) Read(ctx context.Context) (agreed.State, error) {
	return r.Change(ctx, func(*agreed.State) error { return agreed.ErrUnchanged })
}

// Change changes the cluster state for an operator's command, see [agreed.Write]. It needs a quorum, but no master. It returns the
// new state when a quorum has saved it. After any error but agreed.ErrUnknownOutcome, the change never takes effect.
func (r *Register) Change(ctx context.Context, edit func(*agreed.State) error) (agreed.State, error) {
	release, err := r.AllowCaretaker(ctx)
	if err != nil {
		return agreed.State{}, err
	}
	defer release()

	return r.Update(ctx, edit)
}

// ChangeForGood is Change for what a takeover must not lose. With two_node = "available" it needs both nodes, or an operator's statement.
func (r *Register) ChangeForGood(ctx context.Context, edit func(*agreed.State) error) (agreed.State, error) {
	release, err := r.AllowCaretaker(ctx)
	if err != nil {
		return agreed.State{}, err
	}
	defer release()

	return r.UpdateForGood(ctx, edit)
}

// ReadUnderMaster is Read without a caretaker, so it never causes an election.
func (r *Register) ReadUnderMaster(ctx context.Context) (agreed.State, error) {
	return r.Update(ctx, func(*agreed.State) error { return agreed.ErrUnchanged })
}

// AllowCaretaker lets this node be the caretaker until release is called. A command with several reads and changes then needs one term.
func (r *Register) AllowCaretaker(ctx context.Context) (release func(), err error) {
	err = r.Tasks.Enter(ctx, func() { r.addCommands(1) })

	return func() { _ = r.Tasks.Enter(context.WithoutCancel(ctx), func() { r.addCommands(-1) }) }, err
}

// Update is Change for the agent's own changes, which wait for a master.
func (r *Register) Update(ctx context.Context, edit func(*agreed.State) error) (agreed.State, error) {
	return r.update(ctx, edit, r.exchange)
}

// UpdateForGood is to Update what ChangeForGood is to Change. A value counts only when both nodes have it, before and after the change.
func (r *Register) UpdateForGood(ctx context.Context, edit func(*agreed.State) error) (agreed.State, error) {
	return r.update(ctx, edit, func(ctx context.Context, request exchangeRequest) (exchangeResponse, error) {
		answer, err := r.exchange(ctx, request)
		if err == nil && answer.LaggingTwin != "" {
			err = fmt.Errorf(advice.TwinLags, errNeedsBoth, peer.Clean(answer.LaggingTwin))
		}

		return answer, err
	})
}

func (r *Register) update(
	ctx context.Context, edit func(*agreed.State) error, exchange func(context.Context, exchangeRequest) (exchangeResponse, error),
) (agreed.State, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	write := NewWrite(edit)
	begin := time.Now()
	var request exchangeRequest
	for {
		answer, err := exchange(ctx, request)
		request = exchangeRequest{}
		if err == nil {
			value := answer.value()
			wasInDoubt := write.IsInDoubt()
			data, state, err := write.Next(value)
			switch {
			case data == "":
				return state, WriteError(err)
			case answer.CannotSave != "":
				return agreed.State{}, ExchangeError(fmt.Errorf("%w: make /var/lib/cssc writable on %s", ErrCannotSave, answer.CannotSave), wasInDoubt)
			case answer.SilentSuccessor != "":
				return agreed.State{}, ExchangeError(errors.New(peer.Clean(answer.SilentSuccessor)), wasInDoubt)
			}
			request = exchangeRequest{Serial: value.Serial, Digest: store.HexID(value.Digest), Data: []byte(data)}

			continue
		}
		lacksNodes := errors.Is(err, errNoQuorum) || errors.Is(err, errNeedsBoth)
		isFinal := errors.Is(err, ErrOldNodes) || lacksNodes && time.Since(begin) > QuorumTimeout
		if isFinal && !write.IsInDoubt() || errors.Is(err, levels.ErrAgentStops) || !async.Sleep(ctx, PollInterval) {
			return agreed.State{}, ExchangeError(err, write.IsInDoubt())
		}
	}
}

// WriteError gives the errors of package agreed their names on the bus.
func WriteError(err error) error {
	switch {
	case errors.Is(err, agreed.ErrTooLarge):
		return fmt.Errorf("%w: %w; move the settings of individual services to conf.d on each node", levels.ErrInvalid, err)
	case errors.Is(err, agreed.ErrUnknownOutcome):
		return ExchangeError(errors.New("too many other changes came meanwhile"), true)
	}

	return err
}

// ExchangeError returns the error for an operator after the last attempt.
func ExchangeError(last error, isInDoubt bool) error {
	switch {
	case isInDoubt:
		return fmt.Errorf(advice.ChangeInDoubt, levels.ErrTryAgain, agreed.ErrUnknownOutcome, last.Error())
	case errors.Is(last, ErrOldNodes), errors.Is(last, ErrCannotSave), errors.Is(last, errNeedsBoth):
		return fmt.Errorf("%w: %w", levels.ErrRefused, last)
	case errors.Is(last, errNoQuorum):
		return fmt.Errorf(advice.ChangeWithoutQuorum, levels.ErrRefused, last)
	}

	return fmt.Errorf(advice.NothingChanged, levels.ErrTryAgain, last.Error())
}
