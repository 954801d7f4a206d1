// Package replication serves services that replicate their data: it writes their in-sync sets, keeps a node without the data from
// starting as master, keeps readers from a stale one, and passes on what they report about their copies. A service that writes local
// files instead gets a set of its node alone.
package replication

import (
	"fmt"

	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/agent/internal/checker"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Feature has exported methods for tasks.
type Feature struct {
	*host.Host

	inSync   inSyncPart
	replicas replicaPart
	standby  standbyPart
	setAside setAsidePart
	report   peer.Method[replicasRequest, struct{}]
}

// New adds the feature. Without dial, it does not observe what services write.
func New(h *host.Host, saved port.Store, dial checker.Dialer) *Feature {
	f := &Feature{Host: h}
	f.inSync.Feature = f
	f.replicas.Feature = f
	f.standby.Feature = f
	f.replicas.reports = map[clusterview.ReplicaSource][]levels.ReplicaReport{}
	f.replicas.expiry = map[clusterview.ReplicaSource]levels.Instant{}
	f.replicas.boots = map[levels.NodeID]string{}
	f.standby.store = saved
	spec := peer.Spec{Name: "replicas", Access: peer.Members(), Timeout: replicaMinInterval}
	f.report = peer.Register(h.Peers, spec, f.handleReplicas)
	addLocalData(f, saved, dial) // first, so that its writes begin in the same batch
	h.Add(host.Hooks{Follow: f.inSync.serve, Hold: f.inSync.hold, Elected: func(election.Event, error) bool { return f.inSync.isWaiting() }})
	h.Add(host.Hooks{Start: f.standby.restore, Follow: f.standby.follow, Deadline: f.standby.deadline, Hold: f.standby.hold})
	h.Add(host.Hooks{
		Follow: f.replicas.follow, Deadline: f.replicas.deadline, Hold: f.replicas.hold, Describe: f.describe, Annotate: f.annotate,
	})
	f.setAside = setAsidePart{Feature: f, reports: map[clusterview.ReplicaSource]setAsideReport{}}
	spec.Name = "set-aside"
	f.setAside.method = peer.Register(h.Peers, spec, f.setAside.handle)
	h.Add(host.Hooks{Follow: f.setAside.follow, Deadline: f.setAside.deadline, Describe: f.setAside.describe})

	return f
}

func (f *Feature) describe(report *host.Report) {
	f.inSync.markNodes(report.Nodes)
	f.inSync.describeStall(report)
	f.standby.describe(report)
	report.DataChosen = f.Election.Machine.IsDataChosen()
	report.Replication = f.replicas.replication(report.Nodes)
	for i := range report.Replication {
		view := &report.Replication[i]
		view.Voter = fmt.Sprintf("%016x", uint64(f.inSync.self().Voter))
		view.RestoredMaster = f.Election.Machine.Restore().HasLed
	}
}

func (f *Feature) annotate(cluster *roster.Cluster) {
	nodes := cluster.View.Nodes
	f.inSync.markNodes(nodes)
	replication := f.replicas.replication(nodes)
	for i := range nodes {
		node := &cluster.Nodes[i]
		node.OutOfSync = nodes[i].OutOfSync
		node.Shown.OutOfSync = nodes[i].OutOfSync
		node.HasReplica = len(node.OutOfSync) > 0 && f.replicas.isCatchingUp(nodes[i])
		node.ReplicaObstacles = clusterview.ReplicaObstacles(replication, node.Node)
	}
}
