package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/journal"
	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

// benchCallback measures one callback of a chain of a hundred, one on each level, with the real client and agent: the signal,
// Done and its reply. One reference is a method call and its reply on the same bus, the other does what no agent can leave out: it
// exchanges the messages of the chain, and writes a record of each answer and a line in the journal for each level.
func (w *worker) benchCallback(ctx context.Context) error {
	client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{})
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	times := &callbackTimes{sequence: levels.Init}
	for index := range allLevels {
		level := levels.Level(index)
		if index == allLevels-1 {
			level = levels.Last
		}
		if err = times.register(ctx, client, "bench", level); err != nil {
			return err
		}
	}
	echo, err := newEcho(ctx)
	if err != nil {
		return err
	}
	defer echo.close()
	bare, err := newBare(ctx, 1)
	if err != nil {
		return err
	}
	defer bare.close()
	if bare.record, err = os.CreateTemp("/run", "bench-"); err != nil {
		return err
	}
	defer func() { _ = errors.Join(bare.record.Close(), os.Remove(bare.record.Name())) }()
	const trials = 25
	var ours, calls, chains []time.Duration
	for range trials {
		chain, err := w.timeCallbacks(ctx, times, allLevels)
		if err != nil {
			return err
		}
		call, err := echo.roundTrips(ctx, allLevels)
		if err != nil {
			return err
		}
		messages, err := bare.round(ctx, allLevels, 1)
		if err != nil {
			return err
		}
		ours, calls, chains = append(ours, chain), append(calls, call), append(chains, messages)
	}
	one := figure{
		Name: "one callback, of a chain of 100", Value: median(ours) / allLevels, Reference: median(calls) / allLevels,
		Against: "echo round trip", Unit: "ms", Goal: 1.5, Trials: trials,
	}
	if err = w.report(one); err != nil {
		return err
	}
	one.Reference, one.Against, one.Goal = median(chains)/allLevels, "same messages, records, lines", 1.2

	return w.report(one)
}

// answer registers a callback that answers at once.
func answer(ctx context.Context, client *dbusapi.Client, wish dbusapi.Registration) error {
	return client.Register(ctx, wish, func(ctx context.Context, call dbusapi.Invocation) {
		go func() { _ = client.Done(context.WithoutCancel(ctx), call.Tag, nil) }()
	})
}

// callbackTimes has the time from the first invocation of a run to the last answer. Its handlers answer at once.
type callbackTimes struct {
	sequence levels.Sequence // init or promote

	mu    sync.Mutex
	begin time.Time
	open  int
	took  chan time.Duration
}

func (c *callbackTimes) register(ctx context.Context, client *dbusapi.Client, component string, level levels.Level) error {
	wish := dbusapi.Registration{Component: component, Sequence: c.sequence, Level: level}

	return client.Register(ctx, wish, func(ctx context.Context, call dbusapi.Invocation) {
		c.mu.Lock()
		if c.begin.IsZero() {
			c.begin = time.Now()
		}
		c.mu.Unlock()
		go func() {
			_ = client.Done(context.WithoutCancel(ctx), call.Tag, nil)
			c.mu.Lock()
			defer c.mu.Unlock()
			if c.open--; c.open == 0 {
				c.took <- time.Since(c.begin)
			}
		}()
	})
}

// timeCallbacks runs the sequence, and returns the time that its callbacks took. Nobody subscribes to signals meanwhile.
func (w *worker) timeCallbacks(ctx context.Context, times *callbackTimes, callbacks int) (time.Duration, error) {
	leave, enter := dbusapi.OperationRequest{Kind: levels.OperationShutdown, Mode: levels.ModeNoboot}, levels.OperationStart
	if times.sequence == levels.Promote {
		leave, enter = dbusapi.OperationRequest{Kind: levels.OperationDisqualify, Force: true}, levels.OperationQualify
	}
	if _, err := w.operate(ctx, leave); err != nil {
		return 0, err
	}
	times.mu.Lock()
	times.begin, times.open, times.took = time.Time{}, callbacks, make(chan time.Duration, 1)
	times.mu.Unlock()
	if _, err := w.client.RequestOperation(ctx, dbusapi.OperationRequest{Kind: enter}); err != nil {
		return 0, err
	}
	select {
	case <-ctx.Done():
		return 0, ctx.Err()
	case <-time.After(time.Minute):
		return 0, errors.New("not all callbacks were invoked within a minute")
	case took := <-times.took:
		return took, w.settle(ctx)
	}
}

