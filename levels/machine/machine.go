package machine

import (
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// Result holds what one step decided.
type Result struct {
	// Actions must be started in this order.
	Actions []Action
	// Wake is the time at which the caller must send Ticked; 0 = none. It may be earlier than
	// needed.
	Wake levels.Instant
	// Err says why a request was rejected. The machine is then unchanged, except that a late answer shows that its client does not hang.
	Err error
	// ID is the RegistrationID or OperationID that the step assigned.
	ID uint64
	// Plan is the result of a dry run, one step per line.
	Plan []string
}

// Options holds the initial values of a new machine.
type Options struct {
	Config Config
	// FirstTag and FirstRun continue the numbers of earlier boots. A new boot should begin with a
	// random tag, so that clients cannot guess tags.
	FirstTag levels.Tag
	FirstRun levels.RunNumber
	// Qualified is the node's persistent attribute.
	Qualified bool
	// FailedStarts is the last result of Machine.FailedStarts in the boot before.
	FailedStarts []string
}

// Machine decides which sequences and levels run on one node. Create it with New or Restore.
type Machine struct {
	state Snapshot

	// These parts have their own state, which Save puts into the snapshot.
	targets   *layout.Targets
	units     *recovery.Units
	memory    *recovery.Memory
	callbacks *callbacks
	// startedTargets are the active targets that were not empty, and lostTargets those of them that have gone down.
	startedTargets, lostTargets map[levels.Target]bool

	// These fields are derived from state. Restore rebuilds them.
	checks      recovery.Checks
	required    map[levels.Position][]string
	byTag       map[levels.Tag]int
	byComponent map[string]int
	byTask      map[taskUnit]int
	byMember    map[participantKey]int
	busyCount   int
	// mayAwait is false if no participant has IsAwaited. It saves a scan in each step.
	mayAwait bool

	// facts are those at the end of the last step. The views read them.
	facts *recovery.Facts

	// These fields belong to the step in progress.
	now    levels.Instant
	result Result
	moment moment
}

// taskUnit identifies a participant by its task and unit.
type taskUnit struct {
	task levels.TaskID
	unit string
}

// participantKey identifies a member among the participants of a level.
type participantKey struct {
	target levels.Target
	unit   string
	stop   bool
}

const (
	// secondAttemptLimit bounds each step after a timeout: to stop a hung member, and to kill it.
	// It is also the minimum time that resumed work gets.
	secondAttemptLimit = 10 * time.Second
	// releaseTimeout bounds the wait for RoleReleased.
	releaseTimeout = 30 * time.Second
	// maxFinishedOperations is the number of finished operations that the view shows.
	maxFinishedOperations = 32
	// maxIterations bounds one step: 6 sequences with 101 levels and at most 210 stages each.
	maxIterations = 200_000
)

// New returns a machine in state joining, without a role. The caller must not change the
// configuration afterwards.
func New(options Options) *Machine {
	first := max(options.FirstTag, 1)
	machine := &Machine{state: Snapshot{
		Config:        options.Config,
		State:         levels.StateJoining,
		Qualified:     options.Qualified,
		FirstTag:      first,
		NextTag:       first,
		NextRun:       max(options.FirstRun, 1),
		registry:      registry{NextRegistration: 1},
		NextOperation: 1,
		NextTask:      1,
	}}
	machine.state.Recovery.FailedStarts = options.FailedStarts
	machine.index()
	machine.facts = machine.gatherFacts()

	return machine
}

// Restore returns a machine that continues where the saved one stopped. It checks all invariants
// and returns an error that names each broken one.
//
// The machine uses the saved configuration, so that a replay of later events gives the same
// results. After the replay, the caller sends Configured if the configuration has changed. The
// argument config is used only if the snapshot has no configuration.
func Restore(config Config, snapshot Snapshot) (*Machine, error) {
	if snapshot.Config.Node == "" {
		snapshot.Config = config
	}
	machine := &Machine{state: snapshot.clone()}
	machine.index()
	if err := machine.Check(); err != nil {
		return nil, fmt.Errorf("restore machine: %w", err)
	}
	machine.facts = machine.gatherFacts()

	return machine, nil
}

// index builds the parts and the derived maps. It takes what belongs to them out of the snapshot.
func (m *Machine) index() {
	members := map[levels.Target][]string{}
	for _, entry := range m.state.Members {
		members[entry.Target] = entry.Units
	}
	m.targets = layout.New(members, setOf(m.state.ActiveTargets))
	m.startedTargets = setOf(m.state.Started)
	m.lostTargets = setOf(m.state.Lost)
	m.state.savedTargets = savedTargets{}
	m.units, m.memory = recovery.Restore(m.state.Saved)
	m.state.Saved = recovery.Saved{}
	m.checks = recovery.NewChecks(m.state.Checks)
	m.indexConfig()
	m.callbacks = newCallbacks(m.state.registry, m.state.Callbacks)
	m.state.registry = registry{}
	m.state.Callbacks = callbackState{}
	m.indexParticipants()
}

func setOf(targets []levels.Target) map[levels.Target]bool {
	return lists.Set(targets, func(target levels.Target) levels.Target { return target })
}

func (m *Machine) indexConfig() {
	m.required = map[levels.Position][]string{}
	for name, component := range m.state.Config.Components {
		for _, position := range component.Required {
			m.required[position] = append(m.required[position], name)
		}
	}
	for _, names := range m.required {
		slices.Sort(names)
	}
}

// indexParticipants rebuilds the maps of the running level's participants.
func (m *Machine) indexParticipants() {
	m.mayAwait = false
	m.byTag = map[levels.Tag]int{}
	m.byComponent = map[string]int{}
	m.busyCount = 0
	m.byTask = map[taskUnit]int{}
	m.byMember = map[participantKey]int{}
	if m.state.Run == nil {
		return
	}
	for i := range m.state.Run.Participants {
		m.indexParticipant(i)
	}
}

func (m *Machine) indexParticipant(i int) {
	participant := &m.state.Run.Participants[i]
	m.mayAwait = m.mayAwait || participant.IsAwaited
	if participant.Kind == levels.KindCallback {
		m.byComponent[participant.Name] = i
	} else {
		m.byMember[participantKey{participant.Target, participant.Name, participant.Stop}] = i
	}
	if participant.Tag != 0 {
		m.byTag[participant.Tag] = i
	}
	if participant.Task != 0 {
		m.byTask[taskUnit{participant.Task, participant.Name}] = i
	}
	if participant.Busy {
		m.busyCount++
	}
}

// Step applies one event at the time now and returns the resulting actions. A rejected request
// changes nothing.
func (m *Machine) Step(now levels.Instant, ev Event) Result {
	m.now = now
	m.result = Result{}
	changed, err := m.applyEvent(ev)
	m.result.Err = err
	if err == nil && changed {
		m.expireRecovery()
		m.advance()
		m.advanceEnding()
		m.advanceCatchUps()
		m.trackFaults()
		m.announceMaster()
		m.advanceReconnect()
		m.deliverPeerChanges()
	}
	m.facts = m.gatherFacts()
	m.result.Wake = m.wake()
	result := m.result
	m.result = Result{}

	return result
}

func (m *Machine) emit(action Action) { m.result.Actions = append(m.result.Actions, action) }

// applyEvent applies only the event itself; advance then derives what follows from it.
func (m *Machine) applyEvent(ev Event) (changed bool, err error) {
	switch ev := ev.(type) {
	case Registered:
		return true, m.register(ev.Registration)
	case Unregistered:
		return true, m.unregister(ev)
	case CallbackDone:
		return true, m.callbackDone(ev)
	case ComponentHealth:
		return true, m.tracker().reportHealth(ev)
	case CancellationSubscribed:
		return true, m.subscribe(ev.Client)
	case OperationRequested:
		return !ev.DryRun, m.startOperation(ev)
	case RetryRequested:
		return true, m.retryOrForget(ev.Sequence)
	case SkipRequested:
		return true, m.skip(ev.Sequence)
	case AbortRequested:
		return true, m.abort(ev.Sequence)
	case SyncRequested:
		return true, m.sync(ev)
	default:
		m.followInterruption(m.supervision(), m.work())
		m.applyObservation(ev)

		return true, nil
	}
}

// applyObservation applies an event that cannot be rejected.
func (m *Machine) applyObservation(ev Event) {
	switch ev := ev.(type) {
	case RoleChanged:
		m.roleChanged(ev)
	case MasterProgress:
		m.noteProgress(ev)
	case RoleHoldersObserved:
		m.state.RoleHolders = ev
	case ClientVanished:
		m.clientVanished(ev.Client, ev.WasUnwatched)
	case BusLost:
		m.busLost()
	case MembersObserved:
		m.observeMembers(ev)
	case MemberSettled:
		if m.selectSync(hasTask(ev.Task)) {
			m.settleRestart(ev.Member)
		} else {
			m.handleMemberFinished(ev.Task, ev.Member)
		}
	case TaskFinished:
		m.skipUnknownTask(ev.Task)
		m.finishTask(ev)
	case TaskProgressed:
		m.observeProgress(ev)
	case MembersEnded:
		m.observeEnded(ev)
	case TargetLost:
		m.targetLost(ev.Target)
	case ReloadObserved:
		m.observeReload(ev)
	case Configured:
		m.supervision().NoteStoppedServices(ev.Config.Recovery.Stopped)
		m.state.Config = ev.Config
		m.indexConfig()
		m.tracker().listPrimaries()
	case RoleReleased:
		m.roleReleased(ev)
	case Ticked:
		m.tick()
	case Resumed:
		m.supervision().ObserveInterruption(false, nil) // the process that would report its end is gone
		m.callbacks.abandonEnding()
		m.resume()
	case ChecksObserved:
		m.state.Checks = slices.Clone(ev.Checks)
		m.state.NodeHealth = ev.NodeHealth
		m.checks = recovery.NewChecks(ev.Checks)
	case NewServicesObserved:
		m.units.ObserveNewServices(ev.Units)
	case ClientUnitsObserved:
		m.observeClientUnits(ev)
	case PeersObserved:
		m.memory.ObservePeers(m.now, ev.Peers)
	case NodesObserved:
		m.observeNodes(ev)
	case ResetsCounted:
		m.memory.NoteResets(m.node(), ev.Resets, ev.Until)
	case PauseObserved:
		m.state.IsPaused = ev.IsPaused
	case InterruptionObserved:
		m.supervision().ObserveInterruption(ev.Active, ev.Units)
	case EndPlanned:
		m.planEnd(ev)
	case SwitchoverRefused:
		m.memory.NoteAnswer(m.now)
	default:
		// applyEvent handles requests.
	}
}

// wake returns the earliest deadline, or 0.
func (m *Machine) wake() levels.Instant {
	at := m.state.RegisterUntil
	if run := m.state.Run; run != nil {
		at = at.Earlier(run.Wake).Earlier(run.WaitUntil)
	}
	if m.state.Release != nil {
		at = at.Earlier(m.state.Release.Deadline)
	}
	if op := m.state.Operation; op != nil && op.SuccessorWait != nil {
		at = at.Earlier(op.SuccessorWait.deadline())
	}
	for i := range m.state.MasterCalls {
		at = at.Earlier(m.state.MasterCalls[i].Deadline)
	}
	for _, sync := range m.syncs() {
		at = at.Earlier(sync.Task.Deadline)
	}

	return at.Earlier(m.recoveryWake()).Earlier(m.nodesWake()).Earlier(m.tracker().wake())
}
