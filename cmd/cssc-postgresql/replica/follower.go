package replica

import "time"

const (
	probeInterval = 200 * time.Millisecond
	// reviewInterval separates the probes of a standby that streams. Its primary may have adopted other data in the same term.
	reviewInterval = 10 * time.Second
	// maxFailedStarts is the number of starts after which the data of a standby count as damaged.
	maxFailedStarts = 4
	// maxFailedRewinds is the number of rewinds that fail without a change of the data, before a copy is tried. They take half a minute.
	maxFailedRewinds = 4
)

// follower is the state of a node that does not lead.
type follower struct {
	// plan is the decision on the last answer of the primary: StartStandby to follow it, Rewind, Copy or Accept. It is valid
	// for its Node and Term.
	plan               Action
	probeAt, inspectAt time.Duration
	// hasRewound and hasCopied are set until the node is in sync again, so that a repair that does not help is not repeated.
	hasRewound, hasCopied       bool
	failedStarts, failedRewinds int
	// obstacle is that of the last answer of the primary.
	obstacle string
	// repairFailure is that of the last rewind or copy, and repairDelay the delay that has followed it.
	repairFailure string
	repairDelay   time.Duration
}

func (m *Machine) follow() {
	f := &m.follower
	if m.view.Master != "" && (f.plan.Node != m.view.Master || f.plan.Term != m.view.Term) {
		f.plan = Action{}
	}
	needsRepair := f.plan.Kind == Rewind || f.plan.Kind == Copy || f.plan.Kind == Accept
	switch s := m.server; {
	case s == nil && needsRepair:
		m.run(f.plan)
	case s == nil:
		m.startStandby()
	case needsRepair:
		m.stop(f.plan.Reason)
	case s.sample != nil && s.sample.NeedsRestart:
		m.stop("the primary has higher settings, which a standby must match")
	case s.wasMisled:
		m.stop(misledReason)
	case m.configure(f.plan.Settings):
	case f.plan.History.Timeline != 0 && f.plan.History != s.history:
		m.run(Action{Kind: TakeHistory, Fork: f.plan.Fork, History: f.plan.History})
	case m.observe(Observe, false), m.vouch():
	case f.plan.Kind == 0 || s.sample == nil || !s.sample.IsStreaming || m.now >= f.probeAt+reviewInterval:
		m.probe()
	default:
		m.peek()
	}
}

// startStandby leaves the data of a primary as they are until another primary has answered: this node may be elected again.
func (m *Machine) startStandby() {
	f := &m.follower
	switch {
	case m.data.State == DataForeign:
		m.inspectAgain()
	case m.data.State == DataStandby && m.isDamaged() && m.probe():
		f.probeAt = m.now + restartDelay
	case m.data.State == DataStandby || m.data.State == DataPrimary && f.plan.Kind == StartStandby:
		f.failedStarts++
		m.start(StartStandby, f.plan.Settings)
	default:
		m.probe()
	}
}

// inspected drops the plan to follow if the data are a primary's, because somebody may have promoted the standby since.
func (m *Machine) inspected(data *Data) {
	m.data = data
	if data.State == DataPrimary && m.follower.plan.Kind == StartStandby {
		m.follower.plan = Action{}
	}
}

func (m *Machine) isDamaged() bool {
	return m.server == nil && m.follower.failedStarts >= maxFailedStarts && !m.follower.hasCopied
}

// probe asks the master's primary when that is due, and reports whether it has begun that.
func (m *Machine) probe() bool {
	if m.view.Master == "" || m.view.Master == m.view.Self || !m.isDue(m.follower.probeAt) {
		return false
	}
	m.follower.probeAt = m.now + probeInterval
	if m.server != nil {
		m.server.askedAt = m.now
	}
	m.run(Action{Kind: Probe, Node: m.view.Master, Term: m.view.Term})

	return true
}

func (m *Machine) sampledStandby() {
	f := &m.follower
	sample := m.server.sample
	m.judgeFreshness()
	if sample.IsStreaming {
		f.obstacle = ""
	}
	if sample.IsStreaming && (m.isMember(m.view.Self) || m.config.IsExcluded && m.now < m.server.until) {
		f.hasRewound = false
		f.hasCopied = false
		f.repairFailure = ""
		f.repairDelay = 0
	}
}

