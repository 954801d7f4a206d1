package replica

import (
	"cmp"
	"math"
	"slices"
	"time"
)

// Never is the Wake of a machine that waits only for events.
const Never = time.Duration(math.MaxInt64)

const (
	// urgentInterval separates the samples while clients or the agent wait, sampleInterval the others.
	urgentInterval = 10 * time.Millisecond
	sampleInterval = 200 * time.Millisecond
	// urgentTimeout ends the urgent samples, as in a long recovery.
	urgentTimeout = 3 * time.Second
	// retryDelay follows a failed task. The delay after a failed rewind or copy doubles, because each burdens the primary.
	retryDelay     = 200 * time.Millisecond
	minRepairDelay = 2 * time.Second
	maxRepairDelay = 32 * time.Second
	// restartDelay precedes the start of a server that has failed repeatedly.
	restartDelay = time.Second
	// maxFailures is the number of failures at which the node is unhealthy. It is healthy again when the server has answered
	// for healthyAfter, and the count ends after stableAfter.
	maxFailures  = 2
	healthyAfter = 5 * time.Second
	stableAfter  = time.Minute
)

// Machine holds the state of one node. It saves nothing: a new one begins with an unknown set and a stopped server.
type Machine struct {
	config Config
	now    time.Duration
	wake   time.Duration
	out    []Action
	view   View

	// permit is the term in which this node may run the primary, resigned the one in which it was demoted.
	permit, resigned uint64
	call             Call
	calledAt         time.Duration
	handover         handover

	task       Action
	isCanceled bool
	retryAt    time.Duration
	// lastFailure is that of the last task, if it failed. hasAskedPrimary means that it was a question to another node.
	lastFailure     string
	hasAskedPrimary bool

	// data is nil while unknown, server while none runs.
	data   *Data
	server *server
	// failures counts the recent exits and hangs of the server, and fault describes the last one until it has recovered.
	failures int
	fault    string
	// staysStopped is set once somebody else has told the server to stop.
	staysStopped bool

	leader   leader
	follower follower
}

// server is one run of the server.
type server struct {
	// mayBePrimary is set from the start as a primary or the request to promote.
	mayBePrimary bool
	wasStandby   bool
	isStopping   bool
	// admitsNoSession is set if it has refused the last sample, and isLocked if a lock was the reason.
	admitsNoSession, isLocked bool
	// history is the last one that a standby has taken, and wasMisled the result of that.
	history   History
	wasMisled bool
	// killReason is set if the server must be killed.
	killReason string
	// settings is nil after a failed change.
	settings *Settings
	// sample is nil if the last attempt has failed.
	sample *Sample
	// fault is that of the last answer. delay says what a server that is at work has failed to do for too long.
	fault, delay string
	// busySince is the start or the promotion, workedAt the end of the last task that has found it at work.
	busySince, answeredAt, workedAt, sampledAt time.Duration
	// upSince is the time of the first sample, failingSince that of the first failed change in a row, and refusedSince that of the
	// first refusal in a row. All may be Never.
	upSince, failingSince, refusedSince time.Duration
	freshness
}

// New returns a machine that waits for its first View.
func New(config Config) *Machine { return &Machine{config: config, wake: Never} }

// Wake returns when the machine needs a Tick.
func (m *Machine) Wake() time.Duration { return m.wake }

// Step applies an event. now is the time on a monotonic clock.
func (m *Machine) Step(now time.Duration, event Event) []Action {
	m.now = now
	m.wake = Never
	m.out = nil
	switch event := event.(type) {
	case View:
		event.Overrides = max(event.Overrides, m.view.Overrides) // a starting agent may not show the set yet
		m.view = event
		if event.IsMaster && event.IsReady && event.Term > m.permit {
			m.permit = event.Term
		}
	case Called:
		m.called(event)
	case Terminated:
		m.terminated()
	case Exited:
		m.exited(event)
	case Finished:
		m.finished(event)
	}
	switch {
	case m.view.Self == "" && m.call != CallDemote:
	case m.task.Kind == 0:
		m.decide()
	case !m.isCanceled && m.isObsolete():
		m.isCanceled = true
		m.out = append(m.out, Action{Kind: Cancel})
	}
	m.isDue(m.outageAt()) // the task may wait for the same disk

	return m.out
}

