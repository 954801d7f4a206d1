package replication

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
)

const (
	callReplicas = "reports on replicas"

	// replicaLifetime is how long a report counts.
	replicaLifetime = 30 * time.Second
	// replicaMinInterval is the interval at which changed reports go to the other nodes, replicaInterval that of unchanged ones.
	replicaMinInterval = time.Second
	replicaInterval    = 5 * time.Second
)

// replicasRequest replaces all reports of its sender.
type replicasRequest struct {
	Reports map[string][]levels.ReplicaReport `json:"reports"`
}

// replicaPart holds what the services of all nodes report about the copies of their data. Safety does not depend on it.
type replicaPart struct {
	*Feature

	reports map[clusterview.ReplicaSource][]levels.ReplicaReport
	expiry  map[clusterview.ReplicaSource]levels.Instant
	// boots has the incarnation from which the reports of each other node are.
	boots map[levels.NodeID]string
	// sentAt is when this node has last sent its reports. hasChanged reports that they differ from those.
	sentAt     levels.Instant
	hasChanged bool
}

// ReportReplicas is agent.Agent.ReportReplicas.
func (f *Feature) ReportReplicas(ctx context.Context, component string, reports []levels.ReplicaReport) error {
	return f.Tasks.Try(ctx, func() error { return f.replicas.setOwn(component, reports) })
}

func (f *Feature) handleReplicas(ctx context.Context, from levels.NodeID, request replicasRequest) (none struct{}, _ error) {
	if len(request.Reports) > levels.MaxInSyncSets {
		return none, fmt.Errorf("%w: reports on %d components, limit %d", levels.ErrInvalid, len(request.Reports), levels.MaxInSyncSets)
	}
	text := func(received string) string { return peer.Clean(received[:min(len(received), levels.MaxReplicaText)]) }
	for component, reports := range request.Reports {
		if levels.ComponentNameProblem(component) != "" || len(reports) > levels.MaxReplicaReports {
			return none, fmt.Errorf("%w: the report on %.40q", levels.ErrInvalid, component)
		}
		for i := range reports {
			r := &reports[i]
			r.LagBytes = max(r.LagBytes, levels.LagUnknown)
			r.State = text(r.State)
			r.Obstacle = text(r.Obstacle)
			r.Freshness = levels.Freshness(text(string(r.Freshness)))
		}
	}

	return none, f.Tasks.Enter(ctx, func() {
		f.replicas.noteBoot(from, f.GossipState(from).Incarnation)
		f.replicas.replace(from, request.Reports)
	})
}

func (p *replicaPart) setOwn(component string, reports []levels.ReplicaReport) error {
	c := p.Config()
	for _, report := range reports {
		if _, isListed := core.FindNode(c, report.Node); !isListed && report.Node != c.Levels.Node {
			return fmt.Errorf(advice.UnknownReplica, component, levels.ErrNoSuchNode, report.Node)
		}
	}
	own := p.own()
	if own[component] == nil && len(own) >= levels.MaxInSyncSets {
		return fmt.Errorf("report the replicas of %s: %w: this node reports on %d components, which is the limit",
			component, levels.ErrBusy, len(own))
	}
	source := clusterview.ReplicaSource{Node: c.Levels.Node, Component: component}
	p.hasChanged = p.hasChanged || !slices.Equal(p.reports[source], reports)
	p.set(source, reports)

	return nil
}

func (p *replicaPart) set(source clusterview.ReplicaSource, reports []levels.ReplicaReport) {
	if len(reports) == 0 {
		delete(p.reports, source)
		delete(p.expiry, source)

		return
	}
	p.reports[source] = reports
	p.expiry[source] = p.Clock().Add(replicaLifetime)
}

// replace sets all reports of another node.
func (p *replicaPart) replace(node levels.NodeID, reports map[string][]levels.ReplicaReport) {
	for source := range p.reports {
		if source.Node == node {
			p.set(source, nil)
		}
	}
	for component, list := range reports {
		p.set(clusterview.ReplicaSource{Node: node, Component: component}, list)
	}
}

// noteBoot drops the reports from an earlier boot of a node. Nothing replaces them while its services wait for a role.
func (p *replicaPart) noteBoot(node levels.NodeID, boot string) {
	if last := p.boots[node]; last != "" && last != boot {
		p.replace(node, nil)
	}
	p.boots[node] = boot
}

