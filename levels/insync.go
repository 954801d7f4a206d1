package levels

import (
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// Limits of the in-sync sets and of the reports about them.
const (
	// MaxInSyncSets bounds the components that have a set, and those about which one node reports.
	MaxInSyncSets = 32
	// MaxReplicaReports bounds the nodes of one report.
	MaxReplicaReports = 32
	// MaxReplicaText bounds the state and the obstacle of a report, in bytes. The rest is cut off.
	MaxReplicaText = 1000
	// MaxSetAside bounds the entries of one report on data that were set aside, and MaxSetAsidePath their paths, in bytes.
	MaxSetAside     = 16
	MaxSetAsidePath = 1024
	// MaxCurrentFor bounds StandbyReport.CurrentFor.
	MaxCurrentFor = 30 * time.Second
)

// LagUnknown is the lag of a replica that the service cannot measure.
const LagUnknown int64 = -1

// InSyncVerb is a change of an in-sync set.
type InSyncVerb string

// The changes of an in-sync set.
const (
	// InSyncAdd adds nodes that have every acknowledged write. It creates the set, with the master as a member.
	InSyncAdd InSyncVerb = "add"
	// InSyncRemove removes nodes, so that the service may acknowledge writes without them. It creates the set like InSyncAdd.
	InSyncRemove InSyncVerb = "remove"
	// InSyncDelete deletes the set of a service that the cluster no longer runs.
	InSyncDelete InSyncVerb = "delete"
)

// InSyncChange is a request of the master's service to change the in-sync set of its component.
type InSyncChange struct {
	Verb      InSyncVerb
	Component string
	// Term is that in which the service was promoted. The change is refused unless this node is still the master of that term.
	Term  Term
	Nodes []NodeID
	// By names the requester for the journal.
	By string
}

// ReplicaReport is what a service knows about the copy of its data on one node.
type ReplicaReport struct {
	Node NodeID `json:"node"`
	// LagBytes is how far the copy is behind the master's, or LagUnknown.
	LagBytes int64 `json:"lag_bytes"`
	// State is a short text for operators, such as "streaming" or "copying, 40 %".
	State string `json:"state,omitempty"`
	// Obstacle, if it is not empty, says why no switchover should go to the node. It does not prevent a failover.
	// On the master it says what impairs the service. One that begins with PlanWarning does not fail the status.
	Obstacle string `json:"obstacle,omitempty"`
	// Freshness and IsExcluded show the node's StandbyReport. The agent sets them.
	Freshness  Freshness `json:"freshness,omitempty"`
	IsExcluded bool      `json:"excluded,omitempty"`
}

// HasLastingObstacle reports whether it has one that is more than a warning.
func (r ReplicaReport) HasLastingObstacle() bool {
	return r.Obstacle != "" && !strings.HasPrefix(r.Obstacle, PlanWarning)
}

// Freshness says whether a standby may serve readers. It is empty on the master, and if the service does not say.
type Freshness string

// The values of Freshness.
const (
	FreshnessCurrent Freshness = "current"
	FreshnessStale   Freshness = "stale"
)

// StandbyReport is a service's verdict on the copy of its own node. It counts while the component has an in-sync set.
type StandbyReport struct {
	// CurrentFor is how long from now the copy is recent enough for readers. Afterwards it is stale, until the next report.
	CurrentFor time.Duration
	// IsExcluded means that the copy is never to join the set, so nothing waits for that.
	IsExcluded bool
}

// SetAside is a directory in which a service keeps data that are no longer part of its copy, until an operator removes it.
type SetAside struct {
	// Node and Component say who reports it. The agent sets them.
	Node      NodeID `json:"node"`
	Component string `json:"component"`
	// Path is absolute.
	Path string `json:"path"`
	// Reason is a clause that can follow "because", or empty.
	Reason string `json:"reason,omitempty"`
	// Bytes is the size, or -1 if that is unknown.
	Bytes int64 `json:"bytes"`
	// IsOld means that an earlier release has set the data aside. They do not fail "cssc status --check".
	IsOld bool `json:"old,omitempty"`
}

// IsReported reports whether the service has said anything about the copy.
func (r ReplicaReport) IsReported() bool {
	return r.LagBytes != LagUnknown || r.State != "" || r.Obstacle != ""
}

// ReplicationView is the replication of one component.
type ReplicationView struct {
	Component string `json:"component"`
	// HasSet is false if the service only reports, and does not restrict which nodes are promoted.
	HasSet bool `json:"has_set"`
	// AcceptedLosses counts the promotions with an accepted loss of data. After one, another node may have writes that no member has.
	AcceptedLosses uint64 `json:"accepted_losses"`
	// Voter identifies the saved state of this node. It changes when the node has lost that state, or learns that it was restored.
	Voter string `json:"voter,omitempty"`
	// RestoredMaster means that this node has learned of its restore only as master, and has kept its Voter. It lasts until the agent stops.
	RestoredMaster bool `json:"restored_master,omitempty"`
	// Replicas are the eligible nodes in the order of the node table.
	Replicas []ReplicaView `json:"replicas"`
	// Group is set only in a list that covers several groups.
	Group string `json:"group,omitempty"`
}

// ReplicaView is the copy of a component's data on one node.
type ReplicaView struct {
	ReplicaReport

	InSync bool `json:"in_sync"`
	// IsSilent means that the node answers, but that no service reports there, as on a new machine.
	IsSilent bool `json:"silent,omitempty"`
}

// Members returns the nodes that are in sync.
func (v *ReplicationView) Members() []NodeID {
	return lists.FilterMap(v.Replicas, func(r ReplicaView) (NodeID, bool) { return r.Node, r.InSync })
}

// ReplicationOf returns the replication of a component, or nil if it has neither a set nor reports.
func (s *Status) ReplicationOf(component string) *ReplicationView {
	return lists.FindPointer(s.Replication, func(v *ReplicationView) bool { return v.Component == component })
}

// OwnCopies returns the components whose copy on this node has that freshness.
func (s *Status) OwnCopies(freshness Freshness) []string {
	isOwn := func(r ReplicaView) bool { return r.Node == s.Node && r.Freshness == freshness }

	return lists.FilterMap(s.Replication, func(view ReplicationView) (string, bool) {
		return view.Component, slices.ContainsFunc(view.Replicas, isOwn)
	})
}
