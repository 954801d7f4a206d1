package dbusapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestInvalidInputIsRejected checks error name and text for invalid arguments of every method. The
// agent must not be called.
func TestInvalidInputIsRejected(t *testing.T) {
	bus, server := start(t)
	conn := bus.Connect(t)
	server.agent.setHook(func(call string, subject any) { t.Errorf("the agent was called: %s %v", call, subject) })
	many := options()
	for index := range MaxOptions + 1 {
		many[fmt.Sprint("o", index)] = dbus.MakeVariant(true)
	}
	none := options()
	for _, row := range []struct {
		method    string
		arguments []any
		want      string // last part of the error name
		text      string // part of the error text
	}{
		{"RegisterCallback", []any{"a", "bogus", int32(1), none}, "InvalidArgs", `want one of ["init" "shut"`},
		{"RegisterCallback", []any{"a", strings.Repeat("x", 10000), int32(1), none}, "InvalidArgs", "sequence"},
		{"RegisterCallback", []any{"a", "init", int32(-2), none}, "InvalidArgs", "0…99, or -1 for last"},
		{"RegisterCallback", []any{"a", "init", int32(100), none}, "InvalidArgs", "level 100"},
		{"RegisterCallback", []any{"", "init", int32(1), none}, "InvalidArgs", "empty"},
		{"RegisterCallback", []any{strings.Repeat("x", 129), "init", int32(1), none}, "InvalidArgs", "at most 128"},
		{"RegisterCallback", []any{"a b", "init", int32(1), none}, "InvalidArgs", "letters, digits and @._:-"},
		{"RegisterCallback", []any{"a\n", "init", int32(1), none}, "InvalidArgs", `"a\n"`},
		{"RegisterCallback", []any{"a", "init", int32(1), options("cookies", uint64(1))}, "InvalidArgs", "allowed: cookie (t), timeout-usec (t), on-failure (s)"},
		{"RegisterCallback", []any{"a", "init", int32(1), options("cookie", "1")}, "InvalidArgs", `option cookie has type "s", want "t"`},
		{"RegisterCallback", []any{"a", "init", int32(1), options("cookie", strings.Repeat("x", 8000))}, "InvalidArgs", "option cookie"},
		{"RegisterCallback", []any{"a", "init", int32(1), options("timeout-usec", uint64(0))}, "InvalidArgs", "want 1…"},
		{"RegisterCallback", []any{"a", "init", int32(1), options("timeout-usec", MaxTimeoutUSec+1)}, "InvalidArgs", "want 1…"},
		{"RegisterCallback", []any{"a", "init", int32(1), options("on-failure", "inherit")}, "InvalidArgs", `"hold" "abort" "continue" "fence"`},
		{"RegisterCallback", []any{"a", "init", int32(1), many}, "InvalidArgs", "at most 16"},
		{"RegisterCallback", []any{"a", "init", uint32(1), none}, "InvalidArgs", `want "ssia{sv}"`},
		{"RegisterCallback", []any{"a", "init", int32(1)}, "InvalidArgs", `want "ssia{sv}"`},
		{"UnregisterCallback", []any{dbus.ObjectPath("/org/cssc/Agent1/registration/x")}, ".NoSuchRegistration", "/registration/x"},
		{"UnregisterCallback", []any{"/org/cssc/Agent1/registration/1"}, "InvalidArgs", `want "o"`},
		{"ReportHealth", []any{"", false, ""}, "InvalidArgs", "empty"},
		{"Done", []any{uint64(1), int32(1), ""}, "InvalidArgs", "want 0 (done) or -1 (error)"},
		{"Done", []any{uint64(1), int32(0)}, "InvalidArgs", `want "tis"`},
		{"SubscribeCancellation", []any{uint64(4)}, "InvalidArgs", "unknown flag 0x4"},
		{"RequestOperation", []any{"explode", "", uint64(0), none}, "InvalidArgs", `"disqualify" "qualify" "shutdown" "switchover" "start"`},
		{"RequestOperation", []any{"shutdown", strings.Repeat("n", MaxNodeName+1), uint64(0), none}, ".NoSuchNode", "at most 128 bytes"},
		{"RequestOperation", []any{"shutdown", "", uint64(2), none}, "InvalidArgs", "unknown flag 0x2"},
		{"RequestOperation", []any{"shutdown", "", uint64(0), options("mode", "sleep")}, "InvalidArgs", `"reboot" "poweroff" "halt" "noboot" "standalone" "soft-reboot"`},
		{"RequestOperation", []any{"shutdown", "", uint64(1), options("mode", "reboot")}, "InvalidArgs", "contradicts"},
		{"RequestOperation", []any{"qualify", "", uint64(1), none}, "InvalidArgs", "apply to shutdown"},
		{"RequestOperation", []any{"qualify", "", uint64(0), options("mode", "halt")}, "InvalidArgs", "apply to shutdown"},
		{"RequestOperation", []any{"qualify", "", uint64(0), options("to", "n1")}, "InvalidArgs", "applies to switchover"},
		{"RequestOperation", []any{"switchover", "", uint64(0), options("to", "")}, "InvalidArgs", "name of a node"},
		{"RequestOperation", []any{"shutdown", "", uint64(0), options("dry-run", true)}, "InvalidArgs", "allowed: mode (s), to (s), force (b), reason (s), callbacks-only (b)"},
		{"RequestOperation", []any{"shutdown", "", uint64(0), options("reason", strings.Repeat("x", 1025))}, "InvalidArgs", "at most 1024"},
		{"RequestOperation", []any{"qualify", "", uint64(0), options("callbacks-only", true)}, "InvalidArgs", "applies to shutdown"},
		{"PlanOperation", []any{"shutdown", strings.Repeat("n", MaxNodeName+1), uint64(0), none}, ".NoSuchNode", "nnn"},
		{"NodeStatus", []any{"n2", uint64(1)}, "InvalidArgs", "0x1"},
		{"NodeStatus", []any{strings.Repeat("n", MaxNodeName+1), uint64(0)}, ".NoSuchNode", "at most 128 bytes"},
		{"NodeHistory", []any{"n2", uint32(0), uint64(4)}, "InvalidArgs", "0x4"},
		{"NodeHistory", []any{strings.Repeat("n", MaxNodeName+1), uint32(0), uint64(0)}, ".NoSuchNode", "nnn"},
		{"GetConfig", []any{"levels.bogus"}, "InvalidArgs", "bogus"},
		{"GetConfig", []any{strings.Repeat("k", MaxConfigKey+1)}, "InvalidArgs", "at most 128"},
		{"GetStatus", []any{uint64(1)}, "InvalidArgs", "unknown flag"},
		{"ListNodes", []any{uint64(1)}, "InvalidArgs", "unknown flag"},
		{"ListRegistrations", []any{uint64(1)}, "InvalidArgs", "unknown flag"},
		{"ListOperations", []any{uint64(1)}, "InvalidArgs", "unknown flag"},
		{"ListMembers", []any{uint64(1)}, "InvalidArgs", "unknown flag"},
		{"History", []any{uint32(1), uint64(1)}, "InvalidArgs", "unknown flag"},
		{"Retry", []any{"bogus", uint64(0)}, "InvalidArgs", "sequence"},
		{"Skip", []any{"init", uint64(1)}, "InvalidArgs", "unknown flag"},
		{"Abort", []any{"init", uint64(1)}, "InvalidArgs", "unknown flag"},
		{"Sync", []any{uint64(1)}, "InvalidArgs", "unknown flag"},
		{"Reload", []any{uint64(1)}, "InvalidArgs", "unknown flag"},
		{"Keys", []any{"steal", "", uint64(0)}, "InvalidArgs", `"list" "rotate" "remove"`},
		{"Keys", []any{"list", "0123456789ab", uint64(0)}, "InvalidArgs", "only remove takes one"},
		{"Keys", []any{"remove", "", uint64(0)}, "InvalidArgs", "12 hexadecimal digits"},
		{"Keys", []any{"remove", "0123456789AB", uint64(0)}, "InvalidArgs", "not the name of a key"},
		{"Keys", []any{"remove", strings.Repeat("0", 13), uint64(0)}, "InvalidArgs", "not the name of a key"},
		{"Keys", []any{"list", "", uint64(1)}, "InvalidArgs", "unknown flag 0x1"},
		{"ResetVoter", []any{uint64(1)}, "InvalidArgs", "unknown flag"},
		{"Failover", []any{"n9", uint64(0), none}, ".NoSuchNode", `"n9"`},
		{"Failover", []any{"", uint64(0), none}, ".NoSuchNode", `""`},
		{"Failover", []any{"n1", uint64(1), none}, "InvalidArgs", "unknown flag"},
		{"Failover", []any{"n1", uint64(0), options("hurry", true)}, "InvalidArgs", "allowed: reason (s)"},
		{"Failover", []any{"n1", uint64(0), options("reason", "a\x1b[1m")}, "InvalidArgs", "control characters"},
		{"Failover", []any{"n1,n9", uint64(0), none}, ".NoSuchNode", `"n9"`},
		{"Pause", []any{uint64(0), uint64(0), none}, "InvalidArgs", "one second to 24 hours"},
		{"Pause", []any{uint64(1 << 63), uint64(0), none}, "InvalidArgs", "one second to 24 hours"},
		{"Pause", []any{uint64(1e6), uint64(1), none}, "InvalidArgs", "unknown flag"},
		{"Pause", []any{uint64(1e6), uint64(0), options("reason", "a\x1b[1m")}, "InvalidArgs", "control characters"},
		{"ForgetCluster", []any{uint64(1)}, "InvalidArgs", "unknown flag"},
		{"Apply", []any{[]byte("x"), uint64(2), none}, "InvalidArgs", "unknown flag"},
		{"Apply", []any{[]byte{0x1f, 0x8b, 1}, uint64(0), none}, "InvalidArgs", "damaged"},
		{"Apply", []any{make([]byte, MaxCall), uint64(0), none}, "LimitsExceeded", ""},
		{"Join", []any{"", uint64(0), none}, "InvalidArgs", "address"},
		{"Join", []any{"192.0.2.1", uint64(0), options("keyring", "ring")}, "InvalidArgs", "absolute path"},
		{"GetPendingCallbacks", []any{uint64(1)}, "InvalidArgs", `want ""`},
		{"MasterReady", []any{"n1"}, "InvalidArgs", `want ""`},
	} {
		want := standardErrors + row.want
		if short, own := strings.CutPrefix(row.want, "."); own {
			want = names.ErrorPrefix + short
		}
		_, name, text := ask(t, conn, RootPath, ManagerInterface+"."+row.method, row.arguments...)
		if name != want || !strings.Contains(text, row.text) {
			t.Errorf("%s(%.60v)\n gave %s: %s\n want %s with %q", row.method, row.arguments, name, text, want, row.text)
		}
	}
}

