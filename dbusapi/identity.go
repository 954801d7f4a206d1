package dbusapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/names"
)

const (
	// unknownPID is the error for a client outside of the PID namespace of the bus.
	unknownPID = "org.freedesktop.DBus.Error.UnixProcessIdUnknown"

	systemdName    = "org.freedesktop.systemd1"
	systemdPath    = "/org/freedesktop/systemd1"
	systemdManager = "org.freedesktop.systemd1.Manager"
	noUnitForPID   = "org.freedesktop.systemd1.NoUnitForPID"

	polkitName      = "org.freedesktop.PolicyKit1"
	polkitPath      = "/org/freedesktop/PolicyKit1/Authority"
	polkitInterface = "org.freedesktop.PolicyKit1.Authority"
	// polkitInteraction lets polkit ask the user for a password.
	polkitInteraction uint32 = 1
)

var errNoPolkit = errors.New("polkit is not available")

// identity holds the credentials of a connection. They are read at the first call that needs them
// and never change. It also holds what the connection was allowed.
type identity struct {
	known bool
	uid   uint32
	pid   uint32
	unit  string
	// unitTries is the number of requests for the unit that may follow. It is 0 once the unit is known.
	unitTries int
	// grants are the allowed requests for the action register.
	grants map[grant]bool
	// hasRegistered reports that the connection was allowed to register a component.
	hasRegistered bool
	// awaitsSubscription reports that SubscribeCancellation takes effect with the first registration.
	awaitsSubscription bool
}

// maxUnitTries limits the requests for the unit of a client, each of which may take lookupTimeout.
const maxUnitTries = 3

// privileged reports whether a user needs no authorization: root and the user of the agent.
func privileged(uid uint32) bool { return uid == 0 || int(uid) == os.Geteuid() }

// credentials returns the user and process that opened a connection. It avoids GetConnectionCredentials, whose reply may carry a
// descriptor of the process.
func (s *session) credentials(ctx context.Context, name string) (uid, pid uint32, err error) {
	bus := s.conn.BusObject()
	user := bus.GoWithContext(ctx, driverName+".GetConnectionUnixUser", 0, nil, name)
	process := bus.GoWithContext(ctx, driverName+".GetConnectionUnixProcessID", 0, nil, name)
	if err = (<-user.Done).Store(&uid); err != nil {
		return 0, 0, err
	}
	err = (<-process.Done).Store(&pid)
	if isRemote(err, unknownPID) {
		return uid, 0, nil
	}

	return uid, pid, err
}

// unitOf returns the systemd unit of a process, or "" if it has none.
func (s *session) unitOf(ctx context.Context, pid uint32) (string, error) {
	if pid == 0 {
		return "", nil
	}
	var object dbus.ObjectPath
	// Without FlagNoAutoStart, a bus that has just restarted keeps the request until systemd is back.
	call := s.conn.Object(systemdName, systemdPath).CallWithContext(ctx, systemdManager+".GetUnitByPID", 0, pid)
	if err := call.Store(&object); err != nil {
		if isRemote(err, noUnitForPID) {
			return "", nil
		}

		return "", fmt.Errorf("ask systemd for the unit of process %d: %w", pid, err)
	}
	unit, valid := unescape(path.Base(string(object)))
	if !valid {
		return "", nil
	}

	return unit, nil
}

// withGroup adds the detail "group" if the action stays within a named group. A rule for one group must not allow the others, which
// change the cluster through any bus name.
func (s *Server) withGroup(action string, details map[string]string) map[string]string {
	group, isNamed := strings.CutPrefix(s.busName, names.GroupBus+".")
	if !isNamed || !slices.Contains([]string{"register", "switchover", "qualify", "sequence", "pause", "failover"}, action) {
		return details
	}
	all := map[string]string{"group": group}
	maps.Copy(all, details)

	return all
}

// askPolkit returns an error unless polkit allows the call.
func (s *session) askPolkit(ctx context.Context, c *call, prepared *preparedCall) error {
	action := cmp.Or(prepared.action, prepared.details["operation"])
	id := fmt.Sprintf("cssc%s-%d", c.sender, c.serial)
	var flags uint32
	timeout := lookupTimeout
	if c.interactive() {
		flags = polkitInteraction
		timeout = interactionTimeout
	}
	callCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	subject := struct {
		Kind    string
		Details map[string]dbus.Variant
	}{"system-bus-name", map[string]dbus.Variant{"name": dbus.MakeVariant(c.sender)}}
	object := s.conn.Object(polkitName, polkitPath)
	var reply struct {
		Authorized bool
		Challenge  bool
		Details    map[string]string
	}
	err := object.CallWithContext(callCtx, polkitInterface+".CheckAuthorization", 0,
		subject, names.ActionPrefix+action, s.server.withGroup(action, prepared.details), flags, id).Store(&reply)
	switch {
	case err != nil && callCtx.Err() != nil:
		// This closes the password dialog.
		object.Go(polkitInterface+".CancelCheckAuthorization", dbus.FlagNoReplyExpected, nil, id)

		return fmt.Errorf("%s: %w: %w: it did not answer in time", action, ErrAccessDenied, errNoPolkit)
	case err != nil:
		//nolint:errorlint // the caller must not match the cause
		return fmt.Errorf("%s: %w: %w (%v), so only root is authorized", action, ErrAccessDenied, errNoPolkit, err)
	case reply.Authorized:
		return nil
	case reply.Challenge && !c.interactive():
		return fmt.Errorf("%s: %w: allow interaction and try again", action, ErrInteractionNeeded)
	case prepared.details["component"] != "":
		return fmt.Errorf("%s: %w by polkit action %s%s for the component %s",
			action, ErrAccessDenied, names.ActionPrefix, action, prepared.details["component"])
	default:
		return fmt.Errorf("%s: %w by polkit action %s%s", action, ErrAccessDenied, names.ActionPrefix, action)
	}
}
