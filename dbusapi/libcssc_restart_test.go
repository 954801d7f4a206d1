package dbusapi

import (
	"slices"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/integration/privatebus"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// waitListed waits until the agent has a registration of the component.
func waitListed(tb testing.TB, agent *fakeAgent, component string) {
	tb.Helper()
	ctx := testContext(tb)
	for ctx.Err() == nil {
		if slices.ContainsFunc(agent.now().Registrations, func(r levels.Registration) bool { return r.Component == component }) {
			return
		}
	}
	tb.Fatalf("%s is not registered again", component)
}

// TestLibcsscKeepsAnswerForAgent restarts the agent during a callback. The answer must arrive
// later, and the component must not be invoked twice.
func TestLibcsscKeepsAnswerForAgent(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("register naming init 3 hold", "register OK")
	want := server.agent.invoke("naming")
	tag := p.ReadLine(called)[0]
	server.stop()
	p.Exchange("done "+tag+" 0", "done OK")
	p.Exchange("done "+tag+" 0", "done ESRCH .*")
	p.Exchange("info", "info EAGAIN .*")
	p.Exchange("master", "master EAGAIN .*")
	p.Exchange("conf 1 100", "conf EAGAIN .*")
	p.Exchange("operation one 3 - 0", "operation EAGAIN .*")
	bus.serve(t, server.agent)
	if done := receive(t, "Done", server.agent.done); done.Tag != want || !done.OK {
		t.Fatalf("done is %+v", done)
	}
	server.agent.invoke("naming")
	p.ReadLine(called)
}

// TestLibcsscAcceptsLostReplyToDone stops the agent after it has received Done. The repeated Done
// gets NoSuchInvocation, which counts as success.
func TestLibcsscAcceptsLostReplyToDone(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("register naming init 3 hold", "register OK")
	server.agent.invoke("naming")
	tag := p.ReadLine(called)[0]
	reached, release, repeated := make(chan struct{}), make(chan struct{}), make(chan struct{})
	server.agent.setHook(func(call string, _ any) {
		if call == "Done" {
			close(reached)
			<-release
		}
	})
	p.Send("done " + tag + " 0")
	receiveClosed(t, "Done at the agent", reached)
	server.agent.setHook(func(call string, _ any) {
		if call == "Done" {
			close(repeated)
		}
	})
	_ = server.session.Load().conn.Close()
	close(release)
	receive(t, "Done", server.agent.done)
	p.ReadLine("done OK")
	receiveClosed(t, "the repeated answer", repeated)
	server.agent.setHook(nil)
	waitListed(t, server.agent, "naming")
	server.agent.invoke("naming")
	next := p.ReadLine(called)[0]
	p.Exchange("done "+next+" 0", "done OK")
}

// TestLibcsscFindsMissedInvocation checks that a missed Callback signal is found in the list of
// open invocations, once.
func TestLibcsscFindsMissedInvocation(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("register naming init 3 hold", "register OK")
	server.stop()
	r := server.agent.now().Registrations[0]
	server.agent.update(func(s *Status) {
		s.Pending = []levels.InvocationView{{Tag: 77, Registration: r, Position: r.Position, Noboot: true}}
	})
	restarted := bus.serve(t, server.agent)
	tag := p.ReadLine(`callback (0x[0-9a-f]+) init 3 flags=1 .*`)[0]
	resume := machine.Invoke{Tag: 77, Registration: r, Position: r.Position, Resume: true}
	if err := restarted.Invoke(resume); err != nil {
		t.Fatal(err)
	}
	p.Exchange("done "+tag+" 0", "done OK")
	if err := restarted.Invoke(resume); err != nil {
		t.Fatal(err)
	}
	p.Exchange("info", "info OK .*") // the reply arrives after the signal
	p.Exchange("info", "info OK .*")
}

// TestLibcsscRegistersAgainAfterAgentRestart starts an agent that has lost all registrations and
// invocations.
func TestLibcsscRegistersAgainAfterAgentRestart(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("register naming init 3 hold", "register OK")
	server.agent.invoke("naming")
	tag := p.ReadLine(called)[0]
	server.stop()
	server.agent.update(func(s *Status) { s.Pending, s.Registrations = nil, nil })
	bus.serve(t, server.agent)
	waitListed(t, server.agent, "naming")
	server.agent.invoke("naming")
	next := p.ReadLine(called)[0]
	p.Exchange("done "+tag+" 0", "done ESRCH .*")
	p.Exchange("done "+next+" 0", "done OK")
}

// TestLibcsscReportsHealthAgain restarts the agent without its registrations, and the bus. The library must repeat its
// last report, and only while the component is unhealthy.
func TestLibcsscReportsHealthAgain(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	reported := func(want string) {
		t.Helper()
		if got := receive(t, "the report", server.agent.health); got != want {
			t.Errorf("report: got %q, want %q", got, want)
		}
	}
	p.Exchange("register naming init 3 hold", "register OK")
	p.Exchange("health naming disk", "health OK")
	reported("naming false disk")
	p.Exchange("register naming promote 3 hold", "register OK")
	p.Exchange("unregister naming init 3", "unregister OK")
	server.stop()
	server.agent.update(func(s *Status) { s.Registrations = nil })
	server = bus.serve(t, server.agent)
	reported("naming false disk")
	bus.Restart(t)
	receive(t, "BusLost", server.agent.lost)
	reported("naming false disk")
	p.Exchange("health naming", "health OK")
	reported("naming true ")

	p.Exchange("poll off", "poll OK") // nothing but the next call may register again
	server.stop()
	server.agent.update(func(s *Status) { s.Registrations = nil })
	bus.serve(t, server.agent)
	p.Exchange("health naming network", "health OK")
	reported("naming false network")
	p.Exchange("unregister naming promote 3", "unregister OK")
	p.Exchange("health naming disk", "health ENOENT .*")
}

// TestLibcsscSurvivesBusRestart checks that registrations are repeated and open invocations are
// closed.
func TestLibcsscSurvivesBusRestart(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("register naming init 3 hold", "register OK")
	p.Exchange("register other shut -1 hold", "register OK")
	p.Exchange("notify", "notify OK")
	for range 3 {
		server.agent.invoke("naming")
		tag := p.ReadLine(called)[0]
		bus.Restart(t)
		receive(t, "BusLost", server.agent.lost)
		waitListed(t, server.agent, "naming")
		waitListed(t, server.agent, "other")
		server.agent.invoke("naming")
		next := p.ReadLine(called)[0]
		p.Exchange("done "+tag+" 0", "done ESRCH .*")
		p.Exchange("done "+next+" 0", "done OK")
		r := server.agent.now().Registrations[0]
		server.NotifyCanceled(machine.NotifyCanceled{Clients: []levels.ClientID{r.Client}, Sequence: levels.Demote, LastLevel: 2})
		p.ReadLine("canceled demote 2")
	}
}

// TestLibcsscWaitsForBus checks that the library reconnects without busy waiting.
func TestLibcsscWaitsForBus(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("wait 0", "wait OK")
	p.Exchange("register naming init 3 hold", "register OK")
	bus.Stop()
	receive(t, "BusLost", server.agent.lost)
	p.Exchange("register other init 3 hold", "register EAGAIN .*")
	p.Exchange("info", "info EAGAIN .*")
	bus.Start(t)
	waitListed(t, server.agent, "naming")
	p.Exchange("wait 60000", "wait OK")
	p.Exchange("register other init 3 hold", "register OK")
	server.agent.invoke("other")
	p.ReadLine(called)
}

// TestLibcsscWaitsForTheAgent starts the program before the agent, with and without a time limit.
func TestLibcsscWaitsForTheAgent(t *testing.T) {
	bus := startBus(t, privatebus.Open)
	p := bus.startProgram(t)
	p.Exchange("wait 0", "wait OK")
	p.Exchange("register naming init 3 hold", "register EAGAIN .*")
	p.Exchange("notify", "notify EAGAIN .*")
	p.Exchange("wait 60000", "wait OK")
	p.Send("register naming init 3 hold")
	server := bus.serve(t, newFakeAgent())
	p.ReadLine("register OK")
	server.agent.invoke("naming")
	p.ReadLine(called)
}

// TestLibcsscRemovesUncertainRegistrations loses the reply to a registration, so the program gets
// an error. The registration must be removed, and an invocation of it must be answered.
func TestLibcsscRemovesUncertainRegistrations(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("wait 0", "wait OK")
	p.Exchange("register first init 0 hold", "register OK")
	position := levels.Position{Sequence: levels.Init, Level: 3}
	orphan := levels.Registration{ID: 99, Component: "naming", Position: position, Client: server.agent.now().Registrations[0].Client}
	server.agent.update(func(s *Status) {
		s.Registrations = append(s.Registrations, orphan)
		s.Pending = []levels.InvocationView{{Tag: 500, Registration: orphan, Position: position}}
	})
	server.agent.mu.Lock()
	server.agent.fail["Register"] = ErrTimeout
	server.agent.mu.Unlock()
	removed := make(chan levels.RegistrationID, 8)
	server.agent.setHook(func(call string, subject any) {
		if call == "Unregister" {
			removed <- subject.(levels.RegistrationID)
		}
	})
	p.Exchange("register naming init 3 hold", "register EAGAIN .*")
	if id := receive(t, "the removed registration", removed); id != orphan.ID {
		t.Errorf("registration %d was removed, want %d", id, orphan.ID)
	}
	if done := receive(t, "Done", server.agent.done); done.Tag != 500 || !done.OK {
		t.Errorf("done is %+v", done)
	}
}

// TestLibcsscReportsOperationResults checks that results are reported also after restarts of agent
// and bus.
func TestLibcsscReportsOperationResults(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("operation one 3 - 1", "operation OK")
	p.Exchange("operation two 4 - 0 n1", "operation OK")
	if requests := server.agent.operations(); len(requests) != 2 || requests[0].Mode != levels.ModeNoboot || requests[1].To != "n1" ||
		requests[0].Reason != "the test says so" || requests[1].Kind != levels.OperationSwitchover {
		t.Errorf("the agent got the requests %+v", requests)
	}
	server.agent.finish(1, levels.ResultDone, "")
	p.ReadLine("result one COMPLETED ")
	server.agent.finish(2, levels.ResultFailed, "n1 does not answer")
	p.ReadLine("result two FAILED n1 does not answer")
	p.Exchange("operation three 1 n1 0", "operation OK")
	p.Exchange("operation four 2 n1 0", "operation OK")
	p.Exchange("operation five 2 n1 0", "operation OK")
	server.stop()
	server.agent.finish(3, levels.ResultDone, "")
	server.agent.update(func(s *Status) { s.Operations = s.Operations[:4] }) // the agent no longer lists operation 5
	bus.serve(t, server.agent)
	first, second := p.ReadLine("result (.*)"), p.ReadLine("result (.*)")
	if got := []string{first[0], second[0]}; !slices.Contains(got, "three COMPLETED ") ||
		!slices.Contains(got, "five UNKNOWN the agent was restarted and does not know the operation any more") {
		t.Errorf("results are %q", got)
	}
	bus.Restart(t)
	receive(t, "BusLost", server.agent.lost)
	p.Exchange("wait 60000", "wait OK")
	p.Exchange("register naming init 3 hold", "register OK")
	server.agent.finish(4, levels.ResultCanceled, "")
	p.ReadLine("result four FAILED canceled|result four FAILED ended")
}

// TestLibcsscAcceptsResultsOnlyFromAgent sends the end of an operation from another connection.
func TestLibcsscAcceptsResultsOnlyFromAgent(t *testing.T) {
	bus, server := start(t)
	p := bus.startProgram(t)
	p.Exchange("register naming init 3 hold", "register OK")
	p.Exchange("operation one 3 - 1", "operation OK")
	forger := bus.Connect(t)
	to := string(server.agent.now().Registrations[0].Client)
	forger.Send(signalMessage(to, RootPath, ManagerInterface, "OperationRemoved", uint64(1), OperationPath(1), "n1", "done",
		map[string]dbus.Variant{}), nil)
	ask(t, forger, RootPath, peerInterface+".Ping")
	p.Exchange("info", "info OK .*")
	server.agent.finish(1, levels.ResultFailed, "no")
	p.ReadLine("result one FAILED no")
}