// TestEveryMethodReachesTheAgent checks the arguments that the agent receives and the types of the
// replies.
func TestEveryMethodReachesTheAgent(t *testing.T) {
	bus, server := start(t)
	conn, types := bus.rawCaller(t)
	var recorded list[string]
	server.agent.setHook(func(call string, subject any) { recorded.add(fmt.Sprintf("%s %+v", call, subject)) })
	manager := func(member string, arguments ...any) []any {
		t.Helper()
		body, name, text := ask(t, conn, RootPath, ManagerInterface+"."+member, arguments...)
		if name != "" {
			t.Fatalf("%s gave %s: %s", member, name, text)
		}
		if want := resultTypes(t, member); types() != want {
			t.Errorf("%s returns types %s, want %s", member, types(), want)
		}

		return body
	}
	path := manager("RegisterCallback", "naming@1", "shut", int32(-1), options("cookie", uint64(5)))[0].(dbus.ObjectPath)
	if path != RegistrationPath(7) {
		t.Fatalf("registration is %s", path)
	}
	manager("SubscribeCancellation", uint64(0))
	if body := manager("GetPendingCallbacks"); len(body[0].([][]any)) != 0 {
		t.Fatalf("pending is %v", body)
	}
	tag := server.agent.invoke("naming@1")
	rows := manager("GetPendingCallbacks")[0].([][]any)
	if len(rows) != 1 || rows[0][0] != uint64(tag) || rows[0][1] != "naming@1" || rows[0][2] != path || rows[0][3] != "shut" || rows[0][4] != int32(-1) {
		t.Fatalf("pending is %v", rows)
	}
	if info := rows[0][6].(map[string]dbus.Variant); keys(info) != "cluster cookie master node resume role state term vice" || info["cookie"].Value() != uint64(5) {
		t.Fatalf("info is %v", info)
	}
	manager("Done", uint64(tag), int32(0), "")
	manager("ReportHealth", "naming@1", false, "no\ndisk")
	manager("UnregisterCallback", path)
	if got := manager("RequestOperation", "shutdown", "n1", FlagNoboot, options("reason", "why", "force", true))[0]; got != OperationPath(1) {
		t.Fatalf("operation is %v", got)
	}
	if got := manager("PlanOperation", "switchover", "", uint64(0), options("to", "n2"))[0].([]string); len(got) != 2 {
		t.Fatalf("plan is %v", got)
	}
	manager("Retry", "init", uint64(0))
	manager("Skip", "promote", uint64(0))
	manager("Abort", "demote", uint64(0))
	manager("Sync", uint64(0))
	manager("Reload", uint64(0))
	if got := fmt.Sprint(manager("Keys", "remove", "ffeeddccbb99", uint64(0))); got != "[[[0011223344aa true [n1 n2] []] [ffeeddccbb99 false [n1] [n2]]]]" {
		t.Fatalf("keys are %v", got)
	}
	manager("ResetVoter", uint64(0))
	manager("Failover", "n1", uint64(0), options("reason", "fire"))
	manager("ForgetCluster", uint64(0))
	if got := fmt.Sprint(manager("Apply", []byte("[limits]"), FlagDryRun, options("reason", "why"))); got != "[[limits.history_runs: default → 5]]" {
		t.Fatalf("the plan is %v", got)
	}
	manager("Join", "192.0.2.1", uint64(0), options())
	if got := manager("History", uint32(2), uint64(0))[0].([]string); len(got) != 2 {
		t.Fatalf("history is %v", got)
	}
	want := []string{
		fmt.Sprintf("Register %+v", levels.Registration{
			Component: "naming@1", Position: levels.Position{Sequence: levels.Shut, Level: levels.Last}, Client: levels.ClientID(conn.Names()[0]),
			Cookie: 5, PID: uint32(os.Getpid()),
		}),
		"SubscribeCancellation " + conn.Names()[0],
		fmt.Sprintf("Done {Tag:%d Client:%s OK:true Message:}", tag, conn.Names()[0]),
		"ReportHealth {Client:" + conn.Names()[0] + " Component:naming@1 OK:false Reason:no disk}",
		"Unregister 7",
	}
	calls := recorded.all()
	if !slices.Equal(calls[:5], want) {
		t.Errorf("calls\n%q, want\n%q", calls[:5], want)
	}
	requests := server.agent.operations()
	uid := requests[0].By
	if requests[0] != (machine.OperationRequested{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot, Force: true, Reason: "why", By: uid}) || !strings.HasPrefix(uid, "uid ") {
		t.Errorf("first request is %+v", requests[0])
	}
	if requests[1] != (machine.OperationRequested{Kind: levels.OperationSwitchover, To: "n2", DryRun: true, By: uid}) {
		t.Errorf("second request is %+v", requests[1])
	}
	if others := strings.Join(calls[7:], ", "); others != "Retry init, Skip promote, Abort demote, Sync <nil>, Reload <nil>, "+
		"Keys {Verb:remove Key:ffeeddccbb99 By:"+uid+"}, ResetVoter <nil>, "+
		"Failover {Fenced:n1 Reason:fire By:"+uid+" AcceptsDataLoss:false Force:false IsLastResort:false}, "+
		"ForgetCluster <nil>, Apply [limits] why true, Join 192.0.2.1 /etc/cssc/keyring false, History 2" {
		t.Errorf("further calls: %s", others)
	}
}

