package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/replicated"
)

const (
	mainUnit  = names.PostgreSQLUnit
	spareUnit = names.PostgreSQLSpareUnit

	watchdogInterval = 2 * time.Second
	lockInterval     = 10 * time.Millisecond
)

func serveCommand() *cobra.Command {
	var isSpare bool
	command := &cobra.Command{
		Use: "serve", Short: "Run the server; only the package's units call this", Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error {
			// serve fails only before the server runs. So a stop that interrupts it leaves nothing behind, and is no failure of the unit.
			if err := serve(command.Context(), isSpare); command.Context().Err() == nil {
				return err
			}

			return nil
		},
	}
	command.Flags().BoolVar(&isSpare, "spare", false, "run only a standby")

	return command
}

func loadInstallation() (*installation, error) {
	c, password, err := loadConfig()
	if err != nil {
		return nil, err
	}
	o, err := findOwner()

	return &installation{config: c, owner: o, password: password, log: replicated.NewLogger()}, err
}

func serve(ctx context.Context, isSpare bool) error {
	cgroup, err := findCgroup(map[bool]string{false: mainUnit, true: spareUnit}[isSpare])
	if err != nil {
		return err
	}
	s := &supervisor{
		isSpare: isSpare, cgroup: cgroup, log: replicated.NewLogger(), environment: takeEnvironment(),
		events: make(chan replica.Event), changed: make(chan struct{}, 1), start: time.Now(),
	}
	defer func() { _ = s.lock.Close() }()
	installed, failure := s.prepare(ctx)
	s.report.Store(&report{})
	s.send = func(event replica.Event) { async.Send(ctx.Done(), s.events, event) }
	if s.agent, err = connectAgent(ctx, s.log, s.send); err != nil {
		return err
	}
	defer s.agent.Close()
	if err = s.agent.Register(ctx, isSpare); err != nil {
		return err
	}
	s.workers.Go(func() { s.agent.Watch(ctx) })
	s.workers.Go(func() { s.agent.Publish(ctx, s.newestReport, s.changed) })
	notify(daemon.SdNotifyReady)
	if failure != nil {
		installed = s.awaitRepair(ctx, failure)
	}
	if installed != nil {
		s.supervise(ctx, installed)
	}
	s.awaitWorkers()
	s.agent.WithdrawReport(ctx, quitTimeout)

	return nil
}

// prepare takes the node's lock and then reads the configuration, which the holder of the lock may have changed.
func (s *supervisor) prepare(ctx context.Context) (installed *installation, err error) {
	if s.lock == nil {
		if s.lock, err = lockNode(ctx); err != nil {
			return nil, err
		}
	}
	if installed, err = loadInstallation(); err != nil {
		return nil, err
	}
	if installed.Group != unitGroup() {
		return nil, fmt.Errorf("%s names the group %s, but the unit runs in the group %s; undo that change, and see GROUPS in cssc-postgresql(8)",
			configPath, installed.Group, unitGroup())
	}
	installed.environment = s.environment
	installed.cgroup = s.cgroup
	installed.lockedLogins = new(sync.Map)

	return installed, installed.writePassfile()
}

// awaitRepair reports the failure and refuses each promote until prepare succeeds. An exit would tell nobody the cause.
// It returns nil at the end of ctx.
func (s *supervisor) awaitRepair(ctx context.Context, failure error) *installation {
	ticks := time.Tick(repairInterval)
	for self := ""; ; {
		s.publish(ctx, newFailureReport(self, failure))
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
			notify(daemon.SdNotifyWatchdog)
			installed, err := s.prepare(ctx)
			failure = err
			if err == nil {
				return installed
			}
		case event := <-s.events:
			switch e := event.(type) {
			case replica.View:
				self = e.Self
			case invoked:
				answer := map[replica.Call]string{replica.CallPromote: failure.Error()}[e.Call]
				s.workers.Go(func() { s.agent.Done(ctx, e.invocation, answer) })
			}
		}
	}
}

