package dbusapi

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// invokePart calls the first registration, a primary, through the part that the machine would have made for the position.
func invokePart(tb testing.TB, server *runningServer, tag levels.Tag, at levels.Position, isOwed bool) {
	tb.Helper()
	r := server.agent.now().Registrations[0]
	if at.Sequence != levels.Promote {
		r.PartOf = r.ID
		r.ID += 100
		r.Position = at
	}
	if err := server.Invoke(machine.Invoke{Tag: tag, Registration: r, Position: at, IsOwed: isOwed}); err != nil {
		tb.Fatal(err)
	}
}

// watchAnswers returns every Done, also those for tags that are not open.
func watchAnswers(server *runningServer) <-chan machine.CallbackDone {
	answers := make(chan machine.CallbackDone, 64)
	server.agent.setHook(func(_ string, subject any) {
		if done, isDone := subject.(machine.CallbackDone); isDone {
			answers <- done
		}
	})

	return answers
}

func wantAnswer(t *testing.T, answers <-chan machine.CallbackDone, want string) {
	t.Helper()
	done := receive(t, "an answer", answers)
	if got := fmt.Sprint(done.Tag, " ", done.OK, " ", done.Message); got != want {
		t.Errorf("the answer is %q, want %q", got, want)
	}
}

func cancelInit(server *runningServer) {
	server.NotifyCanceled(machine.NotifyCanceled{Sequence: levels.Init, Clients: []levels.ClientID{server.agent.now().Registrations[0].Client}})
}

func succeed(context.Context, Invocation) error { return nil }

func TestPrimaryGetsPromoteAndDemote(t *testing.T) {
	t.Parallel()
	bus, server := start(t)
	answers := watchAnswers(server)
	client := bus.client(t)
	began := make(chan bool, 1)
	primary := Primary{
		Component: "db", Level: 3,
		Promote: func(ctx context.Context, call Invocation) error {
			if call.Tag > 2 {
				began <- true
				<-ctx.Done()
			}

			return ctx.Err()
		},
		Demote: func(_ context.Context, call Invocation) error {
			return fmt.Errorf("level %v, owed %t", call.Level, call.Owed)
		},
	}
	if err := client.RegisterPrimary(testContext(t), primary); err != nil {
		t.Fatal(err)
	}
	primary.Level = 4
	if err := client.RegisterPrimary(testContext(t), primary); !errors.Is(err, levels.ErrAlreadyRegistered) {
		t.Errorf("a second primary of the component: %v", err)
	}
	promote := levels.Position{Sequence: levels.Promote, Level: 3}
	if r := server.agent.now().Registrations[0]; !r.IsPrimary || r.Position != promote || r.CatchUp || r.NoCatchUp || r.EndsWithUnit {
		t.Errorf("the agent has %+v", r)
	}
	invokePart(t, server, 1, levels.Position{Sequence: levels.Init, Level: 3}, false)
	wantAnswer(t, answers, "1 true ")
	invokePart(t, server, 2, levels.Position{Sequence: levels.Demote, Level: 8}, true)
	wantAnswer(t, answers, "2 false level 8, owed true")

	invokePart(t, server, 3, levels.Position{Sequence: levels.Init, Level: 3}, false)
	receive(t, "the promote", began)
	cancelInit(server)
	wantAnswer(t, answers, "3 false context canceled")

	invokePart(t, server, 4, promote, false)
	receive(t, "the promote", began)
	invokePart(t, server, 5, levels.Position{Sequence: levels.Demote, Level: 8}, false)
	wantAnswer(t, answers, "4 false context canceled")
	wantAnswer(t, answers, "5 false level 8, owed false")
	if err := client.Unregister(testContext(t), "db", promote); err != nil {
		t.Error(err)
	}
}

func TestLibcsscPrimary(t *testing.T) {
	bus, server := start(t)
	answers := watchAnswers(server)
	p := bus.startProgram(t)
	p.Exchange("primary db 3", "primary OK")
	p.Exchange("primary db 4", "primary EALREADY .*")
	invokePart(t, server, 1, levels.Position{Sequence: levels.Init, Level: 3}, false)
	p.ReadLine("promote 3 flags=0")
	wantAnswer(t, answers, "1 true ")
	invokePart(t, server, 2, levels.Position{Sequence: levels.Demote, Level: 8}, true)
	p.ReadLine("demote 8 flags=16")
	wantAnswer(t, answers, "2 false still busy")

	p.Exchange("no-catch-up web init 3 hold", "no-catch-up OK")
	if r := server.agent.now().Registrations; r[0].NoCatchUp || !r[1].NoCatchUp {
		t.Errorf("the agent has %+v", r)
	}
	p.Exchange("notify", "notify OK")
	tag := server.agent.invoke("web")
	handle := p.ReadLine(called)[0]
	cancelInit(server)
	p.ReadLine("canceled .*")
	p.Exchange("done "+handle+" 0", "done ESRCH .*")
	wantAnswer(t, answers, fmt.Sprint(tag, " false canceled"))
	p.Exchange("unregister db promote 3", "unregister OK")
}

