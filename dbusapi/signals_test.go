package dbusapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// listen returns the signals of the agent that a plain connection receives.
func listen(t *testing.T, bus *testBus) chan *dbus.Signal {
	t.Helper()
	conn := bus.Connect(t, dbus.WithSignalHandler(dbus.NewSequentialSignalHandler()))
	if err := conn.AddMatchSignalContext(testContext(t), dbus.WithMatchSender(BusName)); err != nil {
		t.Fatal(err)
	}
	signals := make(chan *dbus.Signal, 100)
	conn.Signal(signals)

	return signals
}

// next returns the next signal that is not from the bus itself.
func next(t *testing.T, signals chan *dbus.Signal) *dbus.Signal {
	t.Helper()
	for {
		if signal := receive(t, "a signal", signals); !strings.HasPrefix(signal.Name, driverName+".Name") {
			return signal
		}
	}
}

func position(sequence levels.Sequence, level levels.Level) levels.Position {
	return levels.Position{Sequence: sequence, Level: level}
}

// TestNoticesBecomeSignals checks name, arguments and documented types of the signal for each
// notice.
func TestNoticesBecomeSignals(t *testing.T) {
	bus, server := start(t)
	signals := listen(t, bus)
	described, err := describe(ManagerInterface)
	if err != nil {
		t.Fatal(err)
	}
	types := map[string]string{}
	for _, s := range described.Signals {
		for _, a := range s.Args {
			types[s.Name] += a.Type
		}
	}
	operation := levels.OperationView{ID: 4, Kind: levels.OperationShutdown, Node: "n1", Mode: levels.ModeHalt, By: "uid 0", Error: "e\x07", Result: levels.ResultFailed}
	seen := map[string]bool{}
	for _, row := range []struct {
		notice machine.Action
		want   string
	}{
		{machine.ReportMasterReady{Node: "n1", Term: 3}, "MasterReady n1 3 map[]"},
		{machine.ReportStateChanged{Role: levels.RoleVice, OldRole: levels.RoleMaster}, "RoleChanged n1 vice master 3 map[]"},
		{machine.ReportSequenceStarted{Run: 5, Sequence: levels.Init, Term: 3, Cause: "boot"}, "SequenceStarted 5 init boot map[term:@t 3]"},
		{machine.ReportLevelReached{Run: 5, Position: position(levels.Init, levels.Last)}, "LevelReached 5 init -1 map[]"},
		{
			machine.ReportSequenceFinished{Record: levels.RunRecord{Run: 5, Sequence: levels.Shut, Role: levels.RoleSpare, Term: 3, Cause: "uid 0", Outcome: "failed", Reason: "x"}},
			`SequenceFinished 5 shut failed map[cause:"uid 0" reason:"x" role:"spare" term:@t 3]`,
		},
		{
			machine.ReportFailed{Run: 5, Policy: levels.PolicyHold, Participant: levels.Participant{
				Kind: levels.KindMember, Name: "a.service", Position: position(levels.Init, 2), Target: levels.ReadyTarget(), Reason: "exit status 1",
			}},
			`ComponentFailed a.service init 2 exit status 1 map[kind:"member" policy:"hold" run:@t 5 target:"ready"]`,
		},
		{
			machine.ReportFailed{Run: 5, Policy: levels.PolicyHold, Participant: levels.Participant{
				Kind: levels.KindCallback, Name: "a", Position: position(levels.Init, 2), Reason: "timed out",
			}},
			`ComponentFailed a init 2 timed out map[kind:"callback" policy:"hold" run:@t 5]`,
		},
		{
			machine.ReportFailed{Participant: levels.Participant{
				Kind: levels.KindCallback, Name: "a", Position: position(levels.Promote, 2), Reason: "no disk",
			}},
			`ComponentFailed a promote 2 no disk map[after_start:true kind:"callback"]`,
		},
		{
			machine.ReportOperationStarted{Operation: operation},
			`OperationNew 4 /org/cssc/Agent1/operation/4 n1 map[by:"uid 0" mode:"halt" operation:"shutdown" reason:"" to:""]`,
		},
		{
			machine.ReportOperationFinished{Operation: operation},
			`OperationRemoved 4 /org/cssc/Agent1/operation/4 n1 failed map[by:"uid 0" error:"e?" mode:"halt" operation:"shutdown" reason:"" to:""]`,
		},
	} {
		// Notices without a signal come first and must not appear.
		server.agent.update(nil, machine.ReportStateChanged{}, machine.ReportHeld{}, machine.ReportWaiting{}, machine.ReportDropped{}, machine.ReportTargetLost{}, machine.ReportQualified{},
			machine.StartUnits{}, machine.PersistQualified{}, row.notice)
		signal := next(t, signals)
		name := strings.TrimPrefix(signal.Name, ManagerInterface+".")
		got := name
		for _, value := range signal.Body {
			got += fmt.Sprint(" ", value)
		}
		if got != row.want || signal.Path != RootPath {
			t.Errorf("%T became\n%s, want\n%s", row.notice, got, row.want)
		}
		if got := dbus.SignatureOf(signal.Body...).String(); got != types[name] {
			t.Errorf("%s has types %s, described are %s", name, got, types[name])
		}
		seen[name] = true
	}
	for _, name := range []string{"Callback", "SequenceCanceled", "NodeJoined", "NodeLeft", "NodeFailed", "NodeQualified", "NodeDisqualified", "CheckpointChanged"} {
		seen[name] = true // tested elsewhere
	}
	for name := range types {
		if !seen[name] {
			t.Errorf("no test for signal %s", name)
		}
	}
}

