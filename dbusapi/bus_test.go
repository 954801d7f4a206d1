package dbusapi

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/integration/privatebus"
)

// testTimeout bounds every wait in a test.
const testTimeout = time.Minute

// testBus is a private bus with helpers for these tests.
type testBus struct {
	*privatebus.Bus

	address string
}

// startBus starts a private bus with the given policy. It stops at the end of the test.
func startBus(tb testing.TB, policy string) *testBus {
	tb.Helper()
	bus := privatebus.Start(tb, policy+privatebus.Limits)

	return &testBus{bus, bus.Address()}
}

// rawCaller returns a plain connection, and a function that returns the types in the last reply.
func (b *testBus) rawCaller(tb testing.TB) (*dbus.Conn, func() string) {
	tb.Helper()
	var last atomic.Value
	conn := b.Connect(tb, dbus.WithIncomingInterceptor(func(message *dbus.Message) {
		if message.Type == dbus.TypeMethodReply {
			signature, _ := message.Headers[dbus.FieldSignature].Value().(dbus.Signature)
			last.Store(signature.String())
		}
	}))

	return conn, func() string { return last.Load().(string) }
}

// client returns a connected Client.
func (b *testBus) client(tb testing.TB) *Client {
	tb.Helper()
	client, err := Connect(testContext(tb), ClientOptions{Address: b.address, Logger: testLogger(tb)})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { _ = client.Close() })

	return client
}

// testContext returns a context that ends with the test or after testTimeout.
func testContext(tb testing.TB) context.Context {
	tb.Helper()
	ctx, cancel := context.WithTimeout(tb.Context(), testTimeout)
	tb.Cleanup(cancel)

	return ctx
}

func testLogger(tb testing.TB) *slog.Logger {
	tb.Helper()
	if !testing.Verbose() {
		return slog.New(slog.DiscardHandler)
	}
	// tb.Output must not be used after the end of the test, but goroutines may still log.
	return slog.New(slog.NewTextHandler(io.Writer(os.Stderr), &slog.HandlerOptions{Level: slog.LevelDebug}))
}

// receive returns the next value of a channel.
func receive[T any](tb testing.TB, what string, from <-chan T) T {
	tb.Helper()
	timer := time.NewTimer(testTimeout)
	defer timer.Stop()
	select {
	case v, open := <-from:
		if !open {
			tb.Fatalf("waiting for %s: channel is closed", what)
		}

		return v
	case <-timer.C:
		tb.Fatalf("waiting for %s: nothing came", what)
		panic("unreachable")
	}
}

// runningServer is a server on a bus with its fake agent.
type runningServer struct {
	*Server
	agent *fakeAgent
	// stop ends Run and waits for it.
	stop func()
	// result is the result of Run, after stop.
	result error
}

// serve starts a server for the agent. Another server may have used the agent before.
func (b *testBus) serve(tb testing.TB, agent *fakeAgent) *runningServer {
	tb.Helper()

	return b.serveGroup(tb, agent, "")
}

func (b *testBus) serveGroup(tb testing.TB, agent *fakeAgent, group string) *runningServer {
	tb.Helper()
	server := New(Options{Backend: agent, Logger: testLogger(tb), Address: b.address, Group: group})
	agent.mu.Lock()
	agent.server = server
	agent.publish(nil)
	agent.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	running := &runningServer{Server: server, agent: agent}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		running.result = server.Run(ctx)
	}()
	running.stop = sync.OnceFunc(func() {
		cancel()
		<-ended
	})
	tb.Cleanup(running.stop)
	select {
	case <-server.Ready():
	case <-ended:
		tb.Fatalf("server ended: %v", running.result)
	case <-testContext(tb).Done():
		tb.Fatal("server is not ready")
	}

	return running
}

// start returns a bus with a server.
func start(tb testing.TB) (*testBus, *runningServer) {
	tb.Helper()
	bus := startBus(tb, privatebus.Open)

	return bus, bus.serve(tb, newFakeAgent())
}

// ask calls a method without a Client. It returns the body of the reply and the name and text of
// the error.
func ask(tb testing.TB, conn *dbus.Conn, path dbus.ObjectPath, member string, arguments ...any) (body []any, name, text string) {
	tb.Helper()
	result := conn.Object(BusName, path).CallWithContext(testContext(tb), member, 0, arguments...)
	if result.Err == nil {
		return result.Body, "", ""
	}
	remote, isRemote := errors.AsType[dbus.Error](result.Err)
	if !isRemote {
		tb.Fatalf("%s: %v", member, result.Err)
	}

	return nil, remote.Name, remote.Error()
}

func options(pairs ...any) map[string]dbus.Variant {
	made := map[string]dbus.Variant{}
	for index := 0; index < len(pairs); index += 2 {
		made[pairs[index].(string)] = dbus.MakeVariant(pairs[index+1])
	}

	return made
}

func keys[V any](of map[string]V) string { return strings.Join(slices.Sorted(maps.Keys(of)), " ") }

const driverPath = "/org/freedesktop/DBus"
