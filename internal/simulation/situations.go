package simulation

import (
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/simulation/history"
)

// meeting is a step that meets a state of the cluster. Without steps, the state alone is the situation.
type meeting struct {
	// steps are kinds, separated by spaces.
	steps string
	// meets gets the machine of the step, or else each machine once a second.
	meets condition
}

type condition = func(w *world, m *machine) bool

func isBusy(w *world, _ *machine) bool   { return w.operator.isBusy() }
func isMaster(_ *world, m *machine) bool { return m.isMaster() }

// meetings returns the situations in which faults and commands meet, by name.
func meetings() map[string]meeting {
	const (
		loss        = "power-cut isolate unplug freeze"
		halfDead    = "dead-port deaf no-carrier"
		agentFault  = "kill-agent hang-agent stop-agent restart-agent"
		stateChange = "apply service-stop node-add node-remove"
	)
	both := func(a, b condition) condition { return func(w *world, m *machine) bool { return a(w, m) && b(w, m) } }
	with := func(key string) condition { return func(_ *world, m *machine) bool { return m.settings().Has(key) } }
	has := func(kind string) condition { return func(w *world, _ *machine) bool { return w.countFaults(kind) > 0 } }
	after := func(kind string) condition {
		return func(w *world, _ *machine) bool { return slices.Contains(w.operator.notes, "did:"+kind) }
	}
	isPaused := func(w *world, _ *machine) bool { return w.operator.certainPause() != nil }
	lost := func(meets condition) meeting {
		return meeting{loss, func(w *world, m *machine) bool { return m.isMaster() && meets(w, m) }}
	}
	boot := func(meets condition) meeting {
		return meeting{"", func(w *world, m *machine) bool { return m.isFreshlyBooted() && meets(w, m) }}
	}
	inNetwork := func(kind string) condition { return func(w *world, _ *machine) bool { return w.has(kind) } }
	isUnheard := func(w *world, m *machine) bool { return m.isMaster() && w.lacksNode(m) }

	return map[string]meeting{
		"master lost with a primary":             lost(func(w *world, _ *machine) bool { return w.hasUnit((*unit).isExclusivePrimary) }),
		"restart during a callback":              {agentFault + " crash restart-bus", (*world).isInCall},
		"half-dead master, available":            {halfDead, both(with("available"), isMaster)},
		"half-dead master beside a witness":      {halfDead, both(with("cssc_witness"), isMaster)},
		"half-dead master with fence devices":    {halfDead, both(with("two_node"), isMaster)},
		"unheard master fails, available":        {halfDead + " fail", both(with("available"), isUnheard)},
		"unheard master fails beside a witness":  {halfDead + " fail", both(with("cssc_witness"), isUnheard)},
		"master loses one of two carriers":       {faultNoCarrier, both((*world).isApart, isMaster)},
		"master lost while the ping fails":       lost(both(with("ping"), inNetwork(faultSilentGateway))),
		"master lost beside a read-only disk":    lost(both(with("available"), has(faultDiskReadOnly))),
		"master lost after the probe has failed": lost(both(with("available"), func(w *world, _ *machine) bool { return w.hidesHolders() })),
		"boot alone while the ping fails":        boot(both(both(with("ping"), inNetwork(faultSilentGateway)), (*world).lacksNode)),
		"boot on a blocked port, available":      boot(both(with("available"), has(faultBlocked))),
		"power cut in a pause":                   {"power-cut", isPaused},
		"fault of a service in a pause":          {"crash fail hang", isPaused},
		"fault of an agent in a pause":           {agentFault, isPaused},
		"move asked for in a pause":              {"switchover lock rolling-reboot", isPaused},
		"master lost in a pause":                 lost(isPaused),
		"master lost after a checkpoint":         lost(func(w *world, _ *machine) bool { return w.judge.ledger.savedCheckpoint > 0 }),
		"master lost after an apply":             lost(after("apply")),
		"master lost after a lock":               lost(after("lock")),
		"master lost after a key rotation":       lost(after("keys-rotate")),
		"master lost during a command":           lost(isBusy),
		"master lost while a copy lags":          lost(both(with("db"), has(faultReplicaLags))),
		"master lost while a board fails":        lost(both(with("two_node"), has(faultBoardFails))),
		"master lost beside a stopped stand-in":  lost(has(faultStandInStopped)),
		"master lost beside a witness":           lost(with("cssc_witness")),
		"master of a group lost":                 lost(func(w *world, _ *machine) bool { return w.group != "" }),
		"machine withdrawn from a group":         {"lock shutdown os-reboot rolling-reboot", with("group")},
		"move with a script that acts":           {"migrate", (*world).hasActingScript},
		"agent lost during a command":            {agentFault, isBusy},
		"change with a node away":                {stateChange, (*world).lacksNode},
		"change with a node away, available":     {stateChange + " pause", both(with("available"), (*world).lacksNode)},
		"shutdown with a node away":              {"shutdown shutdown-all rolling-reboot os-reboot", (*world).lacksNode},
		"handover with a resource":               {"switchover shutdown os-reboot", with("resource")},
		"failover while a device has power":      {"failover", (*world).couldAskDevice},
		"stuck holder without a lease":           {"", both(with("require_stopped"), (*world).isStuckWithoutLease)},
		"stuck holder that is heard again":       {"", both(with("require_stopped"), (*world).isStuckAndHeard)},
		"boot alone, available":                  boot(both(with("available"), (*world).lacksNode)),
		"boot in a pause":                        boot(isPaused),
		"boot of a locked node":                  boot(func(w *world, m *machine) bool { return w.operator.nodes[m.index].lock == lockSet }),
		"boot of a node that was declared off":   boot(func(w *world, m *machine) bool { return m.absence != nil }),
		"boot of a removed node":                 boot(func(_ *world, m *machine) bool { return m.isRemoved() }),
	}
}

