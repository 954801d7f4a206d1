package agent

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// echoBus responds to every invocation from another goroutine.
type echoBus struct {
	agent   *Agent
	store   *countingStore
	done    sync.WaitGroup
	publish atomic.Int64
	ready   chan struct{} // closed when init is complete
	once    sync.Once
}

func (e *echoBus) Invoke(call machine.Invoke) error {
	e.done.Go(func() {
		for e.agent.Done(context.Background(), machine.CallbackDone{Tag: call.Tag, Client: call.Registration.Client, OK: true}) != nil {
			continue // the inbox is full
		}
	})

	return nil
}

func (e *echoBus) NotifyCanceled(machine.NotifyCanceled) {}
func (e *echoBus) Publish(status *levels.Status, _ []machine.Action) {
	e.publish.Add(1)
	if status.Ready {
		e.once.Do(func() { close(e.ready) })
	}
}

func (e *echoBus) Alive(context.Context, []levels.ClientID) (map[levels.ClientID]bool, error) {
	return nil, nil
}

// idleSystem is a systemd without members and a logind without shutdowns.
type idleSystem struct {
	port.System // nil, for what an idle node never calls

	silence chan levels.Mode
}

func (idleSystem) PreparingForShutdown(context.Context) (bool, error)  { return false, nil }
func (idleSystem) Running(context.Context, string) (bool, error)       { return true, nil }
func (idleSystem) CanSoftReboot(context.Context) (bool, error)         { return true, nil }
func (idleSystem) Inhibitors(context.Context) ([]string, error)        { return nil, nil }
func (idleSystem) Stopping(context.Context) (bool, error)              { return false, nil }
func (idleSystem) Inhibit(context.Context) error                       { return nil }
func (idleSystem) HasStopJob(context.Context, string) (bool, error)    { return false, nil }
func (idleSystem) Release() error                                      { return nil }
func (idleSystem) InhibitDelay(context.Context) (time.Duration, error) { return time.Hour, nil }
func (i idleSystem) ShutdownAnnounced() <-chan levels.Mode             { return i.silence }
func (idleSystem) End(context.Context, levels.Mode, func(string, error)) error {
	return nil
}

type idleUnits struct{ silence chan struct{} }

func (idleUnits) Unstartable(context.Context, []string) (map[string]string, error) {
	return map[string]string{}, nil
}

func (idleUnits) Members(context.Context) (map[levels.Target][]string, error) {
	return map[levels.Target][]string{}, nil
}

func (idleUnits) Start(context.Context, machine.StartUnits, func(levels.Member)) ([]levels.Member, error) {
	return nil, nil
}

func (idleUnits) Stop(context.Context, machine.StopUnits) ([]levels.Member, error) { return nil, nil }

func (i idleUnits) Changed() <-chan struct{}                                     { return i.silence }
func (idleUnits) Reloads() <-chan bool                                           { return nil }
func (idleUnits) Starts(context.Context, []string) map[string]levels.UnitStart   { return nil }
func (idleUnits) Active(context.Context, []string) (map[string]bool, error)      { return nil, nil }
func (idleUnits) Reload(context.Context) error                                   { return nil }
func (idleUnits) Lost(context.Context, []levels.Target) ([]levels.Target, error) { return nil, nil }

func (idleUnits) StatusTexts(context.Context, []string) (map[string]string, error) { return nil, nil }

func (idleUnits) Ended(context.Context, []string) ([]levels.Member, error) { return nil, nil }

func (idleUnits) Restart(context.Context, string) error                          { return nil }
func (idleUnits) ForgetExits([]string)                                           {}
func (idleUnits) ShareServers(serviceunit.Servers) map[string]serviceunit.Server { return nil }
func (idleUnits) FailedReload(context.Context, []string) string                  { return "" }
func (idleUnits) Unanswered() []serviceunit.Unanswered                           { return nil }
func (idleUnits) ReloadUnit(context.Context, string) (string, error)             { return "", nil }
func (idleUnits) Probe(context.Context, string, bool) (bool, string, error)      { return false, "", nil }

func (idleUnits) StartedResources(context.Context, []string) ([]string, error) { return nil, nil }

func (idleUnits) WatchProgress(levels.TaskID, func(machine.TaskProgressed)) func() { return func() {} }

func (idleUnits) TypedUnstartable(context.Context, []string) ([]levels.Problem, error) {
	return nil, nil
}

func (idleUnits) InspectServices(context.Context, serviceunit.List, []string) (map[string]serviceunit.State, error) {
	return map[string]serviceunit.State{}, nil
}

type noRoleFiles struct{}

func (noRoleFiles) SetEnvironment([]string) error          { return nil }
func (noRoleFiles) SetPrimaries([]string) error            { return nil }
func (noRoleFiles) EndedPrimaries() (uint64, []string)     { return 0, nil }
func (noRoleFiles) SetDemoting(bool) error                 { return nil }
func (noRoleFiles) SetNonlocalBind(string, bool) error     { return nil }
func (noRoleFiles) Create() error                          { return nil }
func (noRoleFiles) Set(levels.Role, bool) error            { return nil }
func (noRoleFiles) LastRuns([]string) map[string]time.Time { return nil }

