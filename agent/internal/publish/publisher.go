// Package publish reports the state of the agent to its clients and to systemd, and limits how often.
package publish

import (
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// publishInterval is the minimum time between two publications, unless a client waits or an update is urgent.
	publishInterval = 25 * time.Millisecond
	// gossipPublishInterval is the longest interval after an update by gossip. Gossip reports hundreds of nodes at a time in
	// a large cluster, so publishIntervalPerNode is added for each node.
	gossipPublishInterval  = 500 * time.Millisecond
	publishIntervalPerNode = time.Millisecond
	// idleInterval is the interval without updates, when only time may have changed something. A status of 300 nodes
	// takes 1 ms, so it is at least idleIntervalPerNode for each node.
	idleInterval        = time.Second
	idleIntervalPerNode = 10 * time.Millisecond
	// Once nothing has changed for calmAfter, the interval is calmFactor times as long, but at most longestCalm.
	calmAfter   = 10 * time.Second
	calmFactor  = 5
	longestCalm = 15 * time.Second
)

// Ports are the surroundings of a Publisher.
type Ports struct {
	Config  *atomic.Pointer[config.Config]
	Journal journal.Writer
	// Status receives each published status; Stale reports that the loop knows more. Other goroutines read them.
	Status *atomic.Pointer[levels.Status]
	Stale  *atomic.Bool
	// Build returns the present status, which Bus and Systemd receive.
	Build func() *levels.Status
	Bus   interface {
		Publish(status *levels.Status, notices []machine.Action)
	}
	Systemd *Systemd
}

// Publisher decides when the next status is published. The loop owns it.
type Publisher struct {
	ports Ports
	// notices are the signals that follow the next status.
	notices []machine.Action
	// publishedAt is the time of the last publication, changedAt that of the last one with a change.
	publishedAt, changedAt levels.Instant
	// eventsUnpublished and gossipUnpublished report what has happened since publishedAt.
	eventsUnpublished, gossipUnpublished bool
	// isUrgent reports that the next pass of the loop publishes.
	isUrgent bool
	// waiters are closed after the next publication.
	waiters []chan<- struct{}
}

// New returns a publisher.
func New(ports Ports) *Publisher { return &Publisher{ports: ports} }

// NoteChange records that the published status is out of date. An event shortens the time until the next one.
func (p *Publisher) NoteChange(isEvent bool) {
	p.ports.Stale.Store(true)
	p.eventsUnpublished = p.eventsUnpublished || isEvent
}

// NoteGossip records an update by gossip.
func (p *Publisher) NoteGossip() { p.gossipUnpublished = true }

// Add writes a notice to the journal, and sends its signal after the next status.
func (p *Publisher) Add(notice machine.Action) {
	p.ports.Journal.LogNotice(notice)
	p.notices = append(p.notices, notice)
}

// AddUrgent is Add for a notice that does not wait for the end of an interval.
func (p *Publisher) AddUrgent(notice machine.Action) {
	p.Add(notice)
	p.NoteChange(false)
	p.isUrgent = true
}

// Await makes the next batch publish, and then closes the channel.
func (p *Publisher) Await(published chan<- struct{}) { p.waiters = append(p.waiters, published) }

// Update publishes if a client waits or one of the actions of the batch is urgent, otherwise at most once in an interval.
func (p *Publisher) Update(now levels.Instant, actions []machine.Action) {
	if len(p.waiters) == 0 && now < p.Deadline() && !slices.ContainsFunc(actions, publishesAtOnce) {
		p.NoteChange(false) // even without an event, a problem may have come or gone

		return
	}
	before := p.ports.Status.Load()
	next := p.ports.Build()
	p.ports.Journal.LogProblems(before, next)
	p.ports.Journal.LogDecisions(before, next, now)
	if before == nil || len(p.notices) > 0 || len(p.waiters) > 0 || !reflect.DeepEqual(withoutTimes(before), withoutTimes(next)) {
		p.changedAt = now
		p.ports.Status.Store(next)
		p.ports.Bus.Publish(next, p.notices)
		p.ports.Systemd.show(now, next)
	}
	p.ports.Stale.Store(false)
	for _, published := range p.waiters {
		close(published)
	}
	*p = Publisher{ports: p.ports, publishedAt: now, changedAt: p.changedAt}
}

// Deadline is the time from which Update publishes without being asked.
func (p *Publisher) Deadline() levels.Instant {
	if p.isUrgent {
		return 0
	}

	return p.planned()
}

// planned is the end of the present interval.
func (p *Publisher) planned() levels.Instant {
	nodes := len(p.ports.Config.Load().Nodes)
	switch {
	case p.eventsUnpublished:
		return p.publishedAt.Add(publishInterval)
	case p.gossipUnpublished:
		return p.publishedAt.Add(min(publishInterval+time.Duration(nodes)*publishIntervalPerNode, gossipPublishInterval))
	}
	interval := max(idleInterval, time.Duration(nodes)*idleIntervalPerNode)
	if p.publishedAt.Sub(p.changedAt) >= calmAfter {
		interval = min(calmFactor*interval, longestCalm)
	}

	return p.publishedAt.Add(interval)
}

// Wake is the time at which the loop wakes up to publish. Without updates, the next renewal of an idle cluster does so first,
// which saves a wake-up.
func (p *Publisher) Wake() levels.Instant {
	if p.isUrgent {
		return 0
	}
	at := p.planned()
	if !p.eventsUnpublished && !p.gossipUnpublished {
		at = at.Add(gossipPublishInterval)
	}

	return timers.If(p.ports.Stale.Load(), at)
}

// publishesAtOnce reports whether an action is urgent. Reached levels and failed participants come in large
// numbers and are not, but a member that fails after its start is.
func publishesAtOnce(action machine.Action) bool {
	switch action := action.(type) {
	case machine.ReportFailed:
		return action.Run == 0
	case machine.ReportStateChanged, machine.ReportSequenceStarted, machine.ReportSequenceFinished, machine.ReportHeld,
		machine.ReportMasterReady, machine.ReportQualified, machine.ReportOperationStarted, machine.ReportOperationFinished,
		machine.ReportTargetLost, machine.LeaveCluster:
		return true
	default:
		return false
	}
}

// withoutTimes omits the remaining lease and the times of the newest messages, which change all the time.
func withoutTimes(status *levels.Status) levels.Status {
	bare := *status
	bare.LeaseRemaining = 0
	bare.Nodes = slices.Clone(status.Nodes)
	for i := range bare.Nodes {
		bare.Nodes[i].Heard = 0
	}

	return bare
}