// probed decides how to follow. A primary of another term may lack what this node has.
func (m *Machine) probed(task Action, result Finished) {
	if result.Failure != "" || result.Source.Term != task.Term || m.data == nil {
		return
	}
	if m.data.Voter != "" && m.view.Voter == "" && len(m.view.Members) == 0 { // the agent shows the voter with the set
		return
	}
	if m.follower.obstacle != "" || result.Source.Obstacle != "" { // it explains the failed starts and rewinds
		m.follower.failedStarts = 0
		m.follower.failedRewinds = 0
	}
	m.follower.obstacle = result.Source.Obstacle
	plan := m.compare(&result.Source)
	isStarting := m.server != nil && result.Source.Local.Timeline == 0 && m.now < m.server.busySince+m.config.HangTimeout
	if plan.Kind == Copy && !plan.Keep && isStarting { // its answer may allow a rewind
		return
	}
	if plan.Kind != StartStandby && m.follower.obstacle != "" && m.data.State != DataMissing {
		return
	}
	plan.Node = task.Node
	plan.Term = task.Term
	plan.Timeline = result.Source.Position.Timeline
	plan.Settings = Settings{Upstream: task.Node, Origin: result.Source.Origin}
	m.follower.plan = plan
	if plan.Kind == StartStandby {
		m.data.Origin = result.Source.Origin
	}
}

// compare returns what the data need before they can follow the source.
func (m *Machine) compare(source *Source) Action {
	data := m.data
	at, _ := m.position(source)
	end, isAncestor := source.Ends[at.Timeline]
	switch reason := m.otherHistory(source); {
	case source.includes(data.Backup) && !m.isMember(m.view.Self): // its repository has all that it holds
		return Action{Kind: Accept}
	case reason != "":
		return Action{Kind: Copy, Keep: true, Reason: reason}
	case data.State == DataMissing:
		return m.replace(source, "this node has no complete data")
	case m.server == nil && data.State == DataPrimary:
		if data.IsClean && at.LSN < end {
			return Action{Kind: StartStandby}
		}

		return m.discard(true, Position{Timeline: at.Timeline, LSN: end})
	case isAncestor && at.LSN > end:
		return m.discard(source.Local.Timeline != 0, Position{Timeline: at.Timeline, LSN: end})
	default:
		return m.compareAncestor(source)
	}
}

// includes reports whether a position is part of the history of the source.
func (s *Source) includes(at Position) bool {
	if at.Timeline == s.Position.Timeline {
		return at.LSN <= s.Position.LSN
	}

	return at.LSN < s.Ends[at.Timeline]
}

// compareAncestor decides for a standby that has replayed nothing which the source lacks.
func (m *Machine) compareAncestor(source *Source) Action {
	history := historyToTake(source)
	awaitsHistory := history.Timeline != 0 && m.server != nil && history != m.server.history // without it, the archive cannot help
	switch {
	case source.IsLogLost && !awaitsHistory:
		return Action{Kind: Copy, Reason: "the primary no longer has the log that this node needs"}
	case m.isDamaged():
		return m.replace(source, "the standby does not start")
	default:
		return Action{Kind: StartStandby, Fork: source.Local, History: history}
	}
}

// discard returns the repair of data that may go beyond the source's history. That part was never acknowledged, unless
// the mode was asynchronous.
func (m *Machine) discard(mayRewind bool, fork Position) Action {
	const reason = "this node may have transactions that the primary lacks"
	switch {
	case m.data.Origin.IsAsynchronous:
		return Action{Kind: Copy, Keep: true, Fork: fork, Reason: reason}
	case mayRewind && !m.follower.hasRewound && m.follower.failedRewinds < maxFailedRewinds:
		return Action{Kind: Rewind, Fork: fork, Reason: reason + "; only commits that waited for no standby can be among them"}
	default:
		return Action{Kind: Copy, Fork: fork, Reason: reason + ", and cannot be rewound"}
	}
}

func (m *Machine) repaired(task Action, failure string) {
	f := &m.follower
	m.data = nil
	f.repairFailure = failure
	if failure != "" && task.Kind == Rewind {
		f.failedRewinds++
	}
	if failure != "" {
		f.repairDelay = min(max(2*f.repairDelay, minRepairDelay), maxRepairDelay)
		f.plan = Action{}
		f.probeAt = m.now + f.repairDelay

		return
	}
	f.plan.Kind = StartStandby
	f.failedStarts = 0
	f.failedRewinds = 0
	f.repairDelay = 0
	f.hasRewound = task.Kind == Rewind
	f.hasCopied = task.Kind == Copy
}
