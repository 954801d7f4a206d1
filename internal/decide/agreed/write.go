package agreed

import (
	"errors"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// maxWrites is the number of writes that a state remembers.
const maxWrites = 32

// ErrUnchanged is what an edit returns if the state needs no change. The write then succeeds without a new version.
var ErrUnchanged = errors.New("the cluster state needs no change")

// ErrUnknownOutcome means that a write may or may not take effect.
var ErrUnknownOutcome = levels.ErrUnknownOutcome

// Write is one change of the state. Its owner reads the register, passes the value to Next, and proposes the result, until Next says
// that it is done. After any failure it reads again. The change then takes effect at most once.
type Write struct {
	// ID is unique among all writes.
	ID string
	// Edit changes the state, which already has its next Version, or returns why it refuses. It may run several times, and must not
	// depend on anything but its argument.
	Edit func(*State) error

	// base is the version for which the last proposal was made, if hasProposed.
	base        uint64
	hasProposed bool
}

// Next takes the newest committed value. It returns the data to propose for it, or else the final state or an error.
func (w *Write) Next(current election.Value) (proposal string, final State, err error) {
	state, err := Decode(current)
	switch {
	case err != nil:
		return "", State{}, err
	case slices.Contains(state.Writes, w.ID):
		return "", state, nil
	case w.hasProposed && current.Serial > w.base+maxWrites:
		return "", State{}, ErrUnknownOutcome
	}
	w.hasProposed = w.hasProposed && current.Serial == w.base // a proposal for an older version has failed for good
	next, _ := Decode(current)                                // a copy that the edit may spoil
	next.Version++
	switch err := w.Edit(&next); {
	case errors.Is(err, ErrUnchanged):
		return "", state, nil
	case err != nil:
		return "", State{}, err
	}
	next.Writes = slices.Insert(lists.Head(next.Writes, maxWrites-1), 0, w.ID)
	if proposal, err = next.Encode(); err == nil {
		w.base = current.Serial
		w.hasProposed = true
	}

	return proposal, State{}, err
}

// IsInDoubt reports whether a proposal may still take effect, or has taken effect unnoticed.
func (w *Write) IsInDoubt() bool { return w.hasProposed }
