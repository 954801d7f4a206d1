package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/cssc-ha/cssc/cmd/cssc/doctor"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/internal/plaintext"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

// Exit statuses, documented in cssc(1).
const (
	exitOK          = 0
	exitFailed      = 1   // the command ran and failed
	exitUsage       = 2   // the command line is wrong; nothing was requested
	exitUnreachable = 3   // the bus, the agent or another node is unreachable
	exitRefused     = 4   // a precondition or a permission is missing; nothing changed
	exitTimeout     = 5   // the time limit expired; the request may still be in progress
	exitAttention   = 6   // an operator is needed
	exitInterrupted = 130 // a signal ended the command; the request continues
)

// failure is an error with an exit status and hints.
type failure struct {
	code  int
	cause error
	hints []string
}

func (f *failure) Error() string { return f.cause.Error() }
func (f *failure) Unwrap() error { return f.cause }

// usageError returns an error for a wrong command line.
func usageError(format string, args ...any) error {
	return &failure{code: exitUsage, cause: fmt.Errorf(format, args...)}
}

// newFailure returns an error with an exit status and hints.
func newFailure(code int, cause error, hints ...string) error {
	return &failure{code: code, cause: cause, hints: hints}
}

// statusError is an error that sets the exit status and prints nothing.
type statusError int

func (e statusError) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// finish prints the error and returns the exit status.
func (a *app) finish(ctx context.Context, err error) int {
	if err == nil {
		return exitOK
	}
	if status, ok := errors.AsType[statusError](err); ok {
		return int(status)
	}
	if ctx.Err() != nil && errors.Is(err, context.Canceled) {
		a.printError("interrupted; the agent is still processing the request", "progress: cssc status")

		return exitInterrupted
	}
	code, hints := classify(err)
	text := err.Error()
	if errors.Is(err, dbusapi.ErrNoAgent) && !strings.Contains(text, dbusapi.ErrNoAgent.Error()) {
		text = dbusapi.ErrNoAgent.Error() // the error of the bus has no useful details
	}
	if errors.Is(err, dbusapi.ErrNoAgent) && isStandaloneBoot(names.RunDir) {
		text += ": " + doctor.StandaloneBoot
		hints = []string{"to rejoin the cluster: reboot, or: systemctl start cssc-agent"}
	}
	a.printError(text, hints...)

	return code
}

func (a *app) printError(text string, hints ...string) {
	painter := a.paint()
	a.printErrorf("%s %s\n", painter.bad("cssc:"), printable(text))
	for _, hint := range hints {
		a.printErrorf("%s %s\n", painter.dim("hint:"), printable(hint))
	}
}

func (a *app) printWarning(text string) {
	a.printErrorf("%s %s\n", a.paint().warn("warning:"), printable(text))
}

const startAgentHint = "start it: on a new machine with cssc init or cssc join, otherwise with: systemctl start cssc-agent"

// classify returns the exit status and the hints for an error.
func classify(err error) (code int, hints []string) {
	if known, ok := errors.AsType[*failure](err); ok {
		return known.code, known.hints
	}
	switch {
	case isAny(err, dbusapi.ErrNoBus, units.ErrNoBus):
		return exitUnreachable, []string{"systemctl status dbus.service"}
	case errors.Is(err, dbusapi.ErrNoAgent):
		return exitUnreachable, []string{
			"on a new machine: cssc init, or the cssc join that it prints",
			"otherwise " + startAgentHint,
			"details: systemctl status cssc-agent; journalctl -b -u cssc-agent",
			"check the whole node: cssc doctor",
		}
	case isAny(err, dbusapi.ErrAccessDenied, dbusapi.ErrInteractionNeeded):
		return exitRefused, []string{"run it as root: sudo cssc …"}
	case errors.Is(err, levels.ErrOperationInProgress):
		return exitRefused, []string{"details: cssc operations", "try again when it has ended"}
	case errors.Is(err, levels.ErrNotHeld):
		return exitRefused, []string{"see what is running: cssc status"}
	case isAny(err, levels.ErrBusy, levels.ErrTryAgain):
		return exitRefused, []string{"try again in a moment"}
	case errors.Is(err, levels.ErrNoSuchNode):
		return exitRefused, []string{"list the nodes: cssc nodes"}
	case errors.Is(err, levels.ErrUnreachable):
		return exitUnreachable, []string{
			"state of the nodes: cssc nodes",
			"on that node: systemctl status cssc-agent; journalctl -b -u cssc-agent",
		}
	case errors.Is(err, dbusapi.ErrUnknownCall):
		return exitFailed, []string{"cssc and the agent have different versions: cssc version"}
	case isAny(err, levels.ErrRefused, levels.ErrNotYours, dbusapi.ErrLimit, levels.ErrAlreadyRegistered, levels.ErrInvalid,
		levels.ErrNoSuchRegistration, levels.ErrNoSuchInvocation):
		return exitRefused, nil
	case isAny(err, context.DeadlineExceeded, dbusapi.ErrTimeout):
		return exitTimeout, []string{"the request may still be in progress: cssc status", "allow more time: --timeout 5m"}
	default:
		return exitFailed, nil
	}
}

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

// printable replaces control characters with spaces, including line breaks and those that change the
// text direction. Text from other processes could otherwise control the terminal.
func printable(text string) string {
	return plaintext.Replace(text, func(r rune) bool { return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) }, ' ')
}

// prefixed adds the name of the operation to an error that does not begin with it.
func prefixed(operation string, err error) error {
	word, _, _ := strings.Cut(operation, " ")
	if text := err.Error(); strings.HasPrefix(text, word+" ") || strings.HasPrefix(text, word+":") {
		return err
	}

	return fmt.Errorf("%s: %w", operation, err)
}