const (
	manyClients   = 20
	manyCallbacks = 1000
)

// benchManyCallbacks measures a thousand callbacks on one level from twenty clients. The reference sends the
// same messages over the bus without an agent.
func (w *worker) benchManyCallbacks(ctx context.Context, sequence levels.Sequence) error {
	times := &callbackTimes{sequence: sequence}
	for number := range manyClients {
		client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{})
		if err != nil {
			return err
		}
		defer func() { _ = client.Close() }()
		for i := range manyCallbacks / manyClients {
			if err = times.register(ctx, client, fmt.Sprintf("bench-%d-%d", number, i), 0); err != nil {
				return err
			}
		}
	}
	bare, err := newBare(ctx, manyClients)
	if err != nil {
		return err
	}
	defer bare.close()
	const trials = 25
	value, reference, err := alternate(trials,
		func() (time.Duration, error) { return w.timeCallbacks(ctx, times, manyCallbacks) },
		func() (time.Duration, error) { return bare.round(ctx, manyCallbacks, manyCallbacks) })
	if err != nil {
		return err
	}

	return w.report(figure{
		Name: "1,000 " + sequence.String() + " callbacks on one level, 20 clients", Value: value, Reference: reference,
		Against: "same messages bare", Unit: "ms", Goal: 1.3, Trials: trials,
	})
}

// echo has a godbus service and its caller, on two connections.
type echo struct{ service, caller *dbus.Conn }

type echoMethods struct{}

// Echo returns its argument.
func (echoMethods) Echo(tag uint64) (uint64, *dbus.Error) { return tag, nil }