// TestListsAndStatus checks that the lists and the status document have the documented types and
// the same content.
func TestListsAndStatus(t *testing.T) {
	bus, server := start(t)
	conn, types := bus.rawCaller(t)
	client := bus.client(t)
	register(t, client, make(chan receivedCall, 1))
	if _, err := client.RequestOperation(testContext(t), OperationRequest{Kind: levels.OperationDisqualify, Force: true}); err != nil {
		t.Fatal(err)
	}
	server.agent.update(func(s *Status) {
		s.Members = []levels.MemberView{{Unit: "a.service", Target: levels.ReadyTarget(), Outcome: levels.OutcomeFailed, Reason: "exit status 1"}}
		s.Problems = []string{"window is short"}
		s.Nodes[0].Qualified = false
	})
	for member, want := range map[string]string{
		"ListNodes":         "[[n1 up master 3 true false true   /org/cssc/Agent1/node/n1]]",
		"ListRegistrations": "[[7 naming init 3 " + string(server.agent.now().Registrations[0].Client) + "  60000000 continue /org/cssc/Agent1/registration/7]]",
		"ListOperations":    "[[1 disqualify n1 " + server.agent.now().Operations[0].By + " begin running 5000 /org/cssc/Agent1/operation/1]]",
		"ListMembers":       "[[a.service ready failed exit status 1]]",
	} {
		body, name, text := ask(t, conn, RootPath, ManagerInterface+"."+member, uint64(0))
		if name != "" {
			t.Fatalf("%s gave %s: %s", member, name, text)
		}
		if want := resultTypes(t, member); types() != want {
			t.Errorf("%s returns types %s, want %s", member, types(), want)
		}
		if got := fmt.Sprint(body[0]); got != want {
			t.Errorf("%s gave\n%s, want\n%s", member, got, want)
		}
	}
	status, err := client.Status(testContext(t))
	if err != nil {
		t.Fatal(err)
	}
	if status.Node != "n1" || status.Registrations[0].Component != "naming" || status.Members[0].Outcome != levels.OutcomeFailed || status.Problems[0] != "window is short" {
		t.Errorf("status is %+v", status)
	}
	text, err := client.StatusText(testContext(t))
	var top map[string]json.RawMessage
	if err != nil || json.Unmarshal([]byte(text), &top) != nil {
		t.Fatalf("%v: %s", err, text)
	}
	const want = "cluster config_hash election headless lease_remaining_usec master master_ready members need_reload node nodes operations pending " +
		"problems qualified quorate reached reached_any ready registrations role state term version vice voters voters_heard"
	if keys(top) != want {
		t.Errorf("the status document has %s, want %s", keys(top), want)
	}
}

