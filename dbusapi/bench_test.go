package dbusapi

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// echo is an object served by godbus itself, for comparison.
type echo struct{ done chan uint64 }

// Echo returns its argument.
func (e *echo) Echo(tag uint64) (uint64, *dbus.Error) {
	if e.done != nil {
		e.done <- tag
	}

	return tag, nil
}

func startEcho(tb testing.TB, bus *testBus, e *echo) *dbus.Conn {
	tb.Helper()
	conn := bus.Connect(tb)
	if err := conn.Export(e, "/echo", "org.example.Echo"); err != nil {
		tb.Fatal(err)
	}
	if _, err := conn.RequestName("org.example.Echo", dbus.NameFlagDoNotQueue); err != nil {
		tb.Fatal(err)
	}

	return conn
}

// BenchmarkCallback measures one callback: from Invoke until the agent has the client's Done. For
// comparison it measures one call with godbus on the same bus. Both need two messages. The goal is
// a ratio of at most 1.5.
func BenchmarkCallback(b *testing.B) {
	bus, server := start(b)
	client := bus.client(b)
	answered := make(chan error, 1)
	err := client.Register(testContext(b), Registration{Component: "bench", Sequence: levels.Init, Level: 1}, func(_ context.Context, call Invocation) {
		answered <- client.Done(b.Context(), call.Tag, nil)
	})
	if err != nil {
		b.Fatal(err)
	}
	startEcho(b, bus, &echo{})
	object := bus.Connect(b).Object("org.example.Echo", "/echo")
	var callbacks, echoes []time.Duration
	for b.Loop() {
		began := time.Now()
		server.agent.invokeAll()
		receive(b, "Done", server.agent.done)
		callbacks = append(callbacks, time.Since(began))
		// The reply to Done is not measured, but must not delay the next round.
		if err = receive(b, "the reply", answered); err != nil {
			b.Fatal(err)
		}
		began = time.Now()
		var back uint64
		if err = object.Call("org.example.Echo.Echo", 0, uint64(1)).Store(&back); err != nil {
			b.Fatal(err)
		}
		echoes = append(echoes, time.Since(began))
	}
	ours, theirs := median(callbacks), median(echoes)
	b.ReportMetric(float64(ours.Nanoseconds())/1000, "µs/callback")
	b.ReportMetric(float64(theirs.Nanoseconds())/1000, "µs/echo")
	b.ReportMetric(float64(ours)/float64(theirs), "ratio")
}

// median returns the middle value, which single delays of the machine do not affect.
func median(durations []time.Duration) time.Duration {
	slices.Sort(durations)

	return durations[len(durations)/2]
}

const (
	benchClients   = 20
	benchCallbacks = 1000
)

// BenchmarkLevelOf1000Callbacks measures 1000 callbacks to 20 clients. For comparison it sends the
// same messages between plain connections. The goal is a ratio of at most 1.5.
func BenchmarkLevelOf1000Callbacks(b *testing.B) {
	bus, server := start(b)
	for index := range benchClients {
		client := bus.client(b)
		for level := range benchCallbacks / benchClients {
			err := client.Register(testContext(b), Registration{
				Component: fmt.Sprint("c", index), Sequence: levels.Init, Level: levels.Level(level),
			}, func(_ context.Context, call Invocation) {
				go func() { _ = client.Done(b.Context(), call.Tag, nil) }()
			})
			if err != nil {
				b.Fatal(err)
			}
		}
	}
	bare := startBare(b, bus)
	var ours, theirs time.Duration
	for b.Loop() {
		began := time.Now()
		server.agent.invokeAll()
		for range benchCallbacks {
			receive(b, "Done", server.agent.done)
		}
		ours += time.Since(began)
		began = time.Now()
		bare.invokeAll()
		for range benchCallbacks {
			receive(b, "the echo", bare.echo.done)
		}
		theirs += time.Since(began)
	}
	b.ReportMetric(float64(ours.Milliseconds())/float64(b.N), "ms/level")
	b.ReportMetric(float64(theirs.Milliseconds())/float64(b.N), "ms/bare")
	b.ReportMetric(float64(ours)/float64(theirs), "ratio")
}

// bareBench sends the messages of a level between plain connections.
type bareBench struct {
	conn  *dbus.Conn
	echo  *echo
	names []string
}

func startBare(b *testing.B, bus *testBus) *bareBench {
	b.Helper()
	bare := &bareBench{echo: &echo{done: make(chan uint64, benchCallbacks)}}
	bare.conn = startEcho(b, bus, bare.echo)
	for range benchClients {
		conn := bus.Connect(b, dbus.WithSignalHandler(dbus.NewSequentialSignalHandler()))
		signals := make(chan *dbus.Signal, benchCallbacks)
		conn.Signal(signals)
		object := conn.Object("org.example.Echo", "/echo")
		go func() {
			for signal := range signals {
				if signal.Name != ManagerInterface+".Callback" {
					continue
				}
				go func() { _ = object.Call("org.example.Echo.Echo", 0, signal.Body[0]) }()
			}
		}()
		bare.names = append(bare.names, conn.Names()[0])
	}

	return bare
}

func (b *bareBench) invokeAll() {
	info := infoOf(levels.Info{Node: "n1", Cluster: "local", Master: "n1"}, 0, false)
	for tag := range uint64(benchCallbacks) {
		b.conn.Send(signalMessage(b.names[tag%benchClients], RootPath, ManagerInterface, "Callback",
			tag, RegistrationPath(1), "c", "init", int32(1), uint64(0), info), nil)
	}
}

// invokeAll opens an invocation for every registration.
func (a *fakeAgent) invokeAll() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.open == nil {
		a.open = map[levels.Tag]levels.ClientID{}
	}
	for _, r := range a.status.Registrations {
		tag := a.nextTag
		a.nextTag++
		info := levels.Info{Node: "n1", Cluster: "local", Master: "n1"}
		a.open[tag] = r.Client
		if err := a.server.Invoke(machine.Invoke{Tag: tag, Registration: r, Position: r.Position, Info: info}); err != nil {
			panic(err)
		}
	}
}
