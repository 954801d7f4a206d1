package dbusapi

import (
	"errors"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/integration/privatebus"
	"github.com/cssc-ha/cssc/levels"
)

// TestUnidentifiedCaller decodes a literal reply, so that the marker cannot be reworded.
func TestUnidentifiedCaller(t *testing.T) {
	err := decodeError(dbus.Error{Name: "org.freedesktop.DBus.Error.AccessDenied", Body: []any{"identify the caller: access denied: EOF"}})
	if !errors.Is(err, errUnidentified) || !errors.Is(err, ErrAccessDenied) {
		t.Errorf("got %#v, want errUnidentified, which is an ErrAccessDenied", err)
	}
}

// TestCheckOperations checks that a refusal or denial is not a failure, and that missing credentials are one.
func TestCheckOperations(t *testing.T) {
	const noCredentials = `<policy context="mandatory"><deny send_destination="org.freedesktop.DBus"
		send_interface="org.freedesktop.DBus" send_member="GetConnectionUnixUser"/></policy>`
	for _, c := range []struct {
		name, policy      string
		planned           error
		isDenied, isError bool
	}{
		{name: "planned"},
		{name: "refused", planned: levels.ErrRefused},
		{name: "another operation", planned: levels.ErrOperationInProgress},
		{name: "unprivileged", isDenied: true},
		{name: "no state log", planned: levels.ErrTryAgain, isError: true},
		{name: "no credentials", policy: noCredentials, isError: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			bus, agent := startBus(t, privatebus.Open+c.policy), newFakeAgent()
			agent.fail["Operation"] = c.planned
			bus.serve(t, agent).privileged = func(uint32) bool { return !c.isDenied }
			if isDenied, err := bus.client(t).CheckOperations(testContext(t)); isDenied != c.isDenied || (err != nil) != c.isError {
				t.Errorf("denied: %v, error: %v", isDenied, err)
			}
		})
	}
}
