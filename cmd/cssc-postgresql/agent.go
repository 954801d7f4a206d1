package main

import (
	"cmp"
	"context"
	"log/slog"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/replicated"
	"github.com/cssc-ha/cssc/levels"
)

// component names the registrations and the in-sync set.
const component = "postgresql"

// cluster is what the tasks need of the agent.
type cluster interface {
	Hosts() (self string, hosts map[string]replicated.Host)
	HostOf(node string) replicated.Host
	IsInSync(ctx context.Context) (bool, error)
	AddInSync(ctx context.Context, term levels.Term, nodes ...levels.NodeID) error
	RemoveInSync(ctx context.Context, term levels.Term, nodes ...levels.NodeID) error
}

// invoked is a call together with the invocation that its answer ends.
type invoked struct {
	replica.Called

	invocation dbusapi.Invocation
}

// connectAgent sends what the agent says as events of the machine.
func connectAgent(ctx context.Context, log *slog.Logger, send func(replica.Event)) (*replicated.Agent, error) {
	calls := map[replicated.Call]replica.Call{
		replicated.CallPromote: replica.CallPromote, replicated.CallPrepare: replica.CallPrepare, replicated.CallDemote: replica.CallDemote,
	}

	return replicated.Connect(ctx, log, replicated.Service{
		Component: component, Units: []string{mainUnit, spareUnit}, Group: unitGroup(), HasReaders: true,
		OnStatus: func(status *levels.Status) { send(viewOf(status)) },
		OnCall: func(call replicated.Call, invocation dbusapi.Invocation) {
			send(invoked{replica.Called{Call: calls[call], Term: uint64(invocation.Info.Term)}, invocation})
		},
	})
}

func viewOf(status *levels.Status) replica.View {
	view := replica.View{
		Self: string(status.Node), Master: string(status.Master), Term: uint64(status.Term),
		IsMaster: status.Role == levels.RoleMaster, IsReady: status.MasterReady && status.Master == status.Node, IsPaused: status.Pause != nil,
		IsDataChosen: status.DataChosen,
	}
	for _, node := range status.Nodes {
		if node.Eligible && !node.Self {
			view.Peers = append(view.Peers, string(node.Node))
		}
	}
	if set := status.ReplicationOf(component); set != nil {
		view.Members = lists.Convert[string](set.Members())
		view.Overrides = set.AcceptedLosses
		view.Voter = set.Voter
	}
	if running, ok := lists.Find(status.Operations, func(o levels.OperationView) bool { return o.Result == levels.ResultRunning }); ok {
		view.Successor = string(cmp.Or(running.To, status.Vice))
		view.IsShutdown = running.Kind == levels.OperationShutdown || running.Kind.OfCluster()
	}

	return view
}

// report is what the agent shows of this node.
type report struct {
	problem string
	rows    []replica.Row
	// currentUntil is replica.Machine.CurrentUntil.
	currentUntil time.Time
	// isOfMachine is false until the configuration has been loaded.
	isOfMachine bool
}

func newFailureReport(self string, failure error) *report {
	text := strings.Join(strings.Fields(failure.Error()), " ")

	return &report{problem: text, rows: []replica.Row{{Node: self, State: text, Lag: -1}}}
}

func (r report) forAgent(isExcluded bool) replicated.Report {
	// A verdict outlasts a restart of the agent, but soon ends if this program hangs.
	currentFor := min(max(0, time.Until(r.currentUntil)), defaultMaxReadLag)
	out := replicated.Report{Problem: r.problem, Standby: levels.StandbyReport{CurrentFor: currentFor, IsExcluded: isExcluded}}
	for _, row := range r.rows {
		if row.Node != "" {
			out.Replicas = append(out.Replicas,
				levels.ReplicaReport{Node: levels.NodeID(row.Node), LagBytes: row.Lag, State: row.State, Obstacle: row.Obstacle})
		}
	}

	return out
}
