package levels

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// Status is everything that the agent publishes. Its Document is the reply to GetStatus. A published status must
// not be changed.
type Status struct {
	View

	Version string `json:"version"`
	Quorate bool   `json:"quorate"`
	// LeaseRemaining is in microseconds. It is 0 without a lease, or if the lease does not end.
	LeaseRemaining uint64 `json:"lease_remaining_usec"`
	// Headless means that the node is up and knows no master.
	Headless   bool   `json:"headless"`
	ConfigHash string `json:"config_hash"`
	// NeedReload means that the configuration files differ from the configuration in use.
	NeedReload bool `json:"need_reload"`
	// Problems are standing warnings, each with what to do, sorted.
	Problems []string   `json:"problems"`
	Nodes    []NodeView `json:"nodes"`
	// Diagnosis is everything that needs an operator: a held run, the problems of the cluster, and Problems with their kinds.
	Diagnosis []Problem `json:"diagnosis,omitzero"`
	// TakenOverBy is a removed node that has continued the cluster while this one was off. This node takes no role then.
	TakenOverBy NodeID `json:"taken_over_by,omitempty"`
	// Election is the phase of this node's election: away, forming, following, pre-voting,
	// campaigning, leading, ceasing or restoring.
	Election string `json:"election"`
	// Why is the reason why there is no master or why this node cannot become master. It is empty
	// if there is none.
	Why string `json:"why,omitempty"`
	// WhyKind is the kind of Why.
	WhyKind ProblemKind `json:"why_kind,omitempty"`
	// Voters is the number of voters, and VotersHeard how many of them are reachable, including
	// this node.
	Voters      int `json:"voters"`
	VotersHeard int `json:"voters_heard"`
	// Votes is the number of votes in the record of the voters. If no node has one of them, it is lost with a state file.
	Votes int `json:"votes,omitempty"`
	// Generation is the number of the configuration file that "cssc apply" has activated, or 0.
	Generation uint64 `json:"config_generation,omitempty"`
	// MessageVersion is the lowest version of election messages in use.
	MessageVersion int `json:"message_version,omitempty"`
	// PortUnconfirmed means that this node follows a master, and has accepted no TCP connection since it opened its port.
	PortUnconfirmed bool `json:"port_unconfirmed,omitempty"`
	// Clusters is set only if the listed nodes form several clusters by mistake. The one to keep comes first.
	Clusters []ClusterView `json:"clusters,omitempty"`
	// Services are the units, addresses and resources of this node.
	Services []ServiceView `json:"services,omitempty"`
	// ClientProbes are the connections of other nodes to the checked ports on the addresses of this node, if it is the master.
	ClientProbes []CheckView `json:"client_probes,omitempty"`
	// Outage says why the services of the master cannot be used: one has failed or was stopped, or a check fails. It begins with
	// the name of that node, and stays until a master serves again.
	Outage      string `json:"outage,omitempty"`
	OutageCause Outage `json:"outage_cause,omitzero"`
	// RecoveryPlan lists what this node will do about its faults.
	RecoveryPlan []RecoveryItem `json:"recovery,omitempty"`
	// Decisions say by which rules it does that, and why it does nothing else.
	Decisions []Decision `json:"decisions,omitempty"`
	// Replication lists the components that have an in-sync set or report on their replicas, by name.
	Replication []ReplicationView `json:"replication,omitempty"`
	// SetAside lists the data that the services of all nodes have set aside, by node and component.
	SetAside []SetAside `json:"set_aside,omitempty"`
	// DataChosen means that this node is master, and that an operator has chosen its data in this term, even if others are newer.
	// A service whose in-sync set is lost may then create it again.
	DataChosen bool `json:"data_chosen,omitempty"`
	// Checkpoints are those of the newest cluster state that this node knows to be committed, by component.
	Checkpoints []CheckpointView `json:"checkpoints,omitempty"`
	// FenceDevices are the devices with which this node would fence the others.
	FenceDevices []FenceDevice `json:"fence_devices,omitempty"`
	// Succession is set on two voters with two_node = "fence" or "available".
	Succession *Succession `json:"succession,omitempty"`
	// Guarantee is zero if this node cannot tell, such as after it has left the cluster.
	Guarantee Guarantee `json:"guarantee,omitzero"`
	// Pause is nil unless the cluster is paused.
	Pause *PauseView `json:"pause,omitempty"`
	// Holder is set while require_stopped applies.
	Holder *HolderView `json:"holder,omitempty"`
	// Group names the [[group]] of this status, and is empty for the default group. Only the status of that one has Groups.
	Group  string      `json:"group,omitempty"`
	Groups []GroupView `json:"groups,omitempty"`
	// Clock is set only in the reply to NodeStatus.
	Clock *ClockView `json:"clock,omitempty"`
	// OwnAddresses are the first addresses of the machine that have a network. They are set only in that reply too.
	OwnAddresses []OwnAddress `json:"own_addresses,omitempty"`
}

