package agent

import (
	"fmt"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// publishInterval is the minimum time between two publications, unless a client waits or the news is urgent.
	publishInterval = 25 * time.Millisecond
	// gossipPublishInterval is the longest interval after news of gossip. Gossip reports hundreds of nodes at a time in
	// a large cluster, so publishIntervalPerNode is added for each node.
	gossipPublishInterval  = 500 * time.Millisecond
	publishIntervalPerNode = time.Millisecond
	// restPublishInterval is the interval without any news, when only time may have changed something. A status of 300 nodes
	// takes 1 ms, so it is at least restPublishIntervalPerNode for each node.
	restPublishInterval        = time.Second
	restPublishIntervalPerNode = 10 * time.Millisecond
	// Once nothing has changed for calmAfter, the interval is calmFactor times as long, but at most longestCalm.
	calmAfter   = 10 * time.Second
	calmFactor  = 5
	longestCalm = 15 * time.Second
	// statusLineInterval is the minimum time between two status lines.
	statusLineInterval = 200 * time.Millisecond
)

// publisher decides when the next status is published.
type publisher struct {
	config  *atomic.Pointer[config.Config]
	journal journal.Writer
	// status is the newest published one; stale reports that the loop knows more. Only the loop writes them.
	status *atomic.Pointer[levels.Status]
	stale  *atomic.Bool
	// notices are the signals that follow the next status.
	notices []levels.Action
	// publishedAt is the time of the last publication, changedAt that of the last one with a change.
	publishedAt, changedAt levels.Instant
	// eventsUnpublished and gossipUnpublished report what has happened since publishedAt.
	eventsUnpublished, gossipUnpublished bool
	// now reports that the next batch publishes at once.
	now bool
	// waiters are closed after the next publication.
	waiters []chan<- struct{}
}

// publishWhenDue publishes if a client waits or the news is urgent, otherwise at most once in an interval.
func (l *loop) publishWhenDue(now levels.Instant, actions []levels.Action) {
	if len(l.publisher.waiters) == 0 && now < l.publisher.deadline() && !l.publisher.now && !slices.ContainsFunc(actions, publishesAtOnce) {
		l.publisher.stale.Store(true) // also without an event: a problem may have come or gone

		return
	}
	l.publish(now)
	l.publisher.publishedAt = now
	l.publisher.stale.Store(false)
	l.publisher.eventsUnpublished, l.publisher.gossipUnpublished, l.publisher.now = false, false, false
	for _, shown := range l.publisher.waiters {
		close(shown)
	}
	l.publisher.waiters = nil
}

// deadline is the time from which the next batch publishes without being asked.
func (p *publisher) deadline() levels.Instant {
	nodes := len(p.config.Load().Nodes)
	switch {
	case p.eventsUnpublished:
		return p.publishedAt.Add(publishInterval)
	case p.gossipUnpublished:
		return p.publishedAt.Add(min(publishInterval+time.Duration(nodes)*publishIntervalPerNode, gossipPublishInterval))
	}
	rest := max(restPublishInterval, time.Duration(nodes)*restPublishIntervalPerNode)
	if p.publishedAt.Sub(p.changedAt) >= calmAfter {
		rest = min(calmFactor*rest, longestCalm)
	}

	return p.publishedAt.Add(rest)
}

// wake is the time at which the timer publishes. Without news, the next renewal of a cluster at rest does so first, which
// saves a wake-up.
func (p *publisher) wake() levels.Instant {
	if p.eventsUnpublished || p.gossipUnpublished {
		return p.deadline()
	}

	return p.deadline().Add(gossipPublishInterval)
}

// publishesAtOnce reports whether an action is urgent news. Reached levels and failed participants come in large
// numbers and are not, but a member that fails after its start is.
func publishesAtOnce(action levels.Action) bool {
	switch action := action.(type) {
	case levels.ReportFailed:
		return action.Run == 0
	case levels.ReportStateChanged, levels.ReportSequenceStarted, levels.ReportSequenceFinished, levels.ReportHeld,
		levels.ReportMasterReady, levels.ReportQualified, levels.ReportOperationStarted, levels.ReportOperationFinished,
		levels.ReportTargetLost, levels.LeaveCluster:
		return true
	default:
		return false
	}
}

