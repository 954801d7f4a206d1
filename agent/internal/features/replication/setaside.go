package replication

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/timers"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/levels"
)

const callSetAside = "reports on data that were set aside"

// setAsideRequest replaces its sender's list for one component.
type setAsideRequest struct {
	Component string            `json:"component"`
	List      []levels.SetAside `json:"list"`
}

// setAsidePart holds what the services of all nodes have set aside. Only the status reads it. A service repeats its report, and each one
// is passed on once.
type setAsidePart struct {
	*Feature

	method  peer.Method[setAsideRequest, struct{}]
	reports map[clusterview.ReplicaSource]setAsideReport
	unsent  []setAsideRequest
}

type setAsideReport struct {
	list   []levels.SetAside
	expiry levels.Instant
}

// ReportSetAside is agent.Agent.ReportSetAside.
func (f *Feature) ReportSetAside(ctx context.Context, component string, list []levels.SetAside) error {
	p := &f.setAside
	request := setAsideRequest{component, list}

	return f.Tasks.Try(ctx, func() error {
		hasChanged, err := p.set(p.Self(), request)
		if err == nil && (hasChanged || len(list) > 0) {
			p.unsent = append(slices.DeleteFunc(p.unsent, func(r setAsideRequest) bool { return r.Component == component }), request)
		}

		return err
	})
}

func (p *setAsidePart) handle(ctx context.Context, from levels.NodeID, request setAsideRequest) (none struct{}, _ error) {
	return none, p.Tasks.Try(ctx, func() error {
		_, err := p.set(from, request)

		return err
	})
}

func (p *setAsidePart) set(node levels.NodeID, request setAsideRequest) (hasChanged bool, _ error) {
	source := clusterview.ReplicaSource{Node: node, Component: request.Component}
	others := 0
	for other := range p.reports {
		if other.Node == node && other != source {
			others++
		}
	}
	if levels.ComponentNameProblem(request.Component) != "" || len(request.List) > levels.MaxSetAside || others >= levels.MaxInSyncSets {
		return false, fmt.Errorf("%w: the report on %.40q exceeds a limit", levels.ErrInvalid, request.Component)
	}
	text := func(given string, limit int) string {
		return plaintext.Shorten(peer.Clean(given), limit, plaintext.Ellipsis)
	}
	list := slices.Clone(request.List)
	for i := range list {
		data := &list[i]
		data.Node = node
		data.Component = request.Component
		data.Path = text(data.Path, levels.MaxSetAsidePath)
		data.Reason = text(data.Reason, levels.MaxReplicaText)
	}
	hasChanged = !slices.Equal(list, p.reports[source].list)
	p.reports[source] = setAsideReport{list, p.Clock().Add(replicaLifetime)}
	if len(list) == 0 {
		delete(p.reports, source)
	}
	if hasChanged {
		p.Publisher.NoteChange(true)
	}

	return hasChanged, nil
}

func (p *setAsidePart) canSend() bool { return len(p.unsent) > 0 && !p.Tasks.IsRunning(callSetAside) }

func (p *setAsidePart) deadline() levels.Instant {
	deadline := timers.If(p.canSend(), p.Clock())
	for _, report := range p.reports {
		deadline = min(deadline, report.expiry)
	}

	return deadline
}

func (p *setAsidePart) follow(now levels.Instant) {
	for source, report := range p.reports {
		if now >= report.expiry {
			delete(p.reports, source)
			p.Publisher.NoteChange(true)
		}
	}
	if !p.canSend() {
		return
	}
	request := p.unsent[0]
	p.unsent = p.unsent[1:]
	p.Tasks.Call(tasks.Call{Name: callSetAside, Timeout: replicaMinInterval}, func(ctx context.Context) error {
		if cluster, err := p.Roster.Fetch(ctx); err == nil { // after an error, the report is repeated or expires
			p.method.All(ctx, cluster.Others((*roster.Node).MayAnswer), request)
		}

		return nil
	})
}

func (p *setAsidePart) describe(report *host.Report) {
	for _, source := range slices.SortedFunc(maps.Keys(p.reports), func(a, b clusterview.ReplicaSource) int {
		return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Component, b.Component))
	}) {
		report.SetAside = append(report.SetAside, p.reports[source].list...)
	}
}