// TestPropertiesChangeBeforeSignals checks that each object sends one signal for all its
// properties, before the notices of the same publication.
func TestPropertiesChangeBeforeSignals(t *testing.T) {
	bus, server := start(t)
	signals := listen(t, bus)
	running := levels.OperationView{ID: 1, Kind: levels.OperationShutdown, Result: levels.ResultRunning}
	server.agent.update(func(s *Status) { s.Operations = append(s.Operations, running) }, machine.ReportOperationStarted{Operation: running})
	if signal := next(t, signals); signal.Name != ManagerInterface+".OperationNew" {
		t.Fatalf("first came %v", signal)
	}
	ended := running
	ended.Result, ended.Error = levels.ResultFailed, "no"
	server.agent.update(func(s *Status) {
		s.State, s.Role, s.Version, s.LeaseRemaining = levels.StateLeaving, levels.RoleSpare, "changed", 77
		s.Run = &levels.RunView{Run: 8, Sequence: levels.Shut, Level: levels.Last, Phase: levels.PhaseHeld, Reason: "db"}
		s.Operations = []levels.OperationView{ended}
		s.Nodes[0].Role = levels.RoleSpare
	}, machine.ReportOperationFinished{Operation: ended})
	for _, want := range []string{
		RootPath + " " + ManagerInterface + ` map[Level:-1 Phase:"held" Reason:"db" Role:"spare" Run:@t 8 Sequence:"shut" State:"leaving"] []`,
		RootPath + "/node/n1 " + NodeInterface + ` map[Role:"spare"] []`,
		RootPath + "/operation/1 " + OperationInterface + ` map[Error:"no" Result:"failed"] []`,
	} {
		signal := next(t, signals)
		if got := fmt.Sprint(signal.Path, " ", signal.Body[0], " ", signal.Body[1], " ", signal.Body[2]); got != want || signal.Name != propertiesInterface+".PropertiesChanged" {
			t.Errorf("signal %s\n%s, want\n%s", signal.Name, got, want)
		}
	}
	if signal := next(t, signals); signal.Name != ManagerInterface+".OperationRemoved" {
		t.Errorf("last came %v", signal)
	}
	// Without a change there is no PropertiesChanged.
	server.agent.update(nil, machine.ReportMasterReady{Node: "n1"})
	if signal := next(t, signals); signal.Name != ManagerInterface+".MasterReady" {
		t.Errorf("signal %v without a change", signal)
	}
}

