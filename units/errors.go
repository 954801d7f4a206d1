package units

import (
	"errors"
	"fmt"

	"github.com/godbus/dbus/v5"
)

// ErrNoBus says that the system bus or the service behind it did not answer in time. The result of
// the request is unknown. Repeat it after a notification by Changed.
var ErrNoBus = errors.New("system bus is not reachable")

// errLost interrupts a task when its connection breaks. The task continues on the next connection.
var errLost = errors.New("connection to the system bus lost")

// UnitError is a refusal by PID 1. The request started and stopped nothing.
type UnitError struct {
	// Unit is the unit that the request named.
	Unit string
	// Name is the D-Bus error name, such as "org.freedesktop.systemd1.TransactionIsDestructive".
	Name string
	// Message is the error text of systemd.
	Message string
}

func newUnitError(unit string, reply error) *UnitError {
	remote, _ := errors.AsType[dbus.Error](reply)

	return &UnitError{Unit: unit, Name: remote.Name, Message: reply.Error()}
}

// Error returns the name of the unit and the error text of systemd.
func (e *UnitError) Error() string { return fmt.Sprintf("unit %s: %s", e.Unit, e.Message) }

// prefixError is deferred by a function whose errors all begin with the same words.
func prefixError(err *error, prefix string) {
	if *err != nil {
		*err = fmt.Errorf("%s: %w", prefix, *err)
	}
}