func TestListsFoldAPrimary(t *testing.T) {
	t.Parallel()
	whole := levels.Registration{ID: 1, IsPrimary: true, Position: levels.Position{Sequence: levels.Promote, Level: 3}}
	part := levels.Registration{ID: 2, IsPrimary: true, PartOf: 1, Position: levels.Position{Sequence: levels.Init, Level: 3}}
	now := newSnapshot(&Status{
		Registrations: []levels.Registration{whole, part},
		Pending:       []levels.InvocationView{{Registration: part, Position: part.Position, IsOwed: true}},
	})
	if rows := registrationRows(now, nil).([]registrationRow); len(rows) != 1 || rows[0].Sequence != "primary" {
		t.Errorf("the registrations are %+v", rows)
	}
	row := pendingRows(now, &call{}).([]invocationRow)[0]
	if open, _ := newInvocation(row, row.entry); row.Registration != RegistrationPath(1) || open.Sequence != levels.Promote || !open.Owed || !open.isOfPrimary {
		t.Errorf("the open call is %+v", row)
	}
}

func TestOwedCallCannotChangeACheckpoint(t *testing.T) {
	t.Parallel()
	bus, server := start(t)
	client := bus.client(t)
	if err := client.RegisterPrimary(testContext(t), Primary{Component: "db", Promote: succeed, Demote: succeed}); err != nil {
		t.Fatal(err)
	}
	for _, isOwed := range []bool{true, false} {
		server.agent.update(func(s *Status) {
			s.Pending = []levels.InvocationView{{Registration: s.Registrations[0], IsOwed: isOwed}}
		})
		for _, c := range []struct {
			by        *Client
			component string
			isRefused bool
		}{{client, "other", isOwed}, {bus.client(t), "db", isOwed}, {bus.client(t), "other", false}} {
			_, err := c.by.SetCheckpoint(testContext(t), c.component, 3, []byte("x"))
			if errors.Is(err, levels.ErrRefused) != c.isRefused {
				t.Errorf("owed %t, %s: %v", isOwed, c.component, err)
			}
		}
	}
}

// unitManager plays systemd. Every caller runs in own.service, and redis.service is an alias of redis-server.service.
type unitManager struct {
	conn       *dbus.Conn
	mu         sync.Mutex
	state      string
	invocation byte
}

func startUnitManager(t *testing.T, bus *testBus) *unitManager {
	t.Helper()
	m := &unitManager{conn: bus.Connect(t), state: "active", invocation: 1}
	own := func(uint32) (dbus.ObjectPath, *dbus.Error) { return unitPath("own.service"), nil }
	err := m.conn.ExportMethodTable(map[string]any{"GetUnitByPID": own}, systemdPath, systemdManager)
	for name, id := range map[string]string{"own": "own", "redis": "redis-server", "redis-server": "redis-server", "typo": "typo"} {
		getAll := func(string) (map[string]dbus.Variant, *dbus.Error) {
			m.mu.Lock()
			defer m.mu.Unlock()
			loadState := map[bool]string{true: "not-found", false: "loaded"}[name == "typo"]

			return options("Id", id+".service", "LoadState", loadState, "ActiveState", m.state, "InvocationID", []byte{m.invocation}), nil
		}
		err = errors.Join(err, m.conn.ExportMethodTable(map[string]any{"GetAll": getAll}, unitPath(name+".service"), propertiesInterface))
	}
	if _, nameErr := m.conn.RequestName(systemdName, 0); nameErr != nil || err != nil {
		t.Fatal(err, nameErr)
	}

	return m
}

func (m *unitManager) set(state string, invocation byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state = state
	m.invocation = invocation
	_ = m.conn.Emit(unitPath("redis-server.service"), propertiesInterface+".PropertiesChanged", systemdUnit, options(), []string{})
}