func (m *Machine) called(event Called) {
	m.call = event.Call
	m.calledAt = m.now
	m.retryAt = 0
	switch event.Call {
	case CallPromote:
		m.permit = event.Term
		m.resigned = 0
		m.handover = handover{}
		m.fault = "" // only a new failure fails the promote
		m.leader.committedAt = m.now
		if m.server == nil {
			m.data = nil
		}
		if m.server != nil && !m.server.mayBePrimary {
			m.server.sample = nil
			m.server.sampledAt = 0
			m.server.admitsNoSession = false
		}
	case CallPrepare:
		m.handover = handover{}
	case CallDemote:
		// The standby has all that was confirmed, and a shutdown would wait for the same disk as the commits.
		if m.outage() != "" && m.server != nil && m.isMember(m.view.Successor) && !m.view.IsShutdown {
			m.server.killReason = "it confirms no commits, and " + m.view.Successor + " takes over"
			m.server.isStopping = true
			m.handover.successor = ""
		}
		m.permit = max(m.permit, m.view.Term)
		m.resigned = m.permit
	}
}

func (m *Machine) leads() bool {
	return m.view.IsMaster && m.permit == m.view.Term && m.resigned != m.permit
}

func (m *Machine) isMember(node string) bool { return slices.Contains(m.view.Members, node) }

// isObsolete reports whether the task would delay more important work.
func (m *Machine) isObsolete() bool {
	switch m.task.Kind { //nolint:exhaustive // the others are short, or must not be interrupted
	case Probe, Peek, Vouch, Copy:
		return m.view.Master != "" && m.view.Master != m.task.Node
	case Observe, Heartbeat, Add, Remove, Maintain, FreeLog:
		return m.server != nil && m.server.mayBePrimary && (!m.leads() || m.call == CallPrepare && m.outage() != "")
	default:
		return false
	}
}

func (m *Machine) decide() {
	switch {
	case m.server != nil && m.server.killReason != "":
		m.run(Action{Kind: Kill, Reason: m.server.killReason})
	case m.server != nil && m.server.mayBePrimary && (!m.leads() || m.leader.term != m.view.Term):
		m.stop("this node may no longer run the primary")
	case m.call == CallDemote:
		m.finishHandover()
	default:
		if m.call == CallPrepare {
			m.prepareHandover()
		}
		m.serve()
	}
}

func (m *Machine) serve() {
	if problem := m.defect(); m.call == CallPromote && problem != "" && m.server == nil {
		m.answer(problem)
	}
	switch {
	case !m.isDue(m.retryAt):
	case m.staysStopped:
		m.run(Action{Kind: StopUnit})
	case m.server == nil && m.data == nil:
		m.run(Action{Kind: Inspect})
	case m.isOutdated() && !m.view.IsPaused && m.view.Successor == "" && m.call == 0:
		m.stop("an upgrade has replaced its program, and the new libraries may not fit the old one")
	case m.leads():
		m.lead()
	default:
		m.follow()
	}
}

func (m *Machine) isOutdated() bool {
	return m.server != nil && m.server.sample != nil && m.server.sample.IsOutdated
}

// isDue reports whether a time has come, and otherwise asks for a Tick at that time.
func (m *Machine) isDue(at time.Duration) bool {
	if m.now < at {
		m.wake = min(m.wake, at)
	}

	return m.now >= at
}

func (m *Machine) run(task Action) {
	if task.Kind == StartPrimary || task.Kind == Promote {
		task.Voter = m.view.Voter
	}
	m.task = task
	m.isCanceled = false
	m.out = append(m.out, task)
}