// TestEveryErrorHasAName checks that every sentinel error that can be sent has a D-Bus name.
func TestEveryErrorHasAName(t *testing.T) {
	local := []string{"ErrNoBus", "ErrClosed", "ErrNotConnected", "ErrNameTaken"} // errors of the local side
	table, err := os.ReadFile("errors.go")
	if err != nil {
		t.Fatal(err)
	}
	_, body, _ := strings.Cut(string(table), "func errorNames()")
	for file, prefix := range map[string]string{"../levels/errors.go": "levels.", "errors.go": ""} {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		found := regexp.MustCompile(`(?m)^\t(Err\w+)\s+= errors.New`).FindAllStringSubmatch(string(source), -1)
		if len(found) < 8 {
			t.Fatalf("%s has only %d sentinels", file, len(found))
		}
		for _, match := range found {
			if name := match[1]; !slices.Contains(local, name) && !strings.Contains(body, "{"+prefix+name+",") {
				t.Errorf("%s%s has no D-Bus name", prefix, name)
			}
		}
	}
}

// TestErrorsKeepTheirType checks that errors.Is and the error text give the same result on both
// sides of the bus.
func TestErrorsKeepTheirType(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	for _, row := range errorNames() {
		sentinel := row.sentinel
		if errors.Is(sentinel, ErrNoAgent) || errors.Is(sentinel, ErrUnknownCall) {
			continue // sent by the bus itself
		}
		server.agent.mu.Lock()
		server.agent.fail["Sync"] = fmt.Errorf("sync levels: %w: because", sentinel)
		server.agent.mu.Unlock()
		err := client.Sync(testContext(t))
		wantText := fmt.Sprintf("sync levels: %v: because", sentinel)
		switch name, _ := encodeError(sentinel); {
		case err == nil || err.Error() != wantText:
			t.Errorf("%v came back as %v", sentinel, err)
		case name == standardErrors+"AccessDenied" && errors.Is(err, ErrAccessDenied):
		case name == standardErrors+"Timeout" && errors.Is(err, ErrTimeout):
		case !errors.Is(err, sentinel):
			t.Errorf("%v came back as %#v", sentinel, err)
		}
	}
	server.agent.mu.Lock()
	server.agent.fail["Sync"] = errors.New("disk \x1b[31mon fire")
	server.agent.mu.Unlock()
	if err := client.Sync(testContext(t)); err == nil || err.Error() != "disk ?[31mon fire" {
		t.Errorf("an unknown error came back as %v", err)
	}
}

