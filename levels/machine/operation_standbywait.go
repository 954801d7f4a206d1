package machine

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// In a shutdown of all nodes with replicas, each node stops in two parts. First the standbys stop the clients of the master, whose last
// requests it must still answer. Then the master stops its services, so that the replicas have every write. It keeps its term, so that
// no standby is promoted. Each node waits until a second request for a shutdown lets it continue.
//
// The first part of a standby runs demote, disqualify and shut for the clients alone, and changes no role. The second part runs them for
// the rest. So each program gets its callbacks once, and in the usual order.

// clientPart is what the first part of a standby's shutdown covers. It is fixed at the start, so that both parts agree.
type clientPart struct {
	// Replicas is that of the ClusterSummary, joined by spaces.
	Replicas string `json:"replicas,omitempty"`
	// ShutLevels is the number of the levels of shut that belong to it.
	ShutLevels int `json:"shut_levels,omitempty"`
	// Done has a bit for each sequence that has run. HasCalled means that one of them had a callback or a unit.
	Done      uint8 `json:"done,omitempty"`
	HasCalled bool  `json:"called,omitempty"`
}

func (p *clientPart) hasRun(sequence levels.Sequence) bool { return p.Done&(1<<sequence) != 0 }

func (op *OperationState) awaitsOthers() bool { return op.AwaitsStandbys || op.AwaitsMaster }

// AwaitsMaster reports whether this node is a standby in the first part of such a shutdown.
func (m *Machine) AwaitsMaster() bool {
	return m.state.Operation != nil && m.state.Operation.AwaitsMaster
}

// StandbyWait reports whether the shutdown in progress waits for other nodes after its first part, and whether it has reached that wait.
func (m *Machine) StandbyWait() (isPlanned, isReached bool) {
	op := m.state.Operation
	isPlanned = op != nil && op.awaitsOthers()

	return isPlanned, isPlanned && m.state.Run == nil && m.state.Release == nil && m.nextStep().kind == stepAwaitStandbys
}

// HasReplicas reports whether a service runs in both roles. An in-sync set makes a replica too, but only the owner knows those.
func (m *Machine) HasReplicas() bool {
	return m.targets.HasOnMaster(func(_ levels.Target, unit string) bool { return m.runsInBothRoles(unit) })
}

// abortStandbyWait ends the wait for other nodes, and reports whether there was one. A forced shutdown then continues. After any other,
// the node serves again. Only init undoes the callbacks of shut, so a node that has called them first stops the rest.
func (m *Machine) abortStandbyWait() bool {
	_, isReached := m.StandbyWait()
	switch op := m.state.Operation; {
	case !isReached:
	case op.Forced:
		op.AwaitsStandbys = false
		op.AwaitsMaster = false
	case op.Clients.HasCalled && (m.callsClients(&op.Clients, levels.Shut) || m.callsClients(&op.Clients, levels.Disqualify)):
		op.AwaitsMaster = false
		op.KeepVoting = false
		op.Mode = levels.ModeNoboot
		op.Reason = ""
		op.StartsAgain = true
	default:
		m.finishOperation(levels.ResultFailed, advice.ShutdownEndedEarly)
	}

	return isReached
}

// planClientPart leaves nothing to do for a standby that only waits.
func (m *Machine) planClientPart(ev OperationRequested) (part clientPart) {
	if !ev.AwaitsMaster || ev.OnlyWaits {
		return part
	}
	if ev.ClusterSummary != nil {
		part.Replicas = strings.Join(ev.ClusterSummary.Replicas, " ")
	}
	run := m.blankRun(planStep{sequence: levels.Shut})
	lowest := max(1, m.replicaHeight(&part))
	for level := range run.LevelRange.All() {
		mirror := run.InitLevelRange.Len() - 1 - part.ShutLevels
		isAbove := level != levels.Last && mirror >= 0 && (levels.Target{Level: run.InitLevelRange.At(mirror)}).Height() >= lowest
		if ofClients, ofReplicas := m.calledAt(&part, levels.Position{Sequence: levels.Shut, Level: level}); ofReplicas || ofClients && !isAbove {
			break
		}
		part.ShutLevels++
	}

	return part
}

// calledAt reports whom a level calls. The groups wait for the second part, but no unit waits for them.
func (m *Machine) calledAt(part *clientPart, position levels.Position) (clients, replicas bool) {
	clients = len(m.targets.Members[levels.SequenceTarget(position)]) > 0
	for r := range m.callbacks.knownCallbacks() {
		if r.Position == position && r.Component != names.GroupsComponent {
			isReplica := m.isOfReplica(part, r)
			clients = clients || !isReplica
			replicas = replicas || isReplica
		}
	}

	return clients, replicas
}

// isClientCall reports whether a callback belongs to the first part. One without a component stands for the units of its level.
func (m *Machine) isClientCall(part *clientPart, r *levels.Registration) bool {
	index, _ := m.levelRange(levels.Shut).Index(r.Position.Level)

	return (r.Position.Sequence != levels.Shut || index < part.ShutLevels) && !m.isOfReplica(part, r)
}

