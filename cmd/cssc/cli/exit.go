package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

// Exit statuses, documented in cssc(1).
const (
	OK          = 0
	Failed      = 1   // the command ran and failed
	Usage       = 2   // the command line is wrong; nothing was requested
	Unreachable = 3   // the bus, the agent or another node is unreachable
	Refused     = 4   // a precondition or a permission is missing; nothing changed
	Timeout     = 5   // the time limit expired; the request may still be in progress
	Attention   = 6   // an operator is needed
	Interrupted = 130 // a signal ended the command; the request continues
)

// ExitError is an error with an exit status and hints.
type ExitError struct {
	code  int
	cause error
	hints []string
}

// Error returns the text of the cause.
func (e *ExitError) Error() string { return e.cause.Error() }

// Unwrap returns the cause.
func (e *ExitError) Unwrap() error { return e.cause }

// Usagef returns an error for a wrong command line.
func Usagef(format string, args ...any) *ExitError {
	return &ExitError{code: Usage, cause: fmt.Errorf(format, args...)}
}

// Refusef returns an error for a missing precondition or permission.
func Refusef(format string, args ...any) *ExitError {
	return &ExitError{code: Refused, cause: fmt.Errorf(format, args...)}
}

// Failedf returns an error for a command that ran and failed.
func Failedf(format string, args ...any) *ExitError {
	return &ExitError{code: Failed, cause: fmt.Errorf(format, args...)}
}

// WithHints returns the error with advice, of which each hint is printed on its own line.
func (e *ExitError) WithHints(hints ...string) error { return Fail(e.code, e.cause, hints...) }

// Misuse returns an error for a wrong command line that begins with the name of the command, such as "fence test".
func Misuse(cmd *cobra.Command, text string, hints ...string) error {
	if _, name, isNamed := strings.Cut(cmd.CommandPath(), " "); isNamed {
		text = name + ": " + text
	}

	return Fail(Usage, errors.New(text), hints...)
}

// HasStatus reports whether the error is an ExitError, or wraps one.
func HasStatus(err error) bool {
	_, ok := errors.AsType[*ExitError](err)

	return ok
}

// Fail returns an error with an exit status and hints.
func Fail(code int, cause error, hints ...string) error {
	return &ExitError{code: code, cause: cause, hints: hints}
}

// StartAgentHint is the advice if no agent runs.
const StartAgentHint = "start it: on a new machine with cssc init or cssc join, otherwise with: systemctl start cssc-agent"

// Classify returns the exit status and the hints for an error.
func Classify(err error) (code int, hints []string) {
	if known, ok := errors.AsType[*ExitError](err); ok {
		return known.code, known.hints
	}
	switch {
	case IsAny(err, dbusapi.ErrNoBus, units.ErrNoBus):
		return Unreachable, []string{"systemctl status dbus.service"}
	case errors.Is(err, dbusapi.ErrNoAgent):
		return Unreachable, []string{
			"on a new machine: cssc init, or the cssc join that it prints",
			"otherwise: systemctl start cssc-agent; if that fails: cssc doctor",
		}
	case IsAny(err, dbusapi.ErrAccessDenied, dbusapi.ErrInteractionNeeded):
		return Refused, []string{"run it as root: sudo cssc …"}
	case errors.Is(err, levels.ErrOperationInProgress):
		return Refused, []string{"details: cssc operations", "try again when it has ended"}
	case errors.Is(err, levels.ErrNotHeld):
		return Refused, []string{"see what is running: cssc status"}
	case IsAny(err, levels.ErrBusy, levels.ErrTryAgain):
		return Refused, []string{"try again in a moment"}
	case errors.Is(err, levels.ErrNoSuchNode):
		return Refused, []string{"list the nodes: cssc node list"}
	case errors.Is(err, levels.ErrUnreachable):
		return Unreachable, []string{
			"state of the nodes: cssc node list",
			"on that node: systemctl status cssc-agent; journalctl -b -u cssc-agent",
		}
	case errors.Is(err, dbusapi.ErrUnknownCall):
		return Failed, []string{"cssc and the agent have different versions: cssc version"}
	case IsAny(err, levels.ErrRefused, levels.ErrNotYours, dbusapi.ErrLimit, levels.ErrAlreadyRegistered, levels.ErrInvalid,
		levels.ErrNoSuchRegistration, levels.ErrNoSuchInvocation):
		return Refused, nil
	case IsAny(err, context.DeadlineExceeded, dbusapi.ErrTimeout):
		return Timeout, []string{"the request may still be in progress: cssc status", "allow more time: --timeout 5m"}
	default:
		return Failed, nil
	}
}

// IsAny reports whether the error is one of the targets.
func IsAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

// Prefixed adds the name of the operation to an error that does not begin with it.
func Prefixed(operation string, err error) error {
	word, _, _ := strings.Cut(operation, " ")
	if text := err.Error(); strings.HasPrefix(text, word+" ") || strings.HasPrefix(text, word+":") {
		return err
	}

	return fmt.Errorf("%s: %w", operation, err)
}

// ResetCommand frees a machine that was removed from its cluster.
const ResetCommand = "systemctl disable --now cssc-agent; rm -r /etc/cssc/cssc.toml /etc/cssc/keyring /var/lib/cssc/*; reboot"
