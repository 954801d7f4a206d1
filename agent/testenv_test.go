package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/features/fencing"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// testEnv simulates everything around the agent of a node: systemd, logind, the bus, the network and the disk. It
// outlives the agent and runs in fake time.
type testEnv struct {
	t       *testing.T
	started time.Time
	dir     string
	closing chan struct{}
	boots   int // reboots so far
	clients sync.WaitGroup

	mu      sync.Mutex
	agent   *Agent
	members map[levels.Target][]string
	active  map[string]levels.Instant // unit → when it became active
	// inspectTime is the time that systemd needs to describe one service.
	inspectTime time.Duration
	// unanswered are the active units that accept no connections.
	unanswered []serviceunit.Unanswered
	sliceUses  []serviceunit.SliceUse
	// unstartable maps units without a usable file to the reason.
	unstartable map[string]string
	// roleFiles are the files of the roles; nil before an agent has created their folder.
	roleFiles map[levels.Role]bool
	// environment holds the variables of the environment file.
	environment []string
	// newGenerated means that another generator has added a member.
	newGenerated bool
	masked       map[string]bool // units without a condition on the file of their role
	failing      map[string]int  // unit → number of starts that will still fail
	stuck        bool            // units neither start nor stop
	busy         map[string]bool // units that do not stop, as a mount that is in use
	starts       map[string]int
	memberReads  int           // calls of Members
	memberTime   time.Duration // how long each takes
	log          []string      // calls that the services have seen, in order

	components map[levels.ClientID]*component
	answered   map[levels.Tag]error
	calls      map[string]int // component and position → executions

	announced chan levels.Mode
	changed   chan struct{}
	reloading chan bool
	preparing bool
	stopping  bool
	unguarded bool
	// version is that of the next agent, unless it is empty.
	version string
	// noSoftReboot means that systemd is older than 254.
	noSoftReboot bool
	inhibited    bool
	inhibitors   []string
	delayers     []string
	// oneshots has the installed oneshot services with the failure of their next run, and receipts the runs by their keys.
	oneshots map[string]string
	receipts map[string]time.Time
	// lateInhibit delays the requests for an inhibitor until it is closed.
	lateInhibit chan struct{}
	window      time.Duration
	endings     []levels.Mode
	noLogind    bool
	endingFails error
	lost        []levels.Target
	ended       map[string]string // unit → reason of its end; "stopped" is an end on request
	statusTexts map[string]string

	// network and lease are nil in a cluster of one.
	network *network
	lease   LeaseRecord

	endpoints  Endpoints
	watchdog   fencing.Watchdog
	fence      fencing.Runner
	fenceRight LeaseRecord
	witness    witness.Link
	// dialChecker is nil in tests without checks.
	dialChecker func(context.Context) (net.Conn, error)
	// wrapStore, unless nil, returns the store that the agent gets.
	wrapStore func(*faultyStore) port.Store
	// etc is the directory of the configuration files. If it is empty, config is used.
	etc string
	// newKeys and badKeyring are the result of etcFiles.HasNewKeys.
	newKeys    bool
	badKeyring error
	// The agent dies before, or after, it replaces its configuration file.
	dieBeforeReplace, dieAfterReplace bool
	// onSaveVote, unless nil, is called after the vote was saved.
	onSaveVote func(*election.State)
	// readOnly means that the configuration file cannot be replaced.
	readOnly bool
	// streams means that requests to an address work although the node is isolated.
	streams bool
	// reloadTime is the duration of a daemon-reload.
	reloadTime time.Duration
	// generate, unless nil, is the generator. A daemon-reload calls it with mu held, and fails with its error.
	generate func() error

	config   config.Config
	badFile  error
	reloads  int
	digest   string
	notified []string
	notices  []machine.Action
	shown    []*levels.Status
	journal  []string
	appends  int
	killAt   int  // number of the Append at which the agent is killed; 0 means never
	killSoon bool // kills it before the write, not after it
	dying    bool // it ends when it next reads the clock
	fail     diskFailure
	hang     chan struct{} // Publish waits for it to be closed
	panics   bool          // Append panics
	deafBus  bool          // Alive returns an error
	// deafUnits means that Members returns an error.
	deafUnits bool
}

// diskFailure selects the writes that fail.
type diskFailure struct {
	boot, durable, roleFiles, environment bool
	// thaw blocks each write of the history until it is closed.
	thaw chan struct{}
}

// component is a client of the bus with its registrations.
type component struct {
	name  string
	takes time.Duration
	fails int // number of calls that will still fail
	hangs bool
}