func TestMasterReadyAndConfig(t *testing.T) {
	bus, server := start(t)
	client := bus.client(t)
	node, term, err := client.MasterReady(testContext(t))
	if node != "n1" || term != 3 || err != nil {
		t.Fatalf("master is %s %d %v", node, term, err)
	}
	server.agent.update(func(s *Status) { s.MasterReady = false })
	if _, _, err = client.MasterReady(testContext(t)); !errors.Is(err, levels.ErrTryAgain) {
		t.Fatalf("without a ready master: %v", err)
	}
	for key, want := range map[string]any{
		"channel":            BusName,
		"levels.init":        int32(10),
		"event.master-ready": "type='signal',sender='org.cssc.Agent1',path='/org/cssc/Agent1',interface='org.cssc.Agent1.Manager',member='MasterReady'",
		"event.disqualified": "type='signal',sender='org.cssc.Agent1',path='/org/cssc/Agent1',interface='org.cssc.Agent1.Manager',member='NodeDisqualified'",
		"event.qualified":    "type='signal',sender='org.cssc.Agent1',path='/org/cssc/Agent1',interface='org.cssc.Agent1.Manager',member='NodeQualified'",
	} {
		if got, err := client.Config(testContext(t), key); got != want || err != nil {
			t.Errorf("config %s is %v %v, want %v", key, got, err, want)
		}
	}
	if _, err = client.Config(testContext(t), "nonsense"); !errors.Is(err, levels.ErrInvalid) {
		t.Errorf("config nonsense gave %v", err)
	}
}

// TestDoneWithForeignTag checks that Done fails for the tag of another client and for an unknown
// tag.
func TestDoneWithForeignTag(t *testing.T) {
	bus, server := start(t)
	client, other := bus.client(t), bus.client(t)
	calls := make(chan receivedCall, 1)
	register(t, client, calls)
	tag := server.agent.invoke("naming")
	receive(t, "the invocation", calls)
	if err := other.Done(testContext(t), tag, nil); !errors.Is(err, ErrAccessDenied) {
		t.Errorf("a foreign tag gave %v", err)
	}
	if err := client.Done(testContext(t), tag+1, nil); !errors.Is(err, levels.ErrNoSuchInvocation) {
		t.Errorf("an unknown tag gave %v", err)
	}
	if err := client.Done(testContext(t), tag, nil); err != nil {
		t.Errorf("the client's own tag gave %v", err)
	}
	if err := other.Register(testContext(t), Registration{Component: "naming", Sequence: levels.Init, Level: 3}, nil); !errors.Is(err, levels.ErrAlreadyRegistered) {
		t.Errorf("a second registration gave %v", err)
	}
}
