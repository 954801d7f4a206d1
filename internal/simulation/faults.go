package simulation

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
)

// The faults that last until their repair. Each has the name of the step that causes it.
const (
	faultAgentStopped   = "stop-agent"
	faultDiskReadOnly   = "disk-readonly"
	faultDiskSlow       = "disk-slow"
	faultIsolated       = "isolate"    // no packet of the cluster arrives or leaves
	faultCut            = "cut"        // packets to one node get lost
	faultLossy          = "lossy"      // some datagrams get lost
	faultPortClosed     = "close-port" // a firewall drops incoming TCP
	faultBroken         = "break"      // a unit cannot start; it continues if it runs
	faultMissing        = "missing"    // a unit has no file
	faultBusy           = "busy"       // a service computes, and answers nobody meanwhile; takes is its TimeoutStopSec=
	faultBackendDown    = "backend-down"
	faultErrors         = "errors"      // a service fails its check with status 500, and serves its other pages
	faultSlowStart      = "slow-start"  // a unit is activating for long
	faultSlowListen     = "slow-listen" // a unit is active long before it answers
	faultSlowStop       = "slow-stop"   // a unit outlasts SIGTERM
	faultSlowSave       = "slow-save"   // a unit writes its data after SIGTERM
	faultStuck          = "stuck"       // a unit outlasts SIGKILL, or the stop of a resource fails
	faultCheckFails     = "check-fails" // the check of the node fails, without an effect on clients
	faultStandInStopped = "stop-keepalived"
	faultReplicaLags    = "replica-lags"
	faultBoardFails     = "board-fails"
	faultBoardSlow      = "board-slow"
	faultWatchdogFails  = "watchdog-fails"
	faultAlertFails     = "alert-fails"
	faultBlindChecker   = "blind-checker" // cssc-check cannot look at files
	faultPlanted        = "planted"       // like break, but no step causes it, so no known failure names it
)

// fault is a fault of a machine. of is the unit, the interface or the other node that it concerns, if any.
type fault struct{ kind, of string }

func (f fault) isOfUnit() bool { return f.of != "" && f.kind != faultCut && !isPortFault(f.kind) }

func (m *machine) has(kind string) bool { return m.hasFor(kind, "") }

func (m *machine) hasFor(kind, of string) bool {
	_, exists := m.faults[fault{kind, of}]

	return exists
}

// countFaults returns the number of machines that have a fault.
func (w *world) countFaults(kind string) int {
	return len(slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return !m.has(kind) }))
}

// addFault begins a fault, and ends it after the time that the step gives.
func (m *machine) addFault(f fault, step history.Step) {
	percent, _ := strconv.Atoi(step.Option("percent"))
	m.causes[f] = m.world.judge.faultSteps
	for _, own := range m.views {
		if own.world.meets(f) {
			own.faults[f] = cmp.Or(step.Duration("takes"), time.Duration(percent))
			own.world.judge.noteEvent(own, "had:"+f.kind)
		}
	}
	m.followFaults()
	m.world.repairLater(step, func() { m.endFault(f) })
}

func (m *machine) endFault(f fault) {
	if f.kind == faultNoCarrier && !m.hasCarrier(port(f.of)) {
		m.noteCarrier(port(f.of))
	}
	for _, own := range m.views {
		delete(own.faults, f)
	}
	m.followFaults()
}

// repairLater schedules the end of a fault, if its step has one.
func (w *world) repairLater(step history.Step, repair func()) {
	if span := step.Duration("for"); span > 0 {
		w.after(span, func() {
			w.log("end of: %v", step)
			w.judge.noteStep()
			repair()
		})
	}
}

// followFaults lets the programs of the machine notice a change of its faults.
func (m *machine) followFaults() {
	m.world.noteContacts()
	if s := m.system; s != nil {
		s.after(0, func() {
			s.startAgent()
			for _, own := range s.systems {
				own.systemd.followFaults()
			}
		})
	}
}

// repair ends all faults of the machine. It does not switch it on.
func (m *machine) repair() {
	for _, own := range m.views {
		clear(own.faults)
	}
	if m.system != nil {
		m.system.thaw()
	}
	m.followFaults()
}

