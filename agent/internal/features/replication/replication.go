// Package replication serves services that replicate their data: it writes their in-sync sets, keeps a node without the data from
// starting as master, and passes on what they report about their copies.
package replication

import (
	"github.com/cssc-ha/cssc/agent/clusterview"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/serfcmm/election"
)

// Feature has exported methods for tasks.
type Feature struct {
	*host.Host

	inSync   inSyncPart
	replicas replicaPart
	report   peer.Method[replicasRequest, struct{}]
}

// New adds the feature.
func New(h *host.Host) *Feature {
	f := &Feature{Host: h}
	f.inSync.Feature, f.replicas.Feature = f, f
	spec := peer.Spec{Name: "replicas", Access: peer.Members(), Timeout: replicaMinInterval}
	f.report = peer.Register(h.Peers, spec, f.handleReplicas)
	h.Add(host.Hooks{Follow: f.inSync.serve, Hold: f.inSync.hold, Elected: func(election.Event, error) bool { return f.inSync.isWaiting() }})
	h.Add(host.Hooks{Follow: f.replicas.follow, Deadline: f.replicas.deadline, Describe: f.describe, Annotate: f.annotate})

	return f
}

func (f *Feature) describe(report *host.Report) {
	f.inSync.markNodes(report.Nodes)
	report.Replication = f.replicas.replication(report.Nodes)
}

func (f *Feature) annotate(cluster *roster.Cluster) {
	nodes := cluster.View.Nodes
	f.inSync.markNodes(nodes)
	replication := f.replicas.replication(nodes)
	for i := range nodes {
		node := &cluster.Nodes[i]
		node.OutOfSync, node.Shown.OutOfSync = nodes[i].OutOfSync, nodes[i].OutOfSync
		node.HasReplica = len(node.OutOfSync) > 0 && f.replicas.isReported(nodes[i])
		node.ReplicaObstacles = clusterview.ReplicaObstacles(replication, node.Node)
	}
}