// Situations returns the names of all situations: each meeting, and each kind of step.
func Situations() []string {
	names := slices.Sorted(maps.Keys(meetings()))
	for _, kind := range history.Kinds() {
		names = append(names, "step "+kind)
	}

	return names
}

// noteSituations precedes a step on a machine. The empty kind stands for the passing of a second.
func (w *world) noteSituations(kind string, m *machine) {
	for name, one := range w.meetings {
		if (one.steps == kind || kind != "" && slices.Contains(strings.Fields(one.steps), kind)) && one.meets(w, m) {
			w.counts.Situations[name]++
		}
	}
}

func (w *world) isApart(m *machine) bool {
	return m.settings()["address"] == "apart" && w.judge.initial["network"] == "shared"
}

// lacksNode reports whether the machine does not reach a node that it lists.
func (w *world) lacksNode(m *machine) bool {
	return m.agent() != nil && w.find(func(other *machine) bool {
		return m.settings().Lists(other.name) && (other.system == nil || !other.isLinked(m))
	}) != nil
}

// couldAskDevice reports whether a silent node has power and a fence device that would say so.
func (w *world) couldAskDevice(m *machine) bool {
	s := m.settings()

	return m.agent() != nil && s.HasFenceDevices() && s.IsEligible(m.name) && w.find(func(other *machine) bool {
		return other != m && other.system != nil && s.IsEligible(other.name) && other.hasWorkingBoard() && !other.talksTo(m)
	}) != nil
}

func (*world) isStuckWithoutLease(m *machine) bool { return m.hasStuckWork() && !m.hasLease() }

func (w *world) isStuckAndHeard(m *machine) bool {
	return w.isStuckWithoutLease(m) && w.find(func(other *machine) bool { return other != m && other.talksTo(m) }) != nil
}

func (m *machine) hasStuckWork() bool {
	return m.system != nil && slices.ContainsFunc(m.system.systemd.units, func(u *unit) bool { return u.isOverdue && u.isMasterWork() })
}

func (m *machine) isFreshlyBooted() bool {
	return m.boots > 1 && m.agent() != nil && m.system.uptime() < 2*bootTime
}

func (m *machine) isRemoved() bool {
	return m.settings() != nil && !m.world.judge.reference().Lists(m.name)
}

func (*world) isInCall(m *machine) bool {
	return m.system != nil && slices.ContainsFunc(m.system.programs(), func(g *program) bool { return len(g.queue) > 0 })
}