func newEcho(ctx context.Context) (*echo, error) {
	service, err := dbus.ConnectSystemBus(dbus.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	if err = service.Export(echoMethods{}, "/bench", "org.cssc.Bench"); err != nil {
		return nil, err
	}
	caller, err := dbus.ConnectSystemBus(dbus.WithContext(ctx))
	if err != nil {
		return nil, err
	}

	return &echo{service: service, caller: caller}, nil
}

func (e *echo) close() {
	_ = e.service.Close()
	_ = e.caller.Close()
}

func (e *echo) roundTrips(ctx context.Context, count int) (time.Duration, error) {
	object := e.caller.Object(e.service.Names()[0], "/bench")
	begin := time.Now()
	for number := range count {
		if err := object.CallWithContext(ctx, "org.cssc.Bench.Echo", 0, uint64(number)).Err; err != nil {
			return 0, err
		}
	}

	return time.Since(begin), nil
}

// bare exchanges the messages of callbacks without an agent: for each a unicast signal of the same size, and
// a method call with its reply.
type bare struct {
	server  *dbus.Conn
	clients []*dbus.Conn
	done    chan uint64
	// record is where round writes a record for each callback, before it sends the next one and a line for the journal. nil
	// means neither.
	record *os.File
}

type bareMethods struct{ done chan uint64 }

// Done receives the answer to one signal.
func (m bareMethods) Done(tag uint64, _ int32, message string) *dbus.Error {
	if message != "" {
		return dbus.MakeFailedError(errors.New(message))
	}
	m.done <- tag

	return nil
}

func newBare(ctx context.Context, clients int) (*bare, error) {
	server, err := dbus.ConnectSystemBus(dbus.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	b := &bare{server: server, done: make(chan uint64, manyCallbacks)}
	if err = server.Export(bareMethods{b.done}, "/bench", "org.cssc.Bench"); err != nil {
		return nil, err
	}
	for range clients {
		client, err := dbus.ConnectSystemBus(dbus.WithContext(ctx), dbus.WithSignalHandler(dbus.NewSequentialSignalHandler()))
		if err != nil {
			return nil, err
		}
		b.clients = append(b.clients, client)
		if err = client.AddMatchSignalContext(ctx, dbus.WithMatchInterface("org.cssc.Bench")); err != nil {
			return nil, err
		}
		signals := make(chan *dbus.Signal, 64)
		client.Signal(signals)
		object := client.Object(server.Names()[0], "/bench")
		go func() {
			for signal := range signals {
				if signal != nil && len(signal.Body) > 0 && signal.Name == "org.cssc.Bench.Callback" {
					object.GoWithContext(ctx, "org.cssc.Bench.Done", 0, nil, signal.Body[0], int32(0), "")
				}
			}
		}()
	}

	return b, nil
}

func (b *bare) close() {
	_ = b.server.Close()
	for _, client := range b.clients {
		_ = client.Close()
	}
}

// round sends this number of callbacks, and returns when all are answered. At most together are open at once.
func (b *bare) round(ctx context.Context, callbacks, together int) (time.Duration, error) {
	begin := time.Now()
	for number := range callbacks {
		if number >= together {
			if err := b.wait(ctx); err != nil {
				return 0, err
			}
		}
		if err := b.writeRecord(); err != nil {
			return 0, err
		}
		b.server.Send(b.callback(number), nil)
		if err := b.writeLine(number); err != nil {
			return 0, err
		}
	}
	for range together {
		if err := b.wait(ctx); err != nil {
			return 0, err
		}
	}

	return time.Since(begin), nil
}

// writeRecord writes as much as the agent does for a callback.
func (b *bare) writeRecord() error {
	if b.record == nil {
		return nil
	}
	_, err := b.record.Write(make([]byte, 143))

	return err
}

// writeLine sends the journal a line like that of the agent for a level.
func (b *bare) writeLine(level int) error {
	if b.record == nil {
		return nil
	}

	return journal.Send("level reached", journal.PriInfo, map[string]string{
		"BENCH_ID": strings.Repeat("0", 32), "BENCH_SEQUENCE": "init", "BENCH_LEVEL": strconv.Itoa(level), "BENCH_RUN": "1",
	})
}

func (b *bare) wait(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-b.done:
		return nil
	}
}

func (b *bare) callback(number int) *dbus.Message {
	info := map[string]dbus.Variant{
		"node": dbus.MakeVariant("bench"), "cluster": dbus.MakeVariant("local"), "state": dbus.MakeVariant("initializing"),
		"role": dbus.MakeVariant("master"), "term": dbus.MakeVariant(uint64(1)), "master": dbus.MakeVariant("bench"),
		"vice": dbus.MakeVariant(""), "cookie": dbus.MakeVariant(uint64(0)),
	}
	path := dbus.ObjectPath(fmt.Sprintf("/org/cssc/Agent1/registration/%d", number))
	body := []any{uint64(number), path, fmt.Sprintf("bench-%d", number), "init", int32(0), uint64(0), info}

	return &dbus.Message{
		Type: dbus.TypeSignal,
		Headers: map[dbus.HeaderField]dbus.Variant{
			dbus.FieldPath:        dbus.MakeVariant(dbus.ObjectPath("/bench")),
			dbus.FieldInterface:   dbus.MakeVariant("org.cssc.Bench"),
			dbus.FieldMember:      dbus.MakeVariant("Callback"),
			dbus.FieldDestination: dbus.MakeVariant(b.clients[number%len(b.clients)].Names()[0]),
			dbus.FieldSignature:   dbus.MakeVariant(dbus.SignatureOf(body...)),
		},
		Body: body,
	}
}
