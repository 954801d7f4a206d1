package simulation

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/agent"
	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/explain/alert"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// restartDelay and hangLimit are RestartSec= and WatchdogSec= of cssc-agent.service.
	restartDelay = 200 * time.Millisecond
	hangLimit    = 10 * time.Second
)

var errKilled = errors.New("the agent was killed")

// process is one run of the real agent. A goroutine cannot be killed, so after a kill the agent continues for a moment, and its
// ports have no effect.
type process struct {
	*system

	agent *agent.Agent
	// begunAt is the start of the process.
	begunAt time.Duration
	// life ends with the process. terminate is SIGTERM.
	life      context.Context //nolint:containedctx // bounds the calls to the agent
	endLife   context.CancelFunc
	terminate context.CancelFunc
	// halt is set while the process does not run. The channel is closed when it continues.
	halt *atomic.Pointer[chan struct{}]

	changed      chan struct{}
	announced    chan levels.Mode
	isInhibiting bool
	// peers is nil in a cluster of one.
	peers     *peers
	checkers  []*checker
	observers []*observer
	// lastMessage is closed when the bus has delivered all messages. It is nil before the first.
	lastMessage chan struct{}
	// taskUnits are the units of the starts and stops in progress.
	taskUnits map[levels.TaskID][]string
	// decisions are those of the last status.
	decisions []levels.Decision
}

// enter takes the lock for a call of a port. It waits while the process does not run, and fails without the lock after a kill.
func (p *process) enter() error {
	p.waitRunning()
	p.world.mu.Lock()
	if p.isKilled() {
		p.world.mu.Unlock()

		return errKilled
	}

	return nil
}

func (p *process) leave() { p.world.mu.Unlock() }

// do runs the body of a port's method.
func (p *process) do(body func() error) error {
	if err := p.enter(); err != nil {
		return err
	}
	defer p.leave()

	return body()
}

// read runs the body of a port's method that has a result and cannot fail.
func read[T any](p *process, body func() T) (result T, err error) {
	if err = p.enter(); err == nil {
		defer p.leave()
		result = body()
	}

	return result, err
}

// sleep lets time pass inside a port.
func (p *process) sleep(ctx context.Context, span time.Duration) error {
	p.world.sleep(ctx, span+p.skew)

	return p.continued(ctx)
}

// continued follows each wait inside a port.
func (p *process) continued(ctx context.Context) error {
	if p.halt.Load() != nil {
		p.world.unlocked(p.waitRunning)
	}
	if p.isKilled() {
		return errKilled
	}

	return context.Cause(ctx)
}

func (p *process) isKilled() bool { return p.process != p }

func (p *process) waitRunning() {
	if halt := p.halt.Load(); halt != nil {
		<-*halt
	}
}

// suspend and resume are SIGSTOP and SIGCONT. They do nothing without a process.
func (p *process) suspend() {
	if p != nil {
		p.halt.CompareAndSwap(nil, new(make(chan struct{})))
		p.world.noteContacts()
	}
}

func (p *process) resume() {
	if p == nil {
		return
	}
	if halt := p.halt.Swap(nil); halt != nil {
		close(*halt)
		p.world.noteContacts()
	}
}

func (s *system) newProcess(ctx context.Context, halt *atomic.Pointer[chan struct{}]) *process {
	s.process = &process{system: s, begunAt: s.world.now(), halt: halt, changed: make(chan struct{}, 1), announced: make(chan levels.Mode, 1)}
	s.process.life, s.process.endLife = context.WithCancel(ctx)
	s.world.log("%s: the agent starts", s.name)

	return s.process
}

func (b *boot) startAgent() {
	s := b.systems[0]
	if s.process != nil || s.isStopping || s.uptime() < bootTime || s.has(faultAgentStopped) {
		return
	}
	if s.isWitness() {
		for _, own := range s.systems {
			own.startWitness()
		}

		return
	}
	p := s.newProcess(context.Background(), &atomic.Pointer[chan struct{}]{})
	ctx, terminate := context.WithCancel(p.life)
	p.terminate = terminate
	p.agent = agent.New(p.options())
	p.greetClients()
	s.world.running.Go(func() {
		err := p.agent.Run(ctx)
		s.world.locked(func() { p.exit(err) })
	})
}

func (p *process) exit(err error) {
	if p.isKilled() {
		return
	}
	p.world.log("%s: the agent exits: %v", p.name, err)
	if err != nil && !errors.Is(err, errKilled) {
		p.world.judge.report(InvariantNoCrash, p.machine, p.name+": "+err.Error())
	}
	if p.world.group == "" {
		p.killAgent()

		return
	}
	p.endProcess()
	p.world.noteContacts()
	p.followInhibitors()
}

// endProcess ends the part of one group.
func (s *system) endProcess() {
	if p := s.process; p != nil {
		s.process = nil
		p.endLife()
		p.endObservers()
		s.state.completeWrites()
	}
}

// killAgent is SIGKILL. systemd starts the next agent.
func (b *boot) killAgent() {
	p := b.systems[0].process
	for _, s := range b.systems {
		s.killWitness()
		s.endProcess()
	}
	if p == nil {
		return
	}
	p.resume()
	p.world.noteContacts()
	if !p.isOver() {
		b.followInhibitors()
		p.after(restartDelay, b.startAgent)
	}
}

