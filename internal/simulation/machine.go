package simulation

import (
	"fmt"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/agreed"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

const (
	// bootTime is the time from the power-on to the start of the agent.
	bootTime = 6 * time.Second
	// leaseClockLead keeps the two clocks of a node apart, so that a mix-up shows.
	leaseClockLead = 1000 * time.Hour
	// stopTimeout is how long systemd waits for a unit.
	stopTimeout = 90 * time.Second
)

// machine is the hardware of a node, with its disks and its faults.
type machine struct {
	world *world
	index int
	name  string
	// skew is added to the delays of this machine, so that events on two machines seldom have the same time.
	skew time.Duration

	etc    etcFiles
	state  stateDisk
	faults map[fault]time.Duration
	// parsed caches the loader by directory and text.
	parsed map[[2]string]config.Config
	// decoded caches the cluster state for that value of the register.
	decoded   agreed.State
	decodedOf election.Value
	// writes is the number of acknowledged writes in the copy of the database.
	writes int

	boots int
	// offAt is the world's time at which it last lost its power.
	offAt time.Duration
	// system is nil while the power is off.
	system *system
}

// system is one boot of a machine. Everything in it is lost with the power.
type system struct {
	*machine

	// hasSkipped reports that the operator has skipped or aborted a run, and that the machine has had a fault ever since.
	hasSkipped bool
	// isInvited reports that a repair has scheduled "cssc join".
	isInvited bool

	bootedAt    time.Time
	incarnation string
	run         runFiles
	systemd     systemd
	guard       guard
	// process is nil while no agent runs.
	process *process
	// witness is nil while no cssc-witness runs.
	witness *witnessProcess
	// oldTool is nil while none runs.
	oldTool *oldTool

	// electedAt is the world's time at which the machine got its last term.
	electedAt time.Duration

	// hasReported is set once the standby has given a verdict.
	hasReported bool
	// hasAdapter is set once the adapter has started.
	hasAdapter bool

	isFrozen bool
	// postponed is the work that became due while the machine was frozen.
	postponed []func()
	// isPreparing reports that logind has announced a shutdown, isStopping that systemd performs it.
	isPreparing, isStopping bool
}

func newMachine(w *world, index int) *machine {
	return &machine{
		world: w, index: index, name: fmt.Sprintf("n%d", index+1), skew: time.Duration(index*index+index+1) * 1013,
		faults: map[fault]time.Duration{}, parsed: map[[2]string]config.Config{},
	}
}

func (m *machine) id() levels.NodeID { return levels.NodeID(m.name) }

// settings returns those of the machine's cssc.toml; nil without one.
func (m *machine) settings() history.Settings { return m.etc.settings }

// isRunning reports whether the machine executes programs.
func (m *machine) isRunning() bool { return m.system != nil && !m.system.isFrozen }

// agent returns the process of the agent if it runs and does not hang, and otherwise nil.
func (m *machine) agent() *process {
	if m.system == nil || m.system.process == nil || m.system.process.halt.Load() != nil {
		return nil
	}

	return m.system.process
}

func (m *machine) powerOn() {
	if m.system != nil {
		return
	}
	if m.boots++; m.etc.text == "" {
		m.writeConfig("")
	}
	s := &system{machine: m, bootedAt: time.Now(), incarnation: fmt.Sprintf("%s-boot-%d", m.name, m.boots)}
	m.system = s
	s.systemd.init(s)
	s.guard.system = s
	m.world.log("%s: power on", m.name)
	if m.world.plant == plantOldFile {
		m.state = stateDisk{}
		m.writeConfig(m.world.judge.initial.TOML())
	}
	m.world.operator.noteBoot(m)
	if m.boots > 1 {
		m.noteCarrier(firstPort)
		m.noteCarrier(secondPort)
	}
	s.after(bootTime, func() {
		s.systemd.generate()
		s.startAgent()
		s.startStandby()
		if m.etc.startsOldTool || m.world.plant == plantEnabledTool {
			s.startOldTool()
		}
	})
}

func (m *machine) powerOff() {
	s := m.system
	if s == nil {
		return
	}
	m.world.log("%s: power off", m.name)
	m.state.loseUnsynced()
	m.system, m.offAt = nil, m.world.now()
	s.killAgent()
	s.systemd.end()
}

// reset is a reboot without a shutdown.
func (m *machine) reset(cause string) {
	m.world.log("%s: reset by %s", m.name, cause)
	m.powerOff()
	m.powerOn()
}

// after runs a function later in this boot. A frozen machine runs it when it continues.
func (s *system) after(delay time.Duration, do func()) {
	s.world.after(delay+s.skew, func() {
		switch {
		case s.isOver():
		case s.isFrozen:
			s.postponed = append(s.postponed, do)
		default:
			do()
		}
	})
}

// isOver reports whether the machine has lost its power since this boot.
func (s *system) isOver() bool { return s.system != s }

func (s *system) uptime() time.Duration { return time.Since(s.bootedAt) }

func (s *system) leaseNow() int64 { return int64(s.uptime() + leaseClockLead) }

// freeze stops all programs. The clocks and the watchdog continue.
func (s *system) freeze() {
	if s.isFrozen {
		return
	}
	s.isFrozen = true
	s.process.suspend()
	s.guard.starve(0)
}

// thaw continues a frozen machine. The guard runs first, by its priority.
func (s *system) thaw() {
	if !s.isFrozen || s.isOver() {
		return
	}
	s.isFrozen = false
	s.guard.inspect()
	s.process.resume()
	postponed := s.postponed
	s.postponed = nil
	for _, do := range postponed {
		s.after(0, do)
	}
	s.world.judge.checkExclusion()
}

// announceShutdown is "systemctl reboot": logind waits for the agent's inhibitor.
func (s *system) announceShutdown() {
	if s.isPreparing || s.isStopping || s.isFrozen {
		return
	}
	s.isPreparing = true
	if p := s.process; p != nil && p.isInhibiting {
		p.announced <- levels.ModeReboot
	} else {
		s.shutDown(levels.ModeReboot)
	}
}

// shutDown lets systemd stop all units and the agent, and then ends the boot.
func (s *system) shutDown(mode levels.Mode) {
	if s.isStopping {
		return
	}
	s.isStopping = true
	s.world.log("%s: %v", s.name, mode)
	limit := s.uptime() + stopTimeout
	for _, u := range s.systemd.units {
		u.stop(bySystem)
	}
	s.stopOldTool()
	var follow func()
	follow = func() {
		if s.process != nil {
			s.process.terminate()
		}
		if s.uptime() < limit && (s.process != nil || s.systemd.runsAny()) {
			s.after(time.Second, follow)

			return
		}
		if s.powerOff(); mode.Returns() {
			s.powerOn()
		}
	}
	s.after(100*time.Millisecond, follow)
}