// supervise runs the server until the end of ctx, and stops it.
func (s *supervisor) supervise(ctx context.Context, installed *installation) {
	s.machine = replica.New(installed.machineConfig())
	s.spooler = &spooler{installation: installed}
	s.keeper = &keeper{installation: installed}
	s.server = &server{installation: installed, agent: s.agent, auditor: newAuditor(installed)}
	s.server.comparer = newComparer(installed, s.agent, s.server.auditor)
	s.server.onExit = func(exit replica.Exited) { s.send(exit) }
	s.workers.Go(func() { s.spooler.run(ctx) })
	s.workers.Go(func() { s.keeper.run(ctx) })
	s.workers.Go(func() { s.server.auditor.run(ctx) })
	s.workers.Go(func() { s.server.comparer.run(ctx) })
	s.loop(ctx)
	notify(daemon.SdNotifyStopping)
	if s.awaitWorkers() {
		s.handOver(context.WithoutCancel(ctx))
		s.server.stopStandby(context.WithoutCancel(ctx))
	}
}

// handOver lets the machine stop a primary. The loop has ended, so each task runs here.
func (s *supervisor) handOver(ctx context.Context) {
	for event := replica.Event(replica.Terminated{}); ; {
		actions := s.machine.Step(s.now(), event)
		event = replica.Tick{}
		if len(actions) == 0 {
			async.Sleep(ctx, s.machine.Wake()-s.now())

			continue
		}
		s.logAction(ctx, &actions[0])
		if actions[0].Kind == replica.Answer {
			return
		}
		event = s.run(ctx, &actions[0])
		if actions[0].Kind == replica.Stop || actions[0].Kind == replica.Kill {
			s.machine.Step(s.now(), replica.Exited{})
		}
	}
}

func notify(state string) { _, _ = daemon.SdNotify(false, state) } // without systemd there is no receiver

// now is never 0, which the machine takes for "never".
func (s *supervisor) now() time.Duration { return time.Since(s.start) + time.Nanosecond }

// awaitWorkers gives up if killed processes wait for their disk, because a worker may wait for one of them. No server runs then.
func (s *supervisor) awaitWorkers() (haveEnded bool) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.workers.Wait()
	}()
	for {
		select {
		case <-ended:
			return true
		case <-time.After(quitTimeout):
			if len(processesIn(killedGroup)) > 0 && len(processesIn(s.cgroup)) == 0 {
				return false
			}
		}
	}
}

// lockNode waits until the unit of this node's former role has stopped its server, or a command has changed the data.
func lockNode(ctx context.Context) (*os.File, error) {
	if err := os.MkdirAll(runDirectory, publicDirectoryMode); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(runDirectory+"/lock", os.O_RDWR|os.O_CREATE, privateMode)
	if err != nil {
		return nil, err
	}
	for syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil {
		if !async.Sleep(ctx, lockInterval) {
			return nil, errors.Join(fmt.Errorf("wait for %s: %w", file.Name(), context.Cause(ctx)), file.Close())
		}
	}

	return file, nil
}

