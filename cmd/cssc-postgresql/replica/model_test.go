package replica_test

import (
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

// disk is the data directory of a node. Each record of the log is unique, and its position is its index plus one.
type disk struct {
	log []int
	// timeline is that of the last record, newest the highest one whose history file is there.
	timeline, newest              uint32
	ends                          map[uint32]replica.LSN
	oldest                        replica.LSN
	isMissing, isStandby, isClean bool
	origin                        replica.Origin
}

func (d *disk) end() replica.LSN { return replica.LSN(len(d.log)) }

func (d *disk) has(c commit) bool { return c.at <= d.end() && d.log[c.at-1] == c.id }

// commit is a client's record.
type commit struct {
	id int
	at replica.LSN
	// acknowledgedAt is 0 until then.
	acknowledgedAt time.Duration
}

// postgres is a running server.
type postgres struct {
	isPrimary, isHung bool
	// isMute is set while a standby admits no session, hasReader while its replay waits for one.
	isMute, hasReader bool
	upAt, promoteAt   time.Duration
	// written are the settings in the file. They become effective at reloadAt.
	written, effective replica.Settings
	reloadAt           time.Duration
	// flushed is what the connected standbys have reported.
	flushed     map[string]replica.LSN
	waiting     []commit
	isStreaming bool
}

// job is a task or a barrier in progress.
type job struct {
	replica.Action

	doneAt time.Duration
	server *postgres
}

type node struct {
	name       string
	isExcluded bool
	disk
	server *postgres
	// machine is nil until bootAt.
	machine *replica.Machine
	bootAt  time.Duration
	jobs    []*job
	// viewAt is when it gets the next view. Until killAt it may run a primary although it is no longer master.
	viewAt, killAt time.Duration
	call           replica.Call
	// cutUntil ends a silent cut of its replication, slowUntil a slow link.
	cutUntil, slowUntil time.Duration
	// misledUntil ends the effect of an answer from a primary that a late guard has left running beside the next master, or
	// that lacks commits which an override then brings back.
	misledUntil time.Duration
}

func (w *world) record(n *node) commit {
	w.records++
	n.log = append(n.log, w.records)

	return commit{id: w.records, at: n.end()}
}

// runServer does what PostgreSQL does in one tick.
func (w *world) runServer(n *node) {
	s := n.server
	if s == nil || s.isHung || w.now < s.upAt {
		return
	}
	if w.now >= s.reloadAt {
		s.effective = s.written
	}
	if w.now > faultsEnd && n != w.master {
		s.isMute = false
	}
	switch {
	case s.isPrimary:
		w.runPrimary(n)
	case s.promoteAt != 0 && w.now >= s.promoteAt && !s.hasReader:
		s.isMute, n.isStandby, s.isPrimary, s.isStreaming = false, false, true, false
		w.beginTimeline(n)
		w.checkNewPrimary(n)
	default:
		w.stream(n)
	}
}

func (w *world) beginTimeline(n *node) {
	n.ends = maps.Clone(n.ends)
	maps.DeleteFunc(n.ends, func(timeline uint32, _ replica.LSN) bool { return timeline > n.timeline })
	n.ends[n.timeline] = n.end()
	n.newest++
	n.timeline = n.newest
	w.record(n)
}

func (w *world) runPrimary(n *node) {
	s := n.server
	for name := range s.flushed {
		if standby := w.node(name); n.isMissing || !w.isCut(n, standby) && !standby.streamsFrom(n) {
			delete(s.flushed, name)
		}
	}
	if !n.isMissing && w.random.IntN(3) == 0 {
		s.waiting = append(s.waiting, w.record(n))
	}
	for len(s.waiting) > 0 && !n.isMissing {
		c := s.waiting[0]
		if len(s.effective.WaitFor) == 0 && !s.effective.MayCommitAlone ||
			slices.ContainsFunc(s.effective.WaitFor, func(name string) bool { return s.flushed[name] < c.at }) {
			return
		}
		s.waiting = s.waiting[1:]
		w.acknowledge(c)
	}
}

func (n *node) streamsFrom(source *node) bool {
	return n.server != nil && n.server.isStreaming && n.server.effective.Upstream == source.name
}

func (w *world) isCut(a, b *node) bool { return w.now < max(a.cutUntil, b.cutUntil) }

// answers reports whether the server of a node answers another node.
func (w *world) answers(n, asking *node) bool {
	return n != nil && n.server != nil && !n.server.isHung && w.now >= n.server.upAt && !n.isMissing && !w.isCut(n, asking)
}

// stream compares only timelines and positions, as PostgreSQL does. So a timeline that exists twice corrupts the standby.
func (w *world) stream(n *node) {
	s, source := n.server, w.node(n.server.effective.Upstream)
	s.isStreaming = false
	if !w.answers(source, n) || !source.server.isPrimary || n.isMissing {
		return
	}
	end, isAncestor := source.ends[n.timeline]
	if n.timeline == source.timeline {
		end = source.end()
	} else if !isAncestor {
		return
	}
	if n.end() > end || n.end() < source.oldest {
		return
	}
	s.isStreaming, n.ends, n.newest = true, source.ends, max(n.newest, source.timeline)
	count := replica.LSN(50)
	if w.now < n.slowUntil {
		count = replica.LSN(w.random.IntN(4) / 3)
	}
	n.log = append(n.log, source.log[n.end():min(end, n.end()+count)]...)
	if n.end() == end && isAncestor {
		next := source.timeline
		for timeline := range source.ends {
			if timeline > n.timeline {
				next = min(next, timeline)
			}
		}
		n.timeline = next
	}
	if s.effective.Origin == source.server.written.Origin && !n.isExcluded {
		source.server.flushed[n.name] = n.end()
	}
}

// begin does the part of a task that precedes its delay.
func (w *world) begin(n *node, action replica.Action) {
	j := &job{Action: action, doneAt: w.now + w.delay(), server: n.server}
	switch action.Kind {
	case replica.Cancel:
		for _, j := range n.jobs {
			if j.Kind != replica.Barrier {
				j.doneAt, j.Reason = w.now, canceled
			}
		}

		return
	case replica.Answer:
		w.answered(n, action.Failure)

		return
	case replica.Rewind, replica.Copy:
		if !w.answers(w.node(action.Node), n) { // both ask the source before they touch the data
			j.Reason = canceled

			break
		}
		w.checkRepair(n, &action)
		n.isMissing, j.doneAt = true, w.now+time.Second
	case replica.Observe, replica.Heartbeat, replica.Stop:
		if n.server != nil && n.server.isHung {
			j.doneAt = w.now + w.config.HangTimeout
		}
	case replica.Barrier:
		if n.server != nil {
			j.doneAt = max(j.doneAt, n.server.reloadAt+tick)
		}
	}
	n.jobs = append(n.jobs, j)
}

const canceled = "canceled"

// finish performs a task, and reports whether it has succeeded.
func (w *world) finish(n *node, j *job, result *replica.Finished) bool {
	s := n.server
	isUp := s != nil && s == j.server && !s.isHung && w.now >= s.upAt
	switch j.Kind {
	case replica.Inspect:
		result.Data = n.inspect()
	case replica.StartPrimary, replica.StartStandby:
		return w.start(n, j)
	case replica.Stop, replica.Kill:
		w.stop(n, j.Kind == replica.Stop && isUp)
	case replica.Observe, replica.Heartbeat:
		return w.observe(n, j, isUp, result)
	case replica.EndReaders:
		if s != nil {
			s.hasReader = false
		}
	case replica.Configure:
		if s == nil || w.random.IntN(50) == 0 {
			return false
		}
		s.written, s.reloadAt = j.Settings, w.now+w.delay()
		n.noteOrigin(j.Settings)
	case replica.Promote:
		if isUp {
			s.promoteAt = w.now + w.delay()
		}

		return isUp
	case replica.Add, replica.Remove:
		return w.changeSet(n, j)
	case replica.Probe, replica.Peek:
		return w.probe(n, w.node(j.Node), isUp && !s.isMute && j.Kind == replica.Probe, &result.Source) && j.Reason != canceled
	case replica.Vouch:
		if isUp && w.master != nil && w.isMember(n) {
			result.Position = n.end()
		}
	case replica.Rewind, replica.Copy:
		return w.repair(n, j)
	case replica.Confirm:
		result.Position = w.node(j.Node).end()

		return w.answers(w.node(j.Node), n)
	case replica.Barrier:
		if !isUp || !slices.Equal(s.effective.WaitFor, j.Settings.WaitFor) {
			return false
		}
		result.Position = w.record(n).at
	}

	return true
}

func (w *world) observe(n *node, j *job, isUp bool, result *replica.Finished) bool {
	s := n.server
	result.IsBroken, result.IsBusy = n.isMissing, s != nil && !s.isHung && (!isUp || s.isMute)
	if !isUp || s.isMute || n.isMissing || j.Reason == canceled {
		return false
	}
	result.Sample = n.sample()
	result.Sample.Archive = w.archive
	if j.Kind == replica.Heartbeat && s.isPrimary {
		w.record(n)
	}

	return true
}

func (n *node) noteOrigin(settings replica.Settings) {
	if settings.Term != 0 || settings.Upstream != "" {
		n.origin = settings.Origin
	}
}

func (n *node) inspect() replica.Data {
	data := replica.Data{State: replica.DataPrimary, Origin: n.origin, Position: replica.Position{Timeline: n.timeline, LSN: n.end() - 1}}
	switch {
	case n.isMissing:
		data.State = replica.DataMissing
	case n.isStandby:
		data.State = replica.DataStandby
	default:
		data.IsClean, data.End = n.isClean, n.end()
	}

	return data
}

func (n *node) sample() replica.Sample {
	sample := replica.Sample{
		IsPrimary: n.server.isPrimary, Position: n.end(), Visible: n.end(), IsStreaming: n.server.isStreaming, Standbys: map[string]replica.Standby{},
		IsBlocked: n.server.hasReader,
	}
	for name, at := range n.server.flushed {
		sample.Standbys[name] = replica.Standby{Flushed: at, Replayed: at}
	}

	return sample
}

func (w *world) start(n *node, j *job) bool {
	if n.isMissing {
		return false
	}
	n.isStandby, n.isClean = n.isStandby || j.Kind == replica.StartStandby, false
	n.noteOrigin(j.Settings)
	n.server = &postgres{
		isPrimary: !n.isStandby, upAt: w.now + w.delay(), written: j.Settings, effective: j.Settings, flushed: map[string]replica.LSN{},
	}
	if j.MustBranch {
		w.beginTimeline(n)
	}
	if n.server.isPrimary {
		w.checkNewPrimary(n)
	}

	return true
}

// stop ends the server. A clean shutdown sends the whole log to the standbys that it can reach.
func (w *world) stop(n *node, isClean bool) {
	if n.server == nil {
		return
	}
	if isClean && n.server.isPrimary && !n.isMissing {
		n.isClean = true
		w.record(n)
		for _, standby := range w.nodes {
			for i := 0; i < 1000 && standby.streamsFrom(n) && !standby.server.isHung && standby.end() < n.end(); i++ {
				w.stream(standby)
			}
		}
	}
	n.server = nil
	w.step(n, replica.Exited{Reason: "exited"})
}

func (w *world) probe(n, source *node, isUp bool, answer *replica.Source) bool {
	if !w.answers(source, n) || source.server.effective.Term == 0 {
		return false
	}
	if source.killAt != 0 && source.server.effective.Term < w.term {
		n.misledUntil = w.now + w.config.MaxReadLag
	}
	settings := source.server.effective
	*answer = replica.Source{
		Term: settings.Term, Origin: settings.Origin, Ends: source.ends, IsLogLost: isUp && n.end() < source.oldest,
		Position: replica.Position{Timeline: source.timeline, LSN: source.end()},
	}
	if isUp {
		answer.Local, answer.Received = replica.Position{Timeline: n.timeline, LSN: n.end()}, n.end()
	}

	return true
}

func (w *world) repair(n *node, j *job) bool {
	source := w.node(j.Node)
	if !w.answers(source, n) || !source.server.isPrimary || j.Reason == canceled || j.Kind == replica.Rewind && w.random.IntN(10) == 0 {
		return false
	}
	n.disk = source.disk
	n.log, n.isStandby, n.origin = slices.Clone(source.log), true, j.Settings.Origin

	return true
}