func newWorld(t *testing.T) *testEnv {
	t.Helper()
	c := config.Config{
		Levels: machine.DefaultConfig("n1"), Digest: "d1", Hash: "h1",
		Shutdown: config.Shutdown{Timeout: 55 * time.Minute, Margin: 5 * time.Second, Emergency: 45 * time.Second},
		Limits:   config.Limits{HistoryRuns: 50},
	}
	for _, sequence := range levels.Sequences() {
		c.Levels.Sequences[sequence].LevelRange.Top = 3
	}
	w := &testEnv{
		t: t, started: time.Now(), dir: t.TempDir(), closing: make(chan struct{}),
		members: map[levels.Target][]string{}, active: map[string]levels.Instant{}, failing: map[string]int{}, busy: map[string]bool{},
		unstartable: map[string]string{},
		starts:      map[string]int{}, ended: map[string]string{}, components: map[levels.ClientID]*component{}, answered: map[levels.Tag]error{},
		calls: map[string]int{}, announced: make(chan levels.Mode, 1), changed: make(chan struct{}, 1), reloading: make(chan bool, 1),
		window: time.Hour, config: c, digest: "d1",
	}

	return w
}

// close ends the running tasks of the services.
func (t *testEnv) close() {
	close(t.closing)
	t.clients.Wait()
}

func (t *testEnv) incarnation() string { return fmt.Sprintf("boot-%d", t.boots+1) }

func (t *testEnv) now() levels.Instant { return levels.Instant(time.Since(t.started)) + 1 }

// clock is the clock of the agent. An agent that must die ends here, in its own goroutine.
func (t *testEnv) clock() levels.Instant {
	t.mu.Lock()
	dying := t.dying
	t.mu.Unlock()
	if dying {
		runtime.Goexit()
	}

	return t.now()
}

// leaseClock is far ahead of clock, so that tests fail if the two are mixed up.
func (t *testEnv) leaseClock() election.Instant {
	return election.Instant(t.clock().Add(1000 * time.Hour))
}

// set changes the environment while the agent runs.
func (t *testEnv) set(change func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change()
}

// announce is the announcement of a shutdown by logind.
func (t *testEnv) announce(mode levels.Mode) {
	t.set(func() { t.preparing = true })
	t.announced <- mode
}

// addMember adds a unit to a target before the agent starts.
func (t *testEnv) addMember(target, unit string) {
	parsed, err := levels.ParseTarget(target)
	if err != nil {
		t.t.Fatal(err)
	}
	t.members[parsed] = append(t.members[parsed], unit)
}

// agentProcess is one process of the agent.
type agentProcess struct {
	w      *testEnv
	stop   context.CancelFunc
	agent  *Agent
	result chan error // capacity 1; closed without a value if the agent was killed
	ready  chan struct{}
}

// faultyStore is a real store whose disk can be full, and which can kill the agent.
type faultyStore struct {
	*store.Store

	w *testEnv
}

func (t *testEnv) newStore() *faultyStore {
	return &faultyStore{w: t, Store: store.New(store.Options{
		RunDir: filepath.Join(t.dir, "run"), StateDir: filepath.Join(t.dir, "var"), Incarnation: t.incarnation(), HistoryRuns: 50,
		Node: string(t.config.Levels.Node),
	})}
}

var errFull = errors.New("no space left on device")

func (s *faultyStore) Append(events []store.LoggedEvent) error {
	s.w.mu.Lock()
	if s.w.panics {
		s.w.mu.Unlock()
		panic("told to")
	}
	if s.w.fail.boot {
		s.w.mu.Unlock()

		return errFull
	}
	s.w.appends++
	doomed, soon := s.w.killAt != 0 && s.w.appends == s.w.killAt, s.w.killSoon
	s.w.mu.Unlock()
	if doomed && soon {
		runtime.Goexit() // as kill -9
	}
	err := s.Store.Append(events)
	if doomed {
		runtime.Goexit()
	}

	return err
}

func (s *faultyStore) Snapshot(state *store.BootState) error {
	if s.failing().boot {
		return errFull
	}

	return s.Store.Snapshot(state)
}

func (s *faultyStore) SaveDurable(state *store.DurableState) error {
	if s.failing().durable {
		return errFull
	}

	return s.Store.SaveDurable(state)
}

func (s *faultyStore) SaveVote(state *election.State) error {
	if s.failing().durable {
		return errFull
	}

	err := s.Store.SaveVote(state)
	var after func(*election.State)
	if s.w.set(func() { after = s.w.onSaveVote }); after != nil {
		after(state)
	}

	return err
}

func (s *faultyStore) AppendHistory(entry store.HistoryEntry) error {
	if thaw := s.failing().thaw; thaw != nil {
		<-thaw
	}

	return s.Store.AppendHistory(entry)
}

func (s *faultyStore) failing() diskFailure {
	s.w.mu.Lock()
	defer s.w.mu.Unlock()

	return s.w.fail
}

