package dbusapi

import (
	"maps"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestShorthandsEqualRequestOperation checks that polkit and the agent cannot tell a shorthand from its long form.
func TestShorthandsEqualRequestOperation(t *testing.T) {
	bus, server := unprivileged(t)
	polkit := startPolkit(t, bus, func(string, uint32) (bool, bool) { return true, false })
	conn := bus.Connect(t)
	request := func(member string, arguments ...any) (string, map[string]string, machine.OperationRequested) {
		t.Helper()
		body, name, text := ask(t, conn, RootPath, ManagerInterface+"."+member, arguments...)
		requests := server.agent.operations()
		if name != "" || body[0] != OperationPath(levels.OperationID(len(requests))) {
			t.Fatalf("%s%v gave %v, %s: %s", member, arguments, body, name, text)
		}
		action, _, _ := strings.Cut(receive(t, "a request to polkit", polkit.requests), " ")
		polkit.mu.Lock()
		defer polkit.mu.Unlock()

		return action, polkit.details, requests[len(requests)-1]
	}
	for _, row := range []struct {
		member, argument string
		long             []any
	}{
		{"Shutdown", "noboot", []any{"shutdown", "", FlagNoboot, options()}},
		{"Shutdown", "poweroff", []any{"shutdown", "", uint64(0), options("mode", "poweroff")}},
		{"Switchover", "", []any{"switchover", "", uint64(0), options()}},
		{"Switchover", "n2", []any{"switchover", "", uint64(0), options("to", "n2")}},
		{"Lock", "", []any{"disqualify", "", uint64(0), options()}},
		{"Lock", "n2", []any{"disqualify", "n2", uint64(0), options()}},
		{"Unlock", "n2", []any{"qualify", "n2", uint64(0), options()}},
	} {
		action, details, got := request(row.member, row.argument)
		wantAction, wantDetails, want := request("RequestOperation", row.long...)
		if action != wantAction || !maps.Equal(details, wantDetails) || got != want {
			t.Errorf("%s(%q)\n gave %s %v %+v\n want %s %v %+v", row.member, row.argument, action, details, got, wantAction, wantDetails, want)
		}
	}
}

// TestShorthandsRejectInvalidInput checks name and text of the errors, and that no operation begins.
func TestShorthandsRejectInvalidInput(t *testing.T) {
	bus, server := start(t)
	conn := bus.Connect(t)
	const invalid, noNode, modes = standardErrors + "InvalidArgs", names.ErrorPrefix + "NoSuchNode", `["reboot" "poweroff" "halt" "noboot"`
	for _, row := range []struct {
		member     string
		argument   any
		name, text string
	}{
		{"Shutdown", "n1", invalid, `mode "n1", want one of ` + modes},
		{"Shutdown", "", invalid, modes},
		{"Shutdown", strings.Repeat("x", 10000), invalid, modes},
		{"Shutdown", uint64(1), invalid, `want "s"`},
		{"Switchover", strings.Repeat("n", MaxNodeName+1), noNode, "at most 128 bytes"},
		{"Lock", "n9", noNode, "n9"},
		{"Unlock", "n9", noNode, "n9"},
	} {
		_, name, text := ask(t, conn, RootPath, ManagerInterface+"."+row.member, row.argument)
		if name != row.name || !strings.Contains(text, row.text) {
			t.Errorf("%s(%.20v)\n gave %s: %s\n want %s with %q", row.member, row.argument, name, text, row.name, row.text)
		}
	}
	if got := server.agent.operations(); len(got) > 0 {
		t.Errorf("the agent has begun %+v", got)
	}
}