func (i *installation) writePassfile() error {
	return i.writeSecret(passfilePath, "*:*:*:"+roleName+":"+strings.NewReplacer(`\`, `\\`, ":", `\:`).Replace(i.password)+"\n")
}

// writeSecret writes a file that only the server may read.
func (i *installation) writeSecret(path, text string) error {
	if err := replaceFile(path, []byte(text), privateMode, false); err != nil {
		return err
	}

	return os.Chown(path, int(i.owner.credential.Uid), int(i.owner.credential.Gid))
}

// supervisor connects the machine with the server and the agent. Its loop never blocks.
type supervisor struct {
	machine *replica.Machine
	agent   *replicated.Agent
	server  *server
	spooler *spooler
	keeper  *keeper
	log     *slog.Logger
	isSpare bool
	cgroup  string
	start   time.Time
	// environment is the result of takeEnvironment, and lock that of lockNode.
	environment []string
	lock        *os.File

	events chan replica.Event
	// send puts an event on events, unless the loop has ended.
	send    func(replica.Event)
	workers sync.WaitGroup
	// cancelTask interrupts the running task.
	cancelTask context.CancelFunc
	invocation dbusapi.Invocation
	// The log repeats neither a failure nor a removal, which may be refused for a minute.
	loggedFailure, loggedAction string

	report atomic.Pointer[report]
	// changed has room for one signal that the problem or the verdict in report has changed.
	changed chan struct{}
}

func (s *supervisor) loop(ctx context.Context) {
	timer := time.NewTimer(replica.Never)
	watchdog := time.Tick(watchdogInterval)
	for {
		select {
		case <-ctx.Done():
			return
		case <-watchdog:
			notify(daemon.SdNotifyWatchdog)
		case <-timer.C:
			s.step(ctx, replica.Tick{})
		case event := <-s.events:
			s.step(ctx, event)
		}
		timer.Reset(s.machine.Wake() - time.Since(s.start))
	}
}

func (s *supervisor) step(ctx context.Context, event replica.Event) {
	switch e := event.(type) {
	case invoked:
		s.invocation = e.invocation
		event = e.Called
	case replica.View:
		e.IsMaster = e.IsMaster && !s.isSpare // the guard does not watch that unit
		event = e
	case replica.Finished:
		if e.Failure != "" && e.Failure != s.loggedFailure && e.Kind != replica.Observe && e.Kind != replica.Heartbeat {
			s.loggedFailure = e.Failure
			s.log.WarnContext(ctx, "a task has failed", "error", e.Failure)
		}
	}
	for _, action := range s.machine.Step(s.now(), event) {
		s.perform(ctx, action)
	}
	s.publish(ctx, &report{
		problem: s.machine.Problem(), rows: s.machine.Rows(), currentUntil: s.start.Add(s.machine.CurrentUntil()), isOfMachine: true,
	})
}

func (s *supervisor) publish(ctx context.Context, next *report) {
	if last := s.report.Swap(next); last.problem != next.problem || !last.currentUntil.Equal(next.currentUntil) {
		if next.problem != "" && next.problem != last.problem {
			s.log.ErrorContext(ctx, "this node is unhealthy", "reason", next.problem)
		}
		async.Wake(s.changed)
	}
}

func (s *supervisor) newestReport() replicated.Report {
	r := *s.report.Load()
	if !r.isOfMachine {
		return r.forAgent(false)
	}
	if r.rows = slices.Clone(r.rows); len(r.rows) > 0 {
		own := &r.rows[0]
		compared := s.server.comparer.result.Load()
		own.State += s.server.progress.suffix()
		own.Obstacle = cmp.Or(own.Obstacle, s.server.auditor.result.Load().obstacle)
		s.spooler.describe(own, compared.isArchiveDown)
		own.State = joinNotes(own.State, compared.note)
		own.Obstacle = joinNotes(own.Obstacle, compared.obstacle)
	}
	out := r.forAgent(s.server.IsExcluded)
	out.SetAside = s.keeper.list()

	return out
}

func (s *supervisor) logAction(ctx context.Context, action *replica.Action) {
	if text := action.Describe(); text != "" && (text != s.loggedAction || action.Kind != replica.Remove) {
		s.loggedAction = text
		s.log.InfoContext(ctx, "decided", "action", text)
	}
}

func (s *supervisor) perform(ctx context.Context, action replica.Action) {
	s.logAction(ctx, &action)
	switch action.Kind { //nolint:exhaustive // all others are tasks
	case replica.Cancel:
		s.cancelTask()
	case replica.Answer:
		invocation := s.invocation
		s.workers.Go(func() { s.agent.Done(ctx, invocation, action.Failure) })
	default:
		taskCtx, cancel := context.WithCancel(ctx)
		if action.Kind != replica.Barrier {
			s.cancelTask = cancel
		}
		s.workers.Go(func() {
			defer cancel()
			s.send(s.run(taskCtx, &action))
		})
	}
}

func (s *supervisor) run(ctx context.Context, task *replica.Action) replica.Finished {
	result := replica.Finished{Kind: task.Kind}
	if err := s.server.perform(ctx, task, &result); err != nil {
		result.Failure = strings.Join(strings.Fields(err.Error()), " ")
		result.IsBusy = isBusy(err)
		result.IsRefused = isRefused(err)
		result.IsTimeout = errors.Is(err, context.DeadlineExceeded)
		result.IsBroken = errors.Is(err, errNoData)
	}

	return result
}