func (m *Machine) answer(failure string) {
	m.call = 0
	m.out = append(m.out, Action{Kind: Answer, Failure: failure})
}

func (m *Machine) start(kind Kind, settings Settings) {
	m.server = &server{
		mayBePrimary: kind == StartPrimary, wasStandby: kind == StartStandby, settings: &settings,
		busySince: m.now, answeredAt: m.now, upSince: Never, failingSince: Never, refusedSince: Never,
	}
	m.leader.forgetServer()
	// After an accepted loss of data, the archive may have timelines that these data lack.
	m.run(Action{Kind: kind, Settings: settings, MustBranch: kind == StartPrimary && m.data.Origin.Overrides != m.view.Overrides})
}

func (m *Machine) stop(reason string) {
	m.server.isStopping = true
	m.run(Action{Kind: Stop, Reason: reason, Nodes: m.leader.names(func(p *peer) bool { return p.mayBeMember })})
}

// configure applies the settings if they differ, and reports whether it has begun that.
func (m *Machine) configure(settings Settings) bool {
	if s := m.server.settings; s != nil && s.Term == settings.Term && s.Upstream == settings.Upstream && s.Origin == settings.Origin &&
		s.MayCommitAlone == settings.MayCommitAlone && s.HoldsArchive == settings.HoldsArchive && slices.Equal(s.WaitFor, settings.WaitFor) {
		return false
	}
	m.server.settings = nil
	m.run(Action{Kind: Configure, Settings: settings})

	return true
}

// observe takes a sample when it is due, and reports whether it has begun that.
func (m *Machine) observe(kind Kind, isUrgent bool) bool {
	interval := sampleInterval
	if isUrgent && m.now < max(m.server.busySince, m.calledAt)+urgentTimeout {
		interval = urgentInterval
	}
	if !m.isDue(m.server.sampledAt + interval) {
		return false
	}
	m.run(Action{Kind: kind})

	return true
}

func (m *Machine) exited(event Exited) {
	if m.server == nil {
		return
	}
	switch {
	case m.server.isStopping:
	case m.server.killReason != "" || event.Request == 0:
		m.fail(cmp.Or(m.server.killReason, event.Reason))
	case event.Request == RequestStop:
		m.staysStopped = true
	}
	if event.IsBeforeRecovery {
		m.follower.failedStarts = 0
	}
	m.server = nil
	m.data = nil
}

func (m *Machine) fail(reason string) {
	m.failures++
	m.fault = reason
	if m.failures >= maxFailures {
		m.retryAt = m.now + restartDelay
	}
}

func (m *Machine) finished(result Finished) {
	if result.Kind == Barrier {
		m.barrierPassed(result)

		return
	}
	task := m.task
	m.task = (Action{})
	if result.IsAtWork && m.server != nil {
		m.server.workedAt = m.now
	}
	if task.Kind == Observe || task.Kind == Heartbeat {
		m.sampled(task.Kind, result)

		return
	}
	m.lastFailure = result.Failure
	m.hasAskedPrimary = slices.Contains([]Kind{Probe, Peek, Vouch}, task.Kind)
	if result.Failure != "" && !m.isCanceled && !m.hasAskedPrimary {
		m.retryAt = max(m.retryAt, m.now+retryDelay)
	}
	m.applyResult(task, result)
}