// all returns the reports of all nodes, with the verdicts of this one.
func (p *replicaPart) all() map[clusterview.ReplicaSource][]levels.ReplicaReport {
	if len(p.standby.verdicts) == 0 {
		return p.reports
	}
	all := map[clusterview.ReplicaSource][]levels.ReplicaReport{}
	maps.Copy(all, p.reports)
	for component := range p.standby.verdicts {
		source := clusterview.ReplicaSource{Node: p.Self(), Component: component}
		all[source] = p.standby.mark(component, all[source])
	}

	return all
}

func (p *replicaPart) own() map[string][]levels.ReplicaReport {
	own := map[string][]levels.ReplicaReport{}
	self := p.Self()
	for source, reports := range p.all() {
		if source.Node == self {
			own[source.Component] = reports
		}
	}

	return own
}

func (p *replicaPart) sendDeadline() levels.Instant {
	if p.hasChanged {
		return timers.If(!p.Tasks.IsRunning(callReplicas), p.sentAt.Add(replicaMinInterval))
	}

	hasOwn := len(p.standby.verdicts) > 0 || len(p.reports) > 0 && len(p.own()) > 0

	return timers.If(hasOwn && !p.Tasks.IsRunning(callReplicas), p.sentAt.Add(replicaInterval))
}

func (p *replicaPart) deadline() levels.Instant {
	deadline := p.sendDeadline()
	for _, at := range p.expiry {
		deadline = min(deadline, at)
	}

	return deadline
}

// follow drops the expired reports, and sends this node's to the other voters and eligible nodes.
func (p *replicaPart) follow(now levels.Instant) {
	for node := range p.boots {
		p.noteBoot(node, p.GossipState(node).Incarnation)
	}
	for source, at := range p.expiry {
		if now >= at {
			p.set(source, nil)
			p.hasChanged = p.hasChanged || source.Node == p.Self()
		}
	}
	if now < p.sendDeadline() {
		return
	}
	p.sentAt = now
	p.hasChanged = false
	own := p.own()
	p.Tasks.Call(tasks.Call{Name: callReplicas, Timeout: replicaMinInterval}, func(ctx context.Context) error {
		if cluster, err := p.Roster.Fetch(ctx); err == nil { // errors do not matter, because the next request replaces this one
			p.report.All(ctx, cluster.Others(func(n *roster.Node) bool { return n.MayAnswer() && (n.Eligible || n.Vote) }), fittingReplicas(own))
		}

		return nil
	})
}

// fittingReplicas returns the request for reports. If it would be too long, it keeps only the beginning of each obstacle.
func fittingReplicas(reports map[string][]levels.ReplicaReport) replicasRequest {
	const keptObstacle = 32
	if data, _ := json.Marshal(reports); len(data) <= peer.ResponseLimit { // the type has no value that JSON lacks
		return replicasRequest{Reports: reports}
	}
	short := map[string][]levels.ReplicaReport{}
	for component, list := range reports {
		for _, r := range list {
			r.State = ""
			r.Obstacle = peer.Clean(r.Obstacle[:min(len(r.Obstacle), keptObstacle)])
			short[component] = append(short[component], r)
		}
	}

	return replicasRequest{Reports: short}
}

// hold lets another standby go first while a service objects to this one. A pair has no other, and weighs its faults against the master's.
func (p *replicaPart) hold() (hold mastership.Hold) {
	self := p.Self()
	isObjection := func(r levels.ReplicaReport) bool { return r.Node == self && r.HasLastingObstacle() }
	for source, reports := range p.reports {
		if source.Node == self && p.View.Role != levels.RoleMaster && slices.ContainsFunc(reports, isObjection) &&
			lists.Count(p.Config().Nodes, func(node config.Node) bool { return node.Eligible }) > 2 {
			hold.Blocks = mastership.Precede
		}
	}

	return hold
}

// isCatchingUp reports whether a service whose set lacks the node has a copy there that is to join it.
func (p *replicaPart) isCatchingUp(node levels.NodeView) bool {
	return slices.ContainsFunc(p.replication([]levels.NodeView{node}), func(view levels.ReplicationView) bool {
		return slices.Contains(node.OutOfSync, view.Component) && view.Replicas[0].IsReported() && !view.Replicas[0].IsExcluded
	})
}

// replication returns Status.Replication. The nodes must have their OutOfSync.
func (p *replicaPart) replication(nodes []levels.NodeView) []levels.ReplicationView {
	return clusterview.Replication(nodes, p.View.Master, p.Register.Stored().InSync.Losses(), p.all())
}