// groupOptions has the ports that each group has for itself.
func (p *process) groupOptions() agent.Options {
	ready := make(chan struct{})
	close(ready)
	options := agent.Options{
		Ports: agent.Ports{
			Units: unitsPort{p}, RoleFiles: roleFilesPort{p}, System: systemPort{p},
			Store: storePort{p}, Bus: busPort{p}, Alerts: alertPort{p}, Addresses: proberPort{p},
			Witness: p.newWitnessLink(), NewPeers: p.newPeers, DialChecker: p.dialChecker, DialObserver: p.dialObserver,
			Lease: leasePort{p, &p.run.lease}, ViceLease: leasePort{p, &p.run.viceLease},
			FenceRight: leasePort{p, &p.run.fenceRight}, Pause: leasePort{p, &p.run.pause},
			Clock: func() levels.Instant {
				p.waitRunning()

				return levels.Instant(p.uptime())
			},
			LeaseClock: func() election.Instant {
				p.waitRunning()

				return election.Instant(p.leaseNow())
			},
		},
		Version: "simulated", Incarnation: p.incarnation, FirstTag: 1, BusReady: ready,
	}
	if p.world.trace != nil {
		options.Journal = agent.NewJournalHandler(slog.LevelInfo, p.journal)
	}

	return options
}

// options adds the ports of the machine.
func (p *process) options() agent.Options {
	options := p.groupOptions()
	ports := &options.Ports
	ports.Files = filesPort{p}
	ports.Fence = fencePort{p}
	ports.Watchdog = watchdogPort{p}
	ports.AskAt = p.askAt
	ports.OldTools = oldToolsPort{p}
	ports.Migration = oldToolsPort{p}
	ports.Groups = groupsPort{p}
	options.Load = func() (c config.Config, err error) {
		err = p.do(func() error {
			c, err = p.parse(p.etc.text)

			return err
		})

		return c, err
	}
	options.Digest = func() string {
		c, _ := options.Load()

		return c.Digest
	}

	return options
}

func (p *process) journal(_ int, message string, _ map[string]string) error {
	p.world.locked(func() {
		if !p.isKilled() {
			p.world.log("    %s journal: %s", p.name, message)
		}
	})

	return nil
}

// systemPort is logind and PID 1.
type systemPort struct{ p *process }

func (s systemPort) PreparingForShutdown(context.Context) (bool, error) {
	return read(s.p, func() bool { return s.p.isPreparing })
}

func (s systemPort) Stopping(context.Context) (bool, error) {
	return read(s.p, func() bool { return s.p.isStopping })
}

func (systemPort) Inhibitors(context.Context) ([]string, error)        { return nil, nil }
func (systemPort) CanSoftReboot(context.Context) (bool, error)         { return false, nil }
func (systemPort) Running(context.Context, string) (bool, error)       { return true, nil }
func (systemPort) InhibitDelay(context.Context) (time.Duration, error) { return time.Hour, nil }
func (s systemPort) ShutdownAnnounced() <-chan levels.Mode             { return s.p.announced }

func (s systemPort) HasStopJob(context.Context, string) (bool, error) {
	return read(s.p, func() bool { return s.p.isStopping || s.p.has(faultAgentStopped) })
}

func (s systemPort) Inhibit(context.Context) error {
	return s.p.do(func() error {
		s.p.isInhibiting = true

		return nil
	})
}

func (s systemPort) Release() error {
	return s.p.do(func() error {
		s.p.isInhibiting = false
		s.p.followInhibitors()

		return nil
	})
}

func (s systemPort) End(_ context.Context, mode levels.Mode, _ func(string, error)) error {
	return s.p.do(func() error {
		if s.p.world.group == "" {
			s.p.shutDown(mode)
		}

		return nil
	})
}

func (s systemPort) EndAtOnce(ctx context.Context, mode levels.Mode, report func(string, error)) error {
	return s.End(ctx, mode, report)
}

func (systemPort) Delayers(context.Context) ([]string, error)              { return nil, nil }
func (systemPort) OneshotObstacle(context.Context, string) (string, error) { return "", nil }

// RunOneshot takes ten seconds, in which it restarts the agent as an upgrade of cssc does.
func (s systemPort) RunOneshot(_ context.Context, _, key string) error {
	return s.p.do(func() error {
		if b := s.p.boot; b.patchKey != key {
			b.patchKey = key
			b.patchEnd = s.p.world.now() + 10*time.Second
			s.p.checkWithdrawn("lock for a unit")
			s.p.after(3*time.Second, func() { s.p.injectRunning(history.Step{Kind: "restart-agent"}) })
		}

		return nil
	})
}

// OneshotResult lets the unit "broken" fail.
func (s systemPort) OneshotResult(_ context.Context, service, key string) (isOver bool, failure string, err error) {
	err = s.p.do(func() error {
		hasRun := s.p.patchKey == key
		if isOver = !hasRun || s.p.world.now() >= s.p.patchEnd; isOver && (!hasRun || service == unitOf("broken")) {
			failure = "exit status 100"
		}

		return nil
	})

	return isOver, failure, err
}

// alertPort runs the commands of alerts.
type alertPort struct{ p *process }

func (a alertPort) Run(ctx context.Context, _ alert.Action, _ []string) error {
	return a.p.do(func() error {
		if err := a.p.sleep(ctx, time.Second); err != nil || !a.p.has(faultAlertFails) {
			return err
		}

		return errors.New("exit status 1")
	})
}