// publish publishes the state after this batch if it has changed or there are notices.
func (l *loop) publish(now levels.Instant) {
	view := l.machine.View()
	next := l.makeStatus(view)
	before := l.publisher.status.Load()
	notices := l.publisher.notices
	l.publisher.notices = nil
	l.journal.LogProblems(before, next)
	if before != nil && len(notices) == 0 && len(l.publisher.waiters) == 0 && sameStatus(before, next) {
		return
	}
	l.publisher.changedAt = now
	l.publisher.status.Store(next)
	l.ports.Bus.Publish(next, notices)
	l.systemd.wanted = statusText(next)
	l.systemd.sendStatusLine(now)
}

// sameStatus ignores the remaining lease and the times of the newest messages, which change all the time.
func sameStatus(a, b *levels.Status) bool {
	return reflect.DeepEqual(withoutTimes(a), withoutTimes(b))
}

func withoutTimes(status *levels.Status) levels.Status {
	bare := *status
	bare.LeaseRemaining = 0
	bare.Nodes = slices.Clone(status.Nodes)
	for i := range bare.Nodes {
		bare.Nodes[i].Heard = 0
	}

	return bare
}

func (l *loop) makeStatus(view *levels.View) *levels.Status {
	seen := l.election.machine.View()
	gossip := l.gossip.peers.GossipStates()
	l.gossip.recordLeaves(gossip)
	observed := l.clusterView(view, gossip)
	l.gossip.updatePeerProblems()
	l.reportLeftovers(view, gossip)
	l.problems.ApplyPeerStrays(observed.Nodes)
	c := l.config.Load()
	l.problems.SetIf(view.State == levels.StateJoining && !view.Qualified && l.role.allowed, "joining", levels.ProblemLocked,
		"this node is locked and there is no master: init waits; to unlock: cssc unlock", "cssc unlock")
	l.problems.ApplyEnded(view)
	l.problems.SetIf(isDownAfterCanceledShutdown(view), "canceled shutdown", levels.ProblemShutdownCanceled,
		reasonShutdownCanceled+", but this node has left the cluster; to return and to start its services: cssc start", "cssc start")
	l.backoff.reportBackoff(view)
	if l.ports.Endpoints != nil {
		text := l.ports.Endpoints.Problem()
		l.problems.SetIf(text != "", "endpoints", levels.ProblemEndpointsFailed, text)
	}
	changed := l.problems.Has(problems.Reload) || l.files.applied.isPending()
	own := l.problems.List(view.Node)
	next := &levels.Status{
		View: *view, Version: l.agent.options.Version, Quorate: observed.Quorate, LeaseRemaining: uint64(observed.LeaseRemaining.Microseconds()),
		Headless:   view.State == levels.StateUp && view.Master == "",
		ConfigHash: c.Hash, NeedReload: changed, Problems: append([]string{}, levels.ProblemTexts(own)...), Diagnosis: own,
		Nodes:    observed.Nodes,
		Election: observed.Phase, Why: observed.Why, WhyKind: observed.WhyKind,
		Voters: observed.Voters, VotersHeard: observed.VotersHeard, Votes: observed.Votes,
	}
	next.Generation, next.MessageVersion, next.OldNodes = l.files.generationInForce(seen.Cluster), observed.MessageVersion, observed.OldNodes
	next.Operations = l.remotes.allOperations(view.Operations, l.clusterOps.operations())
	next.Diagnosis = diagnose.Attention(next)

	return next
}

// statusText is the text of the status line.
func statusText(status *levels.Status) string {
	text := fmt.Sprintf("%s, %s", status.State, status.Role)
	if status.Term > 0 {
		text += fmt.Sprintf(" of term %d", status.Term)
	}
	switch run := status.Run; {
	case run != nil && run.Reason != "":
		text += fmt.Sprintf(", %s level %s %s: %s", run.Sequence, run.Level, run.Phase, run.Reason)
	case run != nil:
		text += fmt.Sprintf(", %s level %s %s", run.Sequence, run.Level, run.Phase)
	case status.Ready:
		text += ", init complete"
	}

	return text
}

// report writes a notice to the journal and publishes it with the next batch.
func (p *publisher) report(notice levels.Action) {
	p.journal.LogNotice(notice)
	p.notices = append(p.notices, notice)
	p.now = true
	p.stale.Store(true)
}
