package dbusapi

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// These errors concern the bus and the interface. Errors of the agent are in package levels.
// errors.Is finds both in the errors that Client returns.
var (
	// ErrNoBus: the message bus cannot be reached. The state of the agent is unknown.
	ErrNoBus = errors.New("message bus not reachable")
	// ErrNoAgent: org.cssc.Agent1 has no owner. Start cssc-agent.service.
	ErrNoAgent = errors.New("cssc-agent is not running")
	// ErrAccessDenied: only root or a caller that polkit allows may do this.
	ErrAccessDenied = errors.New("access denied")
	// ErrInteractionNeeded: polkit would allow it after the user has entered a password.
	ErrInteractionNeeded = errors.New("interactive authentication required")
	// ErrLimit: a size exceeds the limits of the interface.
	ErrLimit = errors.New("limit exceeded")
	// ErrClosed: the client or server was closed.
	ErrClosed = errors.New("closed")
	// ErrNotConnected: the server has no bus connection and is reconnecting.
	ErrNotConnected = errors.New("not connected to the message bus")
	// ErrNameTaken: another process owns org.cssc.Agent1. Stop it first.
	ErrNameTaken = errors.New("bus name is owned by another process")
	// ErrTimeout: there was no reply in time. The request may have been performed.
	ErrTimeout = errors.New("no answer in time")
	// ErrUnknownCall: the object, interface, method or property does not exist.
	ErrUnknownCall = errors.New("unknown call")
)

// unidentifiedMarker is part of the protocol and must not be reworded. All releases send errUnidentified under the same D-Bus
// name as a denial by polkit, with this prefix.
const unidentifiedMarker = "identify the caller: "

// errUnidentified is the ErrAccessDenied for a caller whose credentials the agent cannot read.
var errUnidentified = fmt.Errorf("%s%w", unidentifiedMarker, ErrAccessDenied)

// errorName maps a sentinel error to a D-Bus error name.
type errorName struct {
	sentinel error
	name     string
}

// errorNames returns the mapping. The first matching row counts in both directions.
func errorNames() []errorName {
	return []errorName{
		{ErrLimit, standardErrors + "LimitsExceeded"},
		{levels.ErrInvalid, standardErrors + "InvalidArgs"},
		{ErrAccessDenied, standardErrors + "AccessDenied"},
		{levels.ErrNotYours, standardErrors + "AccessDenied"},
		{ErrInteractionNeeded, standardErrors + "InteractiveAuthorizationRequired"},
		{levels.ErrAlreadyRegistered, names.ErrorPrefix + "AlreadyRegistered"},
		{levels.ErrOperationInProgress, names.ErrorPrefix + "OperationInProgress"},
		{levels.ErrNoSuchRegistration, names.ErrorPrefix + "NoSuchRegistration"},
		{levels.ErrNoSuchInvocation, names.ErrorPrefix + "NoSuchInvocation"},
		{levels.ErrNoSuchNode, names.ErrorPrefix + "NoSuchNode"},
		{levels.ErrUnreachable, names.ErrorPrefix + "Unreachable"},
		{levels.ErrRefused, names.ErrorPrefix + "Refused"},
		{levels.ErrNotHeld, names.ErrorPrefix + "NotHeld"},
		{ErrTimeout, standardErrors + "Timeout"},
		{levels.ErrUnknownOutcome, standardErrors + "Timeout"}, // before ErrTryAgain, which it also wraps
		{levels.ErrAgentStops, standardErrors + "Timeout"},
		{levels.ErrTryAgain, names.ErrorPrefix + "TryAgain"},
		{levels.ErrBusy, names.ErrorPrefix + "Busy"},
		{context.DeadlineExceeded, standardErrors + "Timeout"},
		{ErrNoAgent, standardErrors + "ServiceUnknown"},
		{ErrNoAgent, standardErrors + "NameHasNoOwner"},
		{ErrTimeout, standardErrors + "NoReply"},
		{ErrUnknownCall, standardErrors + "UnknownMethod"},
		{ErrUnknownCall, standardErrors + "UnknownInterface"},
		{ErrUnknownCall, standardErrors + "UnknownObject"},
		{ErrUnknownCall, standardErrors + "UnknownProperty"},
	}
}

// callError is an error reply: one that the server sends under a given D-Bus name, or one that the client has received.
type callError struct {
	name, text string
	sentinel   error
}

func (e *callError) Error() string { return e.text }

// Unwrap returns the sentinel error for the name of a received error, or nil if the name is unknown.
func (e *callError) Unwrap() error { return e.sentinel }

// standardError returns an error of the org.freedesktop.DBus.Error namespace.
func standardError(name, format string, arguments ...any) error {
	return &callError{name: standardErrors + name, text: fmt.Sprintf(format, arguments...)}
}

// encodeError returns the D-Bus name and the text of an error.
func encodeError(err error) (name, text string) {
	if own, ok := errors.AsType[*callError](err); ok {
		return own.name, own.text
	}
	for _, row := range errorNames() {
		if errors.Is(err, row.sentinel) {
			return row.name, err.Error()
		}
	}

	return standardErrors + "Failed", err.Error()
}

// isRemote reports whether err is a D-Bus error with the name.
func isRemote(err error, name string) bool {
	remote, ok := errors.AsType[dbus.Error](err)

	return ok && remote.Name == name
}

// decodeError is the inverse of encodeError, for the error of a call.
func decodeError(err error) error {
	remote, ok := errors.AsType[dbus.Error](err)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return err
	case !ok:
		return fmt.Errorf("%w: %w", ErrNoBus, err)
	}
	text := remote.Error()
	if remote.Name == standardErrors+"AccessDenied" && strings.HasPrefix(text, unidentifiedMarker) {
		return &callError{name: remote.Name, text: text, sentinel: errUnidentified}
	}
	for _, row := range errorNames() {
		if row.name != remote.Name {
			continue
		}
		// Without an agent the text is that of the bus, which does not name the agent.
		if text == "" || text == remote.Name || errors.Is(row.sentinel, ErrNoAgent) {
			text = row.sentinel.Error()
		}

		return &callError{name: remote.Name, text: text, sentinel: row.sentinel}
	}
	if remote.Name == standardErrors+"Disconnected" {
		return fmt.Errorf("%w: %s", ErrNoBus, text)
	}

	return &callError{name: remote.Name, text: text}
}