// TestNodeObjectsFollowNodeTable checks the signals for nodes that join, leave and fail, with and
// without a change of the node table.
func TestNodeObjectsFollowNodeTable(t *testing.T) {
	bus, server := start(t)
	signals := listen(t, bus)
	server.agent.update(func(s *Status) {
		s.Nodes = append(s.Nodes,
			levels.NodeView{Node: "n2", State: levels.StateUp, Alive: true}, levels.NodeView{Node: "n3", State: levels.StateLeaving, Alive: true},
			levels.NodeView{Node: "n4", State: levels.StateUp}, levels.NodeView{Node: "n5", State: levels.StateUp, Alive: true})
	})
	server.agent.update(func(s *Status) { s.Nodes[1].Alive, s.Election = false, "away" }) // this node has left, which says nothing of n2
	server.agent.update(func(s *Status) { s.Nodes[1].Alive, s.Election = true, "following" })
	server.agent.update(func(s *Status) { s.Nodes[1].Alive, s.Nodes[2].Alive, s.Nodes[2].State = false, false, levels.StateDown })
	server.agent.update(func(s *Status) { s.Nodes[1].Alive = true })
	server.agent.update(func(s *Status) { s.Nodes = s.Nodes[:2] })
	want := "NodeJoined n2, NodeJoined n3, NodeJoined n5, NodeJoined n2, NodeFailed n2, NodeLeft n3, NodeJoined n2, NodeFailed n5"
	var got []string
	for len(got) < strings.Count(want, ",")+1 {
		if signal := next(t, signals); signal.Name != propertiesInterface+".PropertiesChanged" {
			got = append(got, fmt.Sprint(strings.TrimPrefix(signal.Name, ManagerInterface+"."), " ", signal.Body[0]))
		}
	}
	if text := strings.Join(got, ", "); text != want {
		t.Errorf("signals are\n%s, want\n%s", text, want)
	}
}

// TestRemoteEventsAreReportedOnce checks that events on other nodes cause one signal, and that
// events on this node follow only from notices.
func TestRemoteEventsAreReportedOnce(t *testing.T) {
	bus, server := start(t)
	signals := listen(t, bus)
	server.agent.update(func(s *Status) {
		s.Role, s.Master, s.MasterReady, s.Nodes[0].Role = levels.RoleSpare, "n2", false, levels.RoleSpare
		s.Nodes = append(s.Nodes, levels.NodeView{Node: "n2", Role: levels.RoleSpare, Term: 3, Alive: true}, levels.NodeView{Node: "n3", Role: levels.RoleMaster})
	})
	server.agent.update(func(s *Status) { s.Nodes[1].Role, s.Nodes[1].Term, s.Term = levels.RoleMaster, 4, 4 })
	server.agent.update(func(s *Status) { s.MasterReady = true })
	server.agent.update(func(s *Status) { s.Nodes[1].Role, s.Nodes[2].Alive = levels.RoleOffline, true })
	server.agent.update(func(s *Status) { s.Nodes[1].Role, s.Term = levels.RoleSpare, 5 })
	want := "NodeJoined[n2], RoleChanged[n2 master spare 4], MasterReady[n2 4], NodeJoined[n3], RoleChanged[n2 offline master 4], " +
		"NodeDisqualified[n2], RoleChanged[n2 spare offline 4], MasterReady[n2 5], NodeQualified[n2]"
	var got []string
	for len(got) < strings.Count(want, "], ")+1 {
		if signal := next(t, signals); signal.Name != propertiesInterface+".PropertiesChanged" {
			got = append(got, fmt.Sprint(strings.TrimPrefix(signal.Name, ManagerInterface+"."), signal.Body[:len(signal.Body)-1]))
		}
	}
	if text := strings.Join(got, ", "); text != want {
		t.Errorf("signals are\n%s, want\n%s", text, want)
	}
}