func (noRoleFiles) AdvanceRuns(map[string]time.Time) error { return nil }

func (noRoleFiles) KeepConditions(string, bool, time.Time) (time.Time, error) {
	return time.Time{}, nil
}

func (noRoleFiles) RecordGenerated() (isNew bool, err error) { return false, nil }

// countingStore counts the writes to the boot log.
type countingStore struct {
	*store.Store

	writes atomic.Int64
}

func (c *countingStore) Append(events []store.LoggedEvent) error {
	c.writes.Add(1)

	return c.Store.Append(events)
}

// startEcho starts an agent whose init waits at level 1 for the component "last". register adds a callback.
func startEcho(tb testing.TB) (bus *echoBus, register func(name string, level levels.Level), stop func()) {
	tb.Helper()
	c := config.Config{Levels: machine.DefaultConfig("n1")}
	c.Levels.Sequences[levels.Init].LevelRange.Top = levels.MaxLevel
	c.Levels.Components = map[string]machine.ComponentConfig{"last": {Required: []levels.Position{{Sequence: levels.Init, Level: 1}}}}
	counted := &countingStore{Store: store.New(store.Options{RunDir: tb.TempDir(), StateDir: tb.TempDir(), Incarnation: "b", HistoryRuns: 1})}
	bus, ready := &echoBus{store: counted, ready: make(chan struct{})}, make(chan struct{})
	start := time.Now()
	bus.agent = New(Options{
		Ports: Ports{
			Units: idleUnits{make(chan struct{})}, RoleFiles: noRoleFiles{},
			System: idleSystem{silence: make(chan levels.Mode)}, Bus: bus, Store: counted,
			Clock:      func() levels.Instant { return levels.Instant(time.Since(start)) + 1 },
			LeaseClock: func() election.Instant { return election.Instant(time.Since(start)) + 1 },
		},
		Incarnation: "b", FirstTag: 1, BusReady: ready,
		Load: func() (config.Config, error) { return c, nil },
	})
	close(ready)
	ctx, cancel := context.WithCancel(context.Background())
	result := make(chan error, 1)
	go func() { result <- bus.agent.Run(ctx) }()
	if _, err := bus.agent.loop.Register.Change(ctx, func(*agreed.State) error { return nil }); err != nil { // the first write is no callback's cost
		tb.Fatal(err)
	}
	register = func(name string, level levels.Level) {
		if _, err := bus.agent.Register(ctx, levels.Registration{
			Component: name, Client: ":1.1", Position: levels.Position{Sequence: levels.Init, Level: level},
		}); err != nil {
			tb.Fatal(err)
		}
	}
	stop = func() {
		bus.done.Wait()
		cancel()
		if err := <-result; err != nil {
			tb.Fatal(err)
		}
		if err := counted.Close(); err != nil {
			tb.Fatal(err)
		}
	}

	return bus, register, stop
}

// BenchmarkLevelOfAThousand runs init with 1,000 callbacks at one level. It also reports the number of writes and
// publications.
func BenchmarkLevelOfAThousand(b *testing.B) {
	const callbacks = 1000
	writes, publications := int64(0), int64(0)
	for b.Loop() {
		b.StopTimer()
		bus, register, stop := startEcho(b)
		for i := range callbacks - 1 {
			register(fmt.Sprintf("component-%d", i), 1)
		}
		before, shown := bus.store.writes.Load(), bus.publish.Load()
		b.StartTimer()
		register("last", 1)
		<-bus.ready
		b.StopTimer()
		writes, publications = writes+bus.store.writes.Load()-before, publications+bus.publish.Load()-shown
		stop()
		b.StartTimer()
	}
	b.ReportMetric(float64(writes)/float64(b.N), "writes/op")
	b.ReportMetric(float64(publications)/float64(b.N), "publications/op")
}

// BenchmarkLateRegistrations reports the time of one registration on a node that is up, with its call if it catches up.
func BenchmarkLateRegistrations(b *testing.B) {
	for _, catchUp := range []bool{false, true} {
		for _, count := range []int{100, 1000} {
			b.Run(fmt.Sprintf("catch-up=%t/%d", catchUp, count), func(b *testing.B) {
				for b.Loop() {
					registerLate(b, count, catchUp)
				}
				b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*count), "µs/registration")
			})
		}
	}
}

func registerLate(b *testing.B, count int, catchUp bool) {
	b.Helper()
	bus, register, stop := startEcho(b)
	defer stop()
	register("last", 1)
	<-bus.ready
	for i := range count - 1 {
		r := levels.Registration{Component: fmt.Sprint("c", i), Client: ":1.2", Position: levels.Position{Sequence: levels.Init}, CatchUp: catchUp}
		if _, err := bus.agent.Register(b.Context(), r); err != nil {
			b.Fatal(err)
		}
	}
}

func (idleUnits) Conflicts(context.Context, string) ([]string, error) { return nil, nil }

func (idleUnits) SliceUses(context.Context, []string) ([]serviceunit.SliceUse, error) {
	return nil, nil
}