// startAgent starts an agent on the saved state.
func (t *testEnv) startAgent() *agentProcess {
	ctx, stop := context.WithCancel(context.Background())
	r := &agentProcess{w: t, stop: stop, result: make(chan error, 1), ready: make(chan struct{})}
	disk := t.newStore()
	var saved port.Store = disk
	if t.wrapStore != nil {
		saved = t.wrapStore(disk)
	}
	options := Options{
		Ports: Ports{
			Units: (*fakeUnits)(t), RoleFiles: (*fakeRoleFiles)(t), System: (*fakeSystem)(t),
			Bus: (*fakeBus)(t), Store: saved,
			NewPeers: t.newPeers, Lease: t.lease, Endpoints: t.endpoints, Files: t.files(), AskAt: t.askAt,
			Notify: (*fakeNotify)(t), Clock: t.clock, LeaseClock: t.leaseClock, DialChecker: t.dialChecker,
			Watchdog: t.watchdog, Fence: t.fence, FenceRight: t.fenceRight, Witness: t.witness,
		},
		Journal:     NewJournalHandler(slog.LevelDebug, t.journalSend),
		Version:     cmp.Or(t.version, "test"),
		Incarnation: t.incarnation(),
		Load: func() (config.Config, error) {
			if t.etc != "" {
				return config.Load(t.etc)
			}
			t.mu.Lock()
			defer t.mu.Unlock()

			return t.config, t.badFile
		},
		Digest: func() string {
			if t.etc != "" {
				return config.Digest(t.etc)
			}
			t.mu.Lock()
			defer t.mu.Unlock()

			return t.digest
		},
		FirstTag: 1000, BusReady: r.ready, WatchdogInterval: 9 * time.Second,
	}
	r.agent = New(options)
	t.mu.Lock()
	t.agent = r.agent
	t.mu.Unlock()
	close(r.ready)
	go func() {
		defer close(r.result)
		defer func() { _ = disk.Close() }()
		r.result <- r.agent.Run(ctx)
	}()

	return r
}

// end stops the agent as systemd does, and requires that it returns no error.
func (a *agentProcess) end() {
	a.w.t.Helper()
	a.stop()
	if err := <-a.result; err != nil {
		a.w.t.Fatalf("Run = %v, want nil after a planned stop", err)
	}
}

func (t *testEnv) journalSend(_ int, message string, fields map[string]string) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.journal = append(t.journal, fields["MESSAGE_ID"]+" "+message)

	return nil
}

// waitStatus lets time pass until the status satisfies the condition. It fails after ten minutes.
func (t *testEnv) waitStatus(what string, holds func(*levels.Status) bool) *levels.Status {
	t.t.Helper()
	for limit := time.Now().Add(10 * time.Minute); time.Now().Before(limit); time.Sleep(5 * time.Millisecond) {
		synctest.Wait()
		t.mu.Lock()
		agent := t.agent
		t.mu.Unlock()
		if status := agent.Status(); status != nil && holds(status) {
			return status
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.t.Fatalf("never came: %s\nstatus: %+v\nlog: %s\njournal:\n%s", what, t.agent.Status(), strings.Join(t.log, ", "), strings.Join(t.journal, "\n"))

	return nil
}

func (t *testEnv) waitUp() *levels.Status {
	t.t.Helper()

	return t.waitStatus("init complete", func(s *levels.Status) bool { return s.State == levels.StateUp && s.Ready && s.Run == nil })
}

// register registers a component, and repeats that while the agent does not run. The component responds to its
// invocations.
func (t *testEnv) register(client levels.ClientID, c *component, positions ...string) {
	t.t.Helper()
	t.mu.Lock()
	t.components[client] = c
	t.mu.Unlock()
	for _, position := range positions {
		for {
			t.mu.Lock()
			agent := t.agent
			t.mu.Unlock()
			_, err := agent.Register(t.t.Context(), levels.Registration{Component: c.name, Client: client, Position: at(position)})
			if err == nil || errors.Is(err, levels.ErrAlreadyRegistered) {
				break
			}
			if !errors.Is(err, levels.ErrAgentStops) {
				t.t.Fatalf("register %s at %s: %v", c.name, position, err)
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
}

func at(text string) levels.Position {
	word, number, _ := strings.Cut(text, ":")
	sequence, err := levels.ParseSequence(word)
	level, levelErr := levels.ParseLevel(number)
	if err != nil || levelErr != nil {
		panic(text)
	}

	return levels.Position{Sequence: sequence, Level: level}
}

// serviceLog returns the calls that the services have seen, in order.
func (t *testEnv) serviceLog() string {
	t.mu.Lock()
	defer t.mu.Unlock()

	return strings.Join(t.log, ", ")
}

// runTest runs a test in fake time.
func runTest(t *testing.T, scenario func(w *testEnv)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		scenario(w)
		w.close()
	})
}

// inLoop runs a function in the event loop, and returns when it has ended.
func (a *Agent) inLoop(ctx context.Context, do func(*loop)) error {
	return a.loop.Tasks.Do(ctx, func() { do(a.loop) })
}
