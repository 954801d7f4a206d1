package dbusapi

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/levels"
)

// call is one method call from the bus. It is never changed.
type call struct {
	sender    string
	serial    uint32
	flags     dbus.Flags
	path      dbus.ObjectPath
	iface     string
	member    string
	signature string
	body      []any
}

func newCall(message *dbus.Message) *call {
	c := &call{serial: message.Serial(), flags: message.Flags, body: message.Body}
	c.sender, _ = message.Headers[dbus.FieldSender].Value().(string)
	c.path, _ = message.Headers[dbus.FieldPath].Value().(dbus.ObjectPath)
	c.iface, _ = message.Headers[dbus.FieldInterface].Value().(string)
	c.member, _ = message.Headers[dbus.FieldMember].Value().(string)
	if signature, ok := message.Headers[dbus.FieldSignature].Value().(dbus.Signature); ok {
		c.signature = signature.String()
	}

	return c
}

// client returns the caller's connection as an identifier of package levels.
func (c *call) client() levels.ClientID { return levels.ClientID(c.sender) }

// reads reports whether the reply may depend on the published status. It is false for frequent
// calls, which need not wait for the publication.
func (c *call) reads() bool {
	switch c.member {
	case "Done", "ReportHealth", "RegisterCallback", "UnregisterCallback", "SubscribeCancellation", "Ping", "GetMachineId":
		return false
	default:
		return true
	}
}

// wantsReply reports whether the caller expects a reply.
func (c *call) wantsReply() bool { return c.flags&dbus.FlagNoReplyExpected == 0 }

// interactive reports whether polkit may ask the user for a password.
func (c *call) interactive() bool { return c.flags&dbus.FlagAllowInteractiveAuthorization != 0 }

// headerValues has the values of the fields of a message.
type headerValues map[dbus.HeaderField]any

// busMessage returns a message, and adds the signature of its body.
func busMessage(kind dbus.Type, fields headerValues, body ...any) *dbus.Message {
	message := &dbus.Message{Type: kind, Headers: map[dbus.HeaderField]dbus.Variant{}, Body: body}
	for field, value := range fields {
		message.Headers[field] = dbus.MakeVariant(value)
	}
	if len(body) > 0 {
		message.Headers[dbus.FieldSignature] = dbus.MakeVariant(dbus.SignatureOf(body...))
	}
	return message
}

// reply returns the message for a successful call.
func (c *call) reply(values []any) *dbus.Message {
	return busMessage(dbus.TypeMethodReply, headerValues{dbus.FieldDestination: c.sender, dbus.FieldReplySerial: c.serial}, values...)
}

// failure returns the message for a failed call.
func (c *call) failure(err error) *dbus.Message {
	name, text := encodeError(err)
	fields := headerValues{dbus.FieldDestination: c.sender, dbus.FieldReplySerial: c.serial, dbus.FieldErrorName: name}
	return busMessage(dbus.TypeError, fields, printable(text))
}

// signalMessage returns a signal. Without a destination it is a broadcast.
func signalMessage(destination string, path dbus.ObjectPath, iface, member string, body ...any) *dbus.Message {
	fields := headerValues{dbus.FieldPath: path, dbus.FieldInterface: iface, dbus.FieldMember: member}
	if destination != "" {
		fields[dbus.FieldDestination] = destination
	}
	return busMessage(dbus.TypeSignal, fields, body...)
}

// preparedCall is a call with valid arguments: the required authorization and the function to run.
type preparedCall struct {
	// permission is set by objectTree.prepare.
	permission

	// details are variables for polkit rules.
	details map[string]string
	// runsCode makes the call need the action apply too, which allows commands as root anyway.
	runsCode bool
	// isSlow is set if the call may take long, for reasons other than the event loop. Every user may make such calls, so
	// they have a limit that leaves workers for root and for callbacks.
	isSlow bool
	run    runner
	// instead, if set, replaces the error of a call that polkit denies. It must not call the backend.
	instead runner
}

// method describes one method with the types of its arguments.
type method struct {
	name, in   string
	permission permission
	prepare    preparer
}

// preparer checks the values of the arguments, after method.check has checked their types and the flags.
type preparer func(c *call) (preparedCall, error)

// runner performs a call, and returns the values of its reply.
type runner func(ctx context.Context) ([]any, error)

// check compares the types of the arguments with the method's signature, and rejects undefined flags.
func (m *method) check(c *call) error {
	if c.signature != m.in {
		return fmt.Errorf("call %s: %w: arguments have types %q, want %q", m.name, levels.ErrInvalid, c.signature, m.in)
	}
	var flags uint64
	for _, argument := range c.body {
		if number, ok := argument.(uint64); ok {
			flags = number
		}
	}
	if defined := m.definedFlags(); flags&^defined != 0 {
		return fmt.Errorf("call %s: %w: unknown flag %#x, defined: %#x", m.name, levels.ErrInvalid, flags&^defined, defined)
	}

	return nil
}

// definedFlags returns the bits that may be set in the method's last argument of type t.
func (m *method) definedFlags() uint64 {
	switch m.name {
	case "RequestOperation", "PlanOperation", "ListObstacles":
		return FlagNoboot
	case "Apply", "MergeNode", "Fence", "ApplyConfiguration", "Join", "EndCompat":
		return FlagDryRun
	case "ReportStandby":
		return flagExcluded
	case "StartService":
		return flagRestart
	case "Done": // a tag, not flags
		return math.MaxUint64
	default:
		return 0
	}
}

// methodTimeout returns the time that the agent has for a call.
func methodTimeout(name string) time.Duration {
	switch name {
	case "Apply", "ApplyConfiguration", "PlanConfiguration", "Join", "StartService", "Migrate", "Failover":
		return applyTimeout
	case "Reload":
		return levels.ReloadTimeout
	default:
		return backendTimeout
	}
}

// result converts the results of the backend to those of a call.
func result[T any](value T, err error) ([]any, error) { return []any{value}, err }