func TestPrimaryNamesItsUnit(t *testing.T) {
	t.Parallel()
	bus, server := start(t)
	startUnitManager(t, bus)
	client := bus.client(t)
	for index, c := range []struct{ unit, want string }{
		{"", "own.service  true"},
		{"own.service", "own.service  true"},
		{"redis.service", "redis-server.service own.service true"},
		{"typo.service", "there is no unit typo.service"},
		{"data.mount", "want the name of a service"},
		{"redis@.service", "want the name of a service"},
	} {
		err := client.RegisterPrimary(testContext(t), Primary{Component: fmt.Sprint("c", index), Unit: c.unit, Promote: succeed, Demote: succeed})
		got := fmt.Sprint(err)
		if err == nil {
			r := server.agent.now().Registrations[index]
			got = fmt.Sprintf("%s %s %t", r.Unit, r.Caller, r.EndsWithUnit && r.ServesInUnit)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("unit %q: got %q, want %q", c.unit, got, c.want)
		}
	}
}

func TestOnlyRootNamesAnotherUnit(t *testing.T) {
	t.Parallel()
	bus, server := start(t)
	startUnitManager(t, bus)
	user := &callerQueue{identity: identity{uid: uint32(os.Geteuid() + 1), unit: "own.service"}}
	ctx := context.WithValue(testContext(t), callerKey{}, caller{server.session.Load(), user})
	for unit, want := range map[string]error{"own.service": nil, "redis.service": ErrAccessDenied} {
		if err := server.setUnits(ctx, &levels.Registration{Unit: unit}); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", unit, err, want)
		}
	}
}

func TestScriptsDoNotServeThemselves(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]bool{"shop x": true, "/usr/bin/cssc x": false, "cssc-drbd x": false, "renamed run-callback": false} {
		words := strings.Fields(line)
		process := exec.CommandContext(t.Context(), "sh")
		process.Args = []string{words[0], "-c", "echo; read line", words[1]}
		input, _ := process.StdinPipe()
		output, _ := process.StdoutPipe()
		if err := process.Start(); err != nil {
			t.Fatal(err)
		}
		_, _ = output.Read(make([]byte, 1))
		if got := isProgram(uint32(process.Process.Pid)); got != want {
			t.Errorf("%s: got %t", line, got)
		}
		_ = input.Close()
		_ = process.Wait()
	}
	if isProgram(0) {
		t.Error("an unknown process serves itself")
	}
}

func TestPrimaryFollowsItsUnit(t *testing.T) {
	t.Parallel()
	bus, server := start(t)
	units := startUnitManager(t, bus)
	client := bus.client(t)
	err := client.RegisterPrimary(testContext(t), Primary{
		Component: "db", Level: 3, Unit: "redis.service",
		Promote: func(ctx context.Context, _ Invocation) error {
			if !client.isUnitIn(ctx, "redis.service", "active") {
				return errors.New("too early")
			}

			return nil
		},
		Demote: func(context.Context, Invocation) error { return errors.New("no answer") },
	})
	if err != nil {
		t.Fatal(err)
	}
	first := watchAnswers(server)
	invokePart(t, server, 9, levels.Position{Sequence: levels.Promote, Level: 3}, false)
	wantAnswer(t, first, "9 true ")
	requests := make(chan any, 8)
	server.agent.setHook(func(call string, argument any) {
		if strings.HasSuffix(call, "egister") {
			requests <- argument
		}
	})
	units.set("activating", 1) // it waits for its restart
	if got, _ := receive(t, "a request", requests).(levels.Registration); !got.IsRenewal {
		t.Errorf("the restart has caused %+v, want a renewal", got)
	}
	_ = client.SubscribeCancellation(testContext(t)) // waits for the registration
	answers := watchAnswers(server)
	invokePart(t, server, 1, levels.Position{Sequence: levels.Promote, Level: 3}, false)
	_, _ = client.Status(testContext(t)) // the call has arrived
	units.set("active", 2)
	wantAnswer(t, answers, "1 true ")
	invokePart(t, server, 2, levels.Position{Sequence: levels.Demote, Level: 8}, false)
	wantAnswer(t, answers, "2 false no answer")
	units.set("failed", 2)
	invokePart(t, server, 3, levels.Position{Sequence: levels.Demote, Level: 8}, false)
	wantAnswer(t, answers, "3 true ")
	invokePart(t, server, 4, levels.Position{Sequence: levels.Demote, Level: 8}, true)
	wantAnswer(t, answers, "4 false no answer")
}
