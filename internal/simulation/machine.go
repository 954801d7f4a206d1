package simulation

import (
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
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

// hardware is what the groups share of a machine.
type hardware struct {
	// views has the machine of each world.
	views []*machine
	index int
	name  string
	// skew is added to the delays of this machine, so that events on two machines seldom have the same time.
	skew time.Duration

	etc etcFiles
	// parsed caches the loader by text.
	parsed map[string]config.Config

	// causes has the number of the step that has begun each fault. isStruckDown reports a power cut or a freeze by a step.
	causes       map[fault]int
	isStruckDown bool

	boots int
	// offAt is the world's time at which it last lost its power.
	offAt time.Duration
}

// machine is a node with its disks and its faults.
type machine struct {
	*hardware

	world *world
	// own are the group's settings in cssc.toml.
	own    history.Settings
	state  stateDisk
	faults map[fault]time.Duration
	// decoded caches the cluster state for that value of the register.
	decoded   agreed.State
	decodedOf election.Value
	// writes is the number of acknowledged writes in the copy of the database.
	writes int
	// backup is nil before the first step "back-up".
	backup *diskImage
	// absence is nil unless the node was declared off, and has not been in contact with a member since.
	absence *absence

	// system is nil while the power is off.
	system *system
}

// system is one boot of a machine. Everything in it is lost with the power.
type system struct {
	*machine
	*boot

	// hasSkipped reports that the operator has skipped or aborted a run, and that the machine has had a fault ever since.
	hasSkipped bool
	// isInvited reports that a repair has scheduled "cssc join".
	isInvited bool

	run     runFiles
	systemd systemd
	guard   guard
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
}

// boot is what the groups share of a system.
type boot struct {
	// systems has that of each world.
	systems     []*system
	bootedAt    time.Time
	incarnation string
	// groupSettings has those of each configuration of a named group, by its digest.
	groupSettings map[string]history.Settings

	// lastID numbers the processes of programs, and their connections.
	lastID uint32
	// upgrades has a unit for each package manager that runs.
	upgrades []string

	// patchKey is that of the last run of a rolling reboot's unit, which lasts until patchEnd.
	patchKey string
	patchEnd time.Duration

	isFrozen bool
	// postponed is the work that became due while the machine was frozen.
	postponed []func()
	// isPreparing reports that logind has announced a shutdown, isStopping that systemd performs it.
	isPreparing, isStopping bool
	// stopsUnattended reports that no agent ran when it began to.
	stopsUnattended bool
}

func newMachine(w *world, index int) *machine {
	m := &machine{world: w, faults: map[fault]time.Duration{}}
	if w.group == "" {
		m.hardware = &hardware{
			index: index, name: fmt.Sprintf("n%d", index+1), skew: time.Duration(index*index+index+1) * 1013, parsed: map[string]config.Config{},
			causes: map[fault]int{},
		}
	} else {
		m.hardware = w.cluster().machines[index].hardware
	}
	m.views = append(m.views, m)

	return m
}

func (m *machine) id() levels.NodeID { return levels.NodeID(m.name) }

// settings returns those of the group in the machine's cssc.toml; nil without one.
func (m *machine) settings() history.Settings { return m.own }

// isRunning reports whether the machine executes programs.
func (m *machine) isRunning() bool { return m.system != nil && !m.system.isFrozen }

// agent returns the process of the agent if it runs and does not hang, and otherwise nil.
func (m *machine) agent() *process {
	if m.system == nil || m.system.process == nil || m.system.process.halt.Load() != nil {
		return nil
	}

	return m.system.process
}

func (h *hardware) powerOn() {
	m := h.cluster()
	if m.system != nil {
		return
	}
	m.isStruckDown = false
	m.boots++
	if m.etc.text == "" {
		m.writeConfig("")
	}
	b := &boot{bootedAt: time.Now(), incarnation: fmt.Sprintf("%s-boot-%d", m.name, m.boots), groupSettings: map[string]history.Settings{}}
	for _, own := range m.views {
		own.system = &system{machine: own, boot: b}
		own.system.systemd.init(own.system)
		own.system.guard.system = own.system
		b.systems = append(b.systems, own.system)
	}
	s := m.system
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
		s.generate()
		s.startAgent()
		for _, own := range s.systems {
			own.startStandby()
		}
		if m.etc.startsOldTool || m.world.plant == plantEnabledTool {
			s.startOldTool()
		}
	})
}

func (h *hardware) powerOff() {
	m := h.cluster()
	s := m.system
	if s == nil {
		return
	}
	m.world.log("%s: power off", m.name)
	for _, own := range m.views {
		own.state.loseUnsynced()
		delete(own.faults, fault{kind: faultNoBus})
		own.system = nil
	}
	m.offAt = m.world.now()
	s.killAgent()
	for _, own := range s.systems {
		own.systemd.end()
	}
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
	s.isStruckDown = true
	s.process.suspend()
	s.guard.starve(0)
}

// thaw continues a frozen machine. The guard runs first, by its priority.
func (s *system) thaw() {
	if !s.isFrozen || s.isOver() {
		return
	}
	s.isFrozen = false
	s.isStruckDown = false
	for _, own := range s.systems {
		own.guard.inspect()
	}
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
	for _, own := range s.systems {
		if own.process != nil && own.process.isInhibiting {
			own.process.announced <- levels.ModeReboot
		}
	}
	s.followInhibitors()
}

// followInhibitors continues an announced shutdown when no group delays it.
func (b *boot) followInhibitors() {
	if b.isPreparing && !slices.ContainsFunc(b.systems, func(s *system) bool { return s.process != nil && s.process.isInhibiting }) {
		b.systems[0].shutDown(levels.ModeReboot)
	}
}

// shutDown lets systemd stop all units and the agent, and then ends the boot.
func (s *system) shutDown(mode levels.Mode) {
	if s.isStopping {
		return
	}
	s.isStopping = true
	s.stopsUnattended = s.process == nil
	s.world.log("%s: %v", s.name, mode)
	limit := s.uptime() + stopTimeout
	for _, own := range s.systems {
		for _, u := range own.systemd.units {
			u.stop(bySystem)
		}
	}
	s.stopOldTool()
	var follow func()
	follow = func() {
		if s.process != nil {
			s.process.terminate()
		}
		if s.uptime() < limit && (s.process != nil || slices.ContainsFunc(s.systems, func(own *system) bool { return own.systemd.runsAny() })) {
			s.after(time.Second, follow)

			return
		}
		s.powerOff()
		if mode.Returns() {
			s.powerOn()
		}
	}
	s.after(100*time.Millisecond, follow)
}