func (m *Machine) applyResult(task Action, result Finished) {
	hasFailed := result.Failure != ""
	switch task.Kind { //nolint:exhaustive // the others change no state
	case Inspect:
		if hasFailed {
			m.fail(result.Failure)
		} else {
			m.inspected(&result.Data)
		}
	case StartPrimary, StartStandby:
		if hasFailed {
			m.exited(Exited{Reason: result.Failure, IsBeforeRecovery: true})
		} else if m.server != nil { // the preparations may have taken long
			m.server.busySince = m.now
			m.server.answeredAt = m.now
		}
	case Configure, Promote:
		m.changedServer(task, result.Failure)
	case Add, Remove:
		m.leader.written(task, hasFailed, m.now)
		m.leader.committedAt = m.now // nobody has asked the server meanwhile
	case Adopt:
		m.data = nil
		m.retryAt = m.now + retryDelay // the view has yet to show the set
		if !hasFailed {
			m.leader.since = m.now
			m.leader.committedAt = m.now
		}
	case Probe, Peek:
		if task.Kind == Probe {
			m.probed(task, result)
		}
		if !hasFailed {
			m.notePosition(task, &result.Source)
		}
	case Vouch:
		m.vouched(task, result.Position)
	case TakeHistory:
		m.tookHistory(task, result)
	case Rewind, Copy, Accept:
		m.repaired(task, result.Failure)
	case Confirm:
		m.confirmed(task.Node, &result)
	}
}

// neglect handles a server that has failed at something since a time. It is killed only if it has done no work either. A primary
// with another member gets twice the time, so that the role moves before a restart could begin a long recovery.
func (m *Machine) neglect(since time.Duration, failure string) {
	s := m.server
	limit := m.config.HangTimeout
	if m.leads() && len(m.view.Members) > 1 {
		limit *= 2
	}
	switch {
	case m.now-max(since, s.workedAt) >= limit:
		s.killReason = failure
	case m.now-since >= limit:
		s.delay = failure
	}
}

// changedServer treats a server whose settings cannot be changed like one that gives no answer.
func (m *Machine) changedServer(task Action, failure string) {
	s := m.server
	switch {
	case s == nil:
	case failure != "":
		s.failingSince = min(s.failingSince, m.now)
		m.neglect(s.failingSince, failure)
	case task.Kind == Promote:
		s.failingSince = Never
		m.leader.isPromoting = true
	default:
		s.failingSince = Never
		s.settings = &task.Settings
	}
}

func (m *Machine) sampled(kind Kind, result Finished) {
	s := m.server
	if s == nil || m.isCanceled {
		return
	}
	s.sampledAt = m.now
	s.sample = nil
	s.admitsNoSession = result.IsBusy || result.IsRefused
	if result.Failure == "" || s.admitsNoSession {
		s.answeredAt = m.now
		s.delay = ""
	}
	if s.isLocked = result.IsLocked; s.isLocked { // clients need not meet the lock, so only their own waits count
		s.admitsNoSession = true
		s.delay = ""
		s.answeredAt = max(s.answeredAt, m.now-result.LongestWait)
		m.leader.committedAt = max(m.leader.committedAt, m.now-result.LongestWait)
	}
	if result.IsRefused && m.outage() == "" { // clients may have other rules
		m.leader.committedAt = m.now
	}
	s.refusedSince = min(s.refusedSince, m.now)
	if !result.IsRefused {
		s.refusedSince = Never
	} else if m.now-s.refusedSince >= m.config.HangTimeout {
		s.fault = "the server refuses this program: " + result.Failure
	}
	switch {
	case result.IsStopRequested:
		m.staysStopped = true
		s.isStopping = true
	case result.IsBroken:
		s.killReason = result.Failure
	case result.Failure != "":
		m.neglect(s.answeredAt, "the server has not answered for "+m.config.HangTimeout.String()+": "+result.Failure)
		m.leader.forgetDoubts()
	case result.Sample.IsPrimary && !s.mayBePrimary:
		s.killReason = "the server was promoted by another program"
	default:
		s.sample = &result.Sample
		s.upSince = min(s.upSince, m.now)
		s.fault = result.Sample.Fault
		m.noteHealth()
		if result.Sample.IsPrimary {
			m.sampledPrimary(kind == Heartbeat)
		} else {
			m.sampledStandby()
		}
	}
}

func (m *Machine) noteHealth() {
	if m.now-m.server.upSince >= healthyAfter {
		m.fault = ""
		m.follower.failedStarts = 0
	}
	if m.now-m.server.upSince >= stableAfter {
		m.failures = 0
	}
}