// inject performs a step that is no command on a machine.
func (m *machine) inject(step history.Step) {
	w := m.world
	name := step.Option("unit")
	w.noteEver(step.Kind)
	if step.Kind != "restart-agent" && step.Kind != "os-reboot" && step.Kind != "restart-bus" {
		m.noteTrouble(fault{step.Kind, name})
	}
	switch step.Kind {
	case "power-cut":
		m.isStruckDown = true
		m.powerOff()
		w.repairLater(step, m.powerOn)
	case "boot":
		m.powerOn()
	case "wipe", "reinstall":
		m.wipe(step)
	case "restore":
		m.restore(step)
	case "unplug":
		m.addFault(fault{kind: faultIsolated}, step)
		m.addFault(fault{kind: faultNoCarrier}, step)
	case faultCut:
		for _, other := range w.resolve(step.Option("from")) {
			m.cut(other, step)
		}
	case faultNoCarrier, faultDeadPort:
		m.addFault(fault{step.Kind, step.Option("port")}, step)
	case faultSilentGateway, faultBlind, faultStranger, faultProxyARP:
		w.addFault(step)
	case "split":
		m.split(step)
	case "fail":
		m.addFault(fault{faultBroken, name}, step)
		m.injectRunning(history.Step{Kind: "crash", Words: step.Words})
	case "os-reboot", "freeze", "kill-agent", "restart-agent", "hang-agent", "crash", "hang", "stop-unit", "upgrade-unit", "restart-bus",
		"kill-checker", faultNoBus:
		m.injectRunning(step)
	case faultAgentStopped:
		m.addFault(fault{kind: faultAgentStopped}, step)
		m.injectRunning(history.Step{Kind: "restart-agent"})
	default:
		m.addFault(fault{step.Kind, name}, step)
	}
}

// noteTrouble gives the groups that a fault meets a reason to act.
func (h *hardware) noteTrouble(f fault) {
	for _, m := range h.views {
		if m.world.meets(f) {
			m.world.judge.node(m).troubledAt = m.world.now()
		}
	}
}

// injectRunning performs a step that needs a running machine.
func (m *machine) injectRunning(step history.Step) {
	if !m.isRunning() {
		return
	}
	s := m.cluster().system
	p := m.cluster().agent()
	switch u := m.system.systemd.unit(unitOf(step.Option("unit"))); {
	case step.Kind == "os-reboot":
		s.announceShutdown()
	case step.Kind == "restart-bus":
		s.restartBus()
	case step.Kind == faultNoBus:
		s.stopBus(step)
	case step.Kind == "kill-checker":
		s.killChecker()
	case step.Kind == "freeze":
		s.freeze()
		m.world.repairLater(step, s.thaw)
	case step.Kind == "crash" && u != nil:
		u.crash()
	case (step.Kind == "stop-unit" || step.Kind == "upgrade-unit") && u.isRunning() && u.state != unitDeactivating:
		u.stopByHand(step)
	case step.Kind == "hang" && u != nil:
		u.hang()
	case step.Kind == "kill-agent", step.Kind == "restart-agent" && m.isWitness():
		s.killAgent()
	case step.Kind == "restart-agent" && p != nil:
		p.terminate()
	case step.Kind == "hang-agent" && p != nil:
		p.suspend()
		s.after(hangLimit, func() {
			p.exit(errKilled)
			if m.settings().Has("available") { // the hang has used up restart_grace
				m.noteTrouble(fault{kind: step.Kind})
			}
		})
	}
}

func (m *machine) cut(other *machine, step history.Step) {
	if other == m {
		return
	}
	other.addFault(fault{faultCut, m.name}, step)
	if !step.Has("one-way") {
		m.addFault(fault{faultCut, other.name}, step)
	}
}

// split separates this machine and one more from the rest.
func (m *machine) split(step history.Step) {
	for _, partner := range m.world.resolve(step.Option("with")) {
		for _, other := range m.world.machines {
			if other != m && other != partner {
				m.cut(other, step)
				partner.cut(other, step)
			}
		}
	}
}

// wipe boots the machine without /var/lib/cssc. A reinstallation also loses /etc/cssc, the data and the faults of the software.
func (m *machine) wipe(step history.Step) {
	m.powerOff()
	for _, own := range m.views {
		own.state = (stateDisk{})
		if step.Kind == "reinstall" {
			own.etc = etcFiles{}
			own.own = nil
			own.writes = 0
			maps.DeleteFunc(own.faults, func(f fault, _ time.Duration) bool { return f.isOfUnit() })
		}
	}
	m.noteWipe()
	for _, own := range m.views {
		own.world.judge.noteLostFiles(own, step.Kind == "reinstall")
	}
	m.powerOn()
	if step.Has("join") {
		m.world.operator.joinAfterBoot(m)
	}
}