// Goal: a subscriber that counts NodeDisqualified and NodeQualified knows which nodes can hold a role.
// Method: n2 is locked and unlocked, then shut down so fast that its role offline is never seen; then this node, n1, is
// shut down without a reboot. Both return. n3 is lost and returns, which sends neither.
func TestQualifiedSignalsComeInPairs(t *testing.T) {
	bus, server := start(t)
	signals := listen(t, bus)
	set := func(index int, state levels.NodeState, role levels.Role, alive bool) {
		server.agent.update(func(s *Status) { s.Nodes[index].State, s.Nodes[index].Role, s.Nodes[index].Alive = state, role, alive })
	}
	server.agent.update(func(s *Status) {
		s.Nodes = append(s.Nodes, levels.NodeView{Node: "n2"}, levels.NodeView{Node: "n3"})
	})
	set(1, levels.StateUp, levels.RoleSpare, true)
	set(2, levels.StateUp, levels.RoleVice, true)
	set(1, levels.StateUp, levels.RoleOffline, true)
	set(1, levels.StateUp, levels.RoleSpare, true)
	set(1, levels.StateLeaving, levels.RoleUnknown, false)
	set(1, levels.StateJoining, levels.RoleUnknown, true)
	set(1, levels.StateInitializing, levels.RoleSpare, true)
	set(2, levels.StateUp, levels.RoleUnknown, false)
	set(2, levels.StateInitializing, levels.RoleSpare, true)
	set(0, levels.StateShuttingDown, levels.RoleOffline, true)
	set(0, levels.StateDown, levels.RoleUnknown, true)
	set(0, levels.StateInitializing, levels.RoleSpare, true)
	server.agent.update(nil, machine.ReportMasterReady{Node: "end"})
	var got []string
	for signal := next(t, signals); signal.Name != ManagerInterface+".MasterReady"; signal = next(t, signals) {
		if strings.HasSuffix(signal.Name, "ualified") {
			got = append(got, fmt.Sprint(strings.TrimPrefix(signal.Name, ManagerInterface+".Node"), " ", signal.Body[0]))
		}
	}
	const want = "Disqualified n2, Qualified n2, Disqualified n2, Qualified n2, Disqualified n1, Qualified n1"
	if text := strings.Join(got, ", "); text != want {
		t.Errorf("signals are\n%s, want\n%s", text, want)
	}
}

// TestUnicastSignalsReachOneConnection checks that other connections do not receive Callback and
// SequenceCanceled.
func TestUnicastSignalsReachOneConnection(t *testing.T) {
	bus, server := start(t)
	signals := listen(t, bus)
	client := bus.client(t)
	calls := make(chan receivedCall, 1)
	canceled := make(chan string, 1)
	client.OnCanceled(func(sequence levels.Sequence, last levels.Level) { canceled <- fmt.Sprint(sequence, " ", last) })
	register(t, client, calls)
	server.agent.invoke("naming")
	got := receive(t, "the invocation", calls)
	server.NotifyCanceled(machine.NotifyCanceled{Clients: []levels.ClientID{server.agent.now().Registrations[0].Client}, Sequence: levels.Init, LastLevel: 3})
	if text := receive(t, "the cancellation", canceled); text != "init 3" {
		t.Errorf("cancelled %s", text)
	}
	if got.ctx.Err() == nil {
		t.Error("the context of the invocation has not ended")
	}
	server.agent.update(nil, machine.ReportMasterReady{Node: "n1"})
	if signal := next(t, signals); signal.Name != ManagerInterface+".MasterReady" {
		t.Errorf("another connection received %v", signal)
	}
}