// skipsCall reports whether a run does not concern a callback, or leaves it to the other part of its shutdown.
func (m *Machine) skipsCall(run *RunState, r *levels.Registration) bool {
	if !concerns(r, run.From, run.To) {
		return true
	}
	op := m.operationOf(run)
	if op == nil || !run.StopsClients && !op.Clients.hasRun(run.Sequence) {
		return false
	}

	return m.isClientCall(&op.Clients, r) != run.StopsClients
}

func (m *Machine) callsClients(part *clientPart, sequence levels.Sequence) bool {
	levelRange := m.levelRange(sequence)
	for index := range levelRange.Len() {
		clients, _ := m.calledAt(part, levels.Position{Sequence: sequence, Level: levelRange.At(index)})
		if clients && (sequence != levels.Shut || index < part.ShutLevels) {
			return true
		}
	}

	return false
}

// clientSequences returns the runs that the first part of a standby still needs.
func (m *Machine) clientSequences(op *OperationState) []levels.Sequence {
	if !op.AwaitsMaster {
		return nil
	}
	part := &op.Clients
	role := m.state.Role
	hasClients := slices.ContainsFunc(slices.Collect(maps.Keys(m.targets.Members)), func(t levels.Target) bool {
		return len(m.clientsOf(part, t)) > 0
	})

	return slices.DeleteFunc([]levels.Sequence{levels.Demote, levels.Disqualify, levels.Shut}, func(sequence levels.Sequence) bool {
		isDue := sequence == levels.Shut || role.Leads() || sequence == levels.Disqualify && role == levels.RoleSpare
		hasWork := m.callsClients(part, sequence) || sequence == levels.Shut && hasClients && part.ShutLevels > 0 ||
			sequence == levels.Demote && hasClients && m.callsClients(part, levels.Shut) // the units of the role stop before those callbacks

		return op.OnlyWaits || part.hasRun(sequence) || !isDue || !hasWork
	})
}

// clientStages keeps those of the usual stages that concern the clients.
func (m *Machine) clientStages(run *RunState, index int, usual []Stage) (stages []Stage) {
	part := &m.state.Operation.Clients
	if run.Sequence == levels.Shut && index >= part.ShutLevels {
		return nil
	}
	for _, stage := range usual {
		units := m.clientsOf(part, stage.Target)
		if stage.Units != nil {
			units = slices.DeleteFunc(units, func(unit string) bool { return !slices.Contains(stage.Units, unit) })
		}
		// The targets stay active, so the last level names them again.
		earlier, _ := run.stopIndex(stage.Target)
		isRepeated := stage.Units == nil && !stage.Target.Plain && earlier < index
		if stage.Kind == StageWait || stage.Kind == StageInvoke {
			stages = append(stages, stage)
		} else if stage.Kind != StageStart && len(units) > 0 && !isRepeated {
			stages = append(stages, Stage{Kind: StageStopUnits, Units: units})
		}
	}

	return stages
}

// noteClientRun makes the clients new members, so that a sync starts them again if the shutdown fails.
func (m *Machine) noteClientRun(op *OperationState, sequence levels.Sequence) {
	op.Clients.Done |= 1 << sequence
	for target := range m.targets.Members {
		for _, unit := range m.clientsOf(&op.Clients, target) {
			m.units.ForgetOutcome(target, unit)
		}
	}
}

func runsOnVice(target levels.Target) bool {
	return layout.IsOfAllRoles(target) || target.Group == levels.RoleVice.String()
}

// clientsOf returns the members of a target that can stop while the replicas run on. A replica may need the levels below its own, and
// the storage of its own. Level 0 and the units of a spare stay too, because the services of a group may need them.
func (m *Machine) clientsOf(part *clientPart, target levels.Target) []string {
	lowest := m.replicaHeight(part)
	if !runsOnVice(target) || !m.mayBeActive(target) || target.Height() < max(1, lowest) {
		return nil
	}

	return lists.Without(m.targets.Members[target], func(unit string) bool {
		return target.Height() == lowest && (m.isReplica(part, unit) || !layout.IsService(unit))
	})
}

// replicaHeight returns the height of the highest replica, or 0.
func (m *Machine) replicaHeight(part *clientPart) (highest int) {
	for target, units := range m.targets.Members {
		if runsOnVice(target) && slices.ContainsFunc(units, func(unit string) bool { return m.isReplica(part, unit) }) {
			highest = max(highest, target.Height())
		}
	}

	return highest
}

func (m *Machine) runsInBothRoles(unit string) bool {
	return m.targets.IsOfBothRoles(unit) && layout.IsService(unit)
}

func (m *Machine) isReplica(part *clientPart, unit string) bool {
	for r := range m.callbacks.knownCallbacks() {
		if m.unitOfCallback(r) == unit && !r.Position.Sequence.IsNotification() && m.isOfReplica(part, r) {
			return true
		}
	}

	return m.runsInBothRoles(unit) || slices.Contains(strings.Fields(part.Replicas), unit)
}

// isOfReplica includes the adapters and the groups, which are not tracked.
func (m *Machine) isOfReplica(part *clientPart, r *levels.Registration) bool {
	return !isTracked(r) || m.runsInBothRoles(m.unitOfCallback(r)) || slices.Contains(strings.Fields(part.Replicas), r.Component)
}

func (m *Machine) unitOfCallback(r *levels.Registration) string {
	return cmp.Or(m.state.Config.Components[r.Component].Unit, r.Unit)
}