// IsServing reports whether a master has started its services, they run, and none of its checks fails. MasterReady says only
// the first, so that a failure does not look like a new master to the clients.
func (s *Status) IsServing() bool { return s.Master != "" && s.MasterReady && s.Outage == "" }

// MayBeServing reports whether the outage is only a failing ping or port check of a ready master. The machines that it asks may be all
// that has failed.
func (s *Status) MayBeServing() bool {
	return s.MasterReady && s.OutageCause.Kind == OutagePing && s.OutageCause.Node == s.Master
}

// MayAnswer reports whether a request to the node is worth a try.
func (n *NodeView) MayAnswer() bool { return n.Alive || n.Suspect }

// CountVotes returns the votes of the reachable nodes and those of all nodes.
func CountVotes(nodes []NodeView) (reachable, all int) {
	for i := range nodes {
		votes := nodes[i].Votes()
		all += votes
		if nodes[i].Alive {
			reachable += votes
		}
	}

	return reachable, all
}

// Votes returns how many votes the node has: 0, 1 or 2.
func (n *NodeView) Votes() int {
	switch {
	case !n.Vote:
		return 0
	case n.SecondVote:
		return 2
	default:
		return 1
	}
}

// StatusDocument is the JSON document of GetStatus and NodeStatus. The entries for Reconnect and NodeChange have their own lists.
type StatusDocument struct {
	Status

	Notifications struct {
		Registrations []Registration   `json:"registrations,omitempty"`
		Pending       []InvocationView `json:"pending,omitempty"`
	} `json:"notifications,omitzero"`
}

// Document returns the status in the form in which it is sent.
func (s *Status) Document() *StatusDocument {
	d := &StatusDocument{Status: *s}
	d.Registrations, d.Notifications.Registrations = partition(s.Registrations, func(r Registration) bool { return r.HasFollower() })
	d.Pending, d.Notifications.Pending = partition(s.Pending, func(call InvocationView) bool { return call.Registration.HasFollower() })

	return d
}

// Merged is the inverse of Status.Document.
func (d *StatusDocument) Merged() *Status {
	s := d.Status
	if more := d.Notifications.Registrations; len(more) > 0 {
		s.Registrations = slices.Concat(s.Registrations, more)
		slices.SortFunc(s.Registrations, func(a, b Registration) int { return cmp.Compare(a.ID, b.ID) })
	}
	if more := d.Notifications.Pending; len(more) > 0 {
		s.Pending = slices.Concat(s.Pending, more)
		slices.SortFunc(s.Pending, func(a, b InvocationView) int { return cmp.Compare(a.Tag, b.Tag) })
	}

	return &s
}

// partition returns the entries that do not match, and those that do.
func partition[T any](all []T, matches func(T) bool) (others, matching []T) {
	if !slices.ContainsFunc(all, matches) {
		return all, nil
	}

	return lists.Without(all, matches), lists.Without(all, func(entry T) bool { return !matches(entry) })
}
