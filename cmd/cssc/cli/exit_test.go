package cli

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

// TestExitStatusOfEveryError covers every sentinel of the agent, the bus and the client, bare and wrapped.
func TestExitStatusOfEveryError(t *testing.T) {
	t.Parallel()
	table := map[error]int{
		dbusapi.ErrNoBus: Unreachable, dbusapi.ErrNoAgent: Unreachable,
		dbusapi.ErrAccessDenied: Refused, dbusapi.ErrInteractionNeeded: Refused, levels.ErrNoSuchNode: Refused,
		dbusapi.ErrLimit: Refused, dbusapi.ErrTimeout: Timeout, dbusapi.ErrUnknownCall: Failed,
		units.ErrNoBus: Unreachable, levels.ErrInvalid: Refused, levels.ErrAlreadyRegistered: Refused,
		levels.ErrNoSuchRegistration: Refused, levels.ErrNoSuchInvocation: Refused, levels.ErrNotYours: Refused,
		levels.ErrOperationInProgress: Refused, levels.ErrRefused: Refused, levels.ErrNotHeld: Refused,
		levels.ErrTryAgain: Refused, levels.ErrBusy: Refused, context.DeadlineExceeded: Timeout,
		errors.New("anything else"): Failed, Usagef("wrong"): Usage,
	}
	for err, want := range table {
		for _, form := range []error{err, fmt.Errorf("around it: %w", err)} {
			if got, _ := Classify(form); got != want {
				t.Errorf("%v: exit status %d, want %d", form, got, want)
			}
		}
	}
}
