package election

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Node is an entry of the node table.
type Node struct {
	ID NodeID
	// Vote reports that the node should have a vote, Eligible that it may hold a role. A witness has a vote
	// and is not eligible.
	Vote, Eligible bool
}

// Config is the configuration of a machine. All fields must be set; see DefaultTimes and Validate. The
// caller must not change it after passing it.
type Config struct {
	Self NodeID
	// Nodes is the node table in the order of preference for roles.
	Nodes []Node
	// Hash identifies the settings that all nodes must share. It has at most MaxHash bytes.
	Hash string

	// Lease is L, the time for which a master may act without answers of a quorum.
	Lease time.Duration
	// DriftPermille is ρ, the maximum error of any clock's rate, in thousandths.
	DriftPermille int
	// RenewEvery is the mean interval between renewals while every second one is lost, usually L/8. AnsweredEvery is the
	// interval between renewals that are answered, see [AnsweredInterval].
	RenewEvery, AnsweredEvery time.Duration
	// CeaseAfter is the time without answers of a quorum after which the master stops its services, usually
	// 0.6 L.
	CeaseAfter time.Duration
	// KillMargin is the time before the end of the lease at which remaining services are killed.
	KillMargin time.Duration
	// Stagger is the delay between two candidates in the order of preference.
	Stagger time.Duration
	// RestartGrace is the length of the promise for a planned restart, or 0.
	RestartGrace time.Duration
	// Available lets one of two nodes take over from a silent other one if nobody answers for the master's addresses (vacancy.go).
	Available bool
	// FenceWindow, unless it is 0, lets the other one of two voters power off a silent master and take over. It is the length of
	// that right (fence_right.go). Fenceable are the nodes that have a fence device.
	FenceWindow time.Duration
	Fenceable   []NodeID
	// ViceFallback lets the master hold the lease of the vice while no vice is up, see master_vicelease.go.
	ViceFallback bool
	// FallbackIfUnfit extends ViceFallback to a vice that has more faults than the master.
	FallbackIfUnfit bool
	// FlapLimit delays no election. It delays takeovers by a power-off, and the recovery policy applies it to moves between running nodes.
	FlapLimit int
	// FlapWindow is how long a mastership must last to end the back-off after releases without a successor.
	FlapWindow time.Duration
}

const (
	// MaxNodes limits the node table.
	MaxNodes = 1024
	// MaxHash limits the length of a configuration hash.
	MaxHash = 32
	// MaxName limits the length of a node name.
	MaxName = 128

	maxDriftPermille = 100
	longestLease     = time.Hour
)

// DefaultTimes derives all intervals and limits from the lease.
func (c Config) DefaultTimes() Config {
	c.RenewEvery = c.Lease / 8
	c.CeaseAfter = c.Lease * 6 / 10
	c.AnsweredEvery = AnsweredInterval(c.RenewEvery, c.CeaseAfter)
	c.KillMargin = min(max(c.Lease/10, 50*time.Millisecond), c.Lease/5)
	c.Stagger = max(c.Lease/16, 15*time.Millisecond)

	return c
}

// AnsweredInterval returns 1.6 times RenewEvery. With a very short lease it is up to twice that, because then a renewal costs
// much more than its earlier answer is worth.
func AnsweredInterval(renewEvery, ceaseAfter time.Duration) time.Duration {
	const shortest = time.Second / 16

	return min(max(renewEvery*8/5, shortest), 2*renewEvery, ceaseAfter*4/5)
}

// Validate returns an error that names every invalid setting.
func (c Config) Validate() error {
	var broken []error
	want := func(holds bool, format string, args ...any) {
		if !holds {
			broken = append(broken, fmt.Errorf(format, args...))
		}
	}
	want(c.Lease > 0 && c.Lease <= longestLease, "lease: %v, want more than 0 and at most %v", c.Lease, longestLease)
	want(c.DriftPermille >= 0 && c.DriftPermille <= maxDriftPermille, "drift: %d permille, want 0 to %d", c.DriftPermille, maxDriftPermille)
	want(c.RenewEvery > 0 && 2*c.RenewEvery <= c.CeaseAfter,
		"renewals every %v, want at least two before ceasing after %v", c.RenewEvery, c.CeaseAfter)
	want(c.AnsweredEvery >= c.RenewEvery && c.AnsweredEvery <= 2*c.RenewEvery,
		"answered renewals every %v, want at least the interval of %v and at most twice that", c.AnsweredEvery, c.RenewEvery)
	want(c.CeaseAfter < c.masterLease(c.Lease)-c.KillMargin,
		"ceasing after %v, want it before the kill margin of %v in the lease of %v", c.CeaseAfter, c.KillMargin, c.Lease)
	want(c.KillMargin > 0, "kill margin: %v, want more than 0", c.KillMargin)
	want(c.Stagger > 0, "stagger: %v, want more than 0", c.Stagger)
	want(c.RestartGrace == 0 || c.RestartGrace >= c.Lease && c.RestartGrace <= longestLease,
		"restart grace: %v, want 0 or between the lease of %v and %v", c.RestartGrace, c.Lease, longestLease)
	want(c.FlapLimit >= 0 && (c.FlapLimit == 0 || c.FlapWindow > 0), "flap limit: %d in %v", c.FlapLimit, c.FlapWindow)
	want(c.FenceWindow >= 0, "fence window: %v, want at least 0", c.FenceWindow)
	want(len(c.Hash) <= MaxHash, "hash of %d bytes, want at most %d", len(c.Hash), MaxHash)
	want(len(c.Nodes) > 0 && len(c.Nodes) <= MaxNodes, "%d nodes, want 1 to %d", len(c.Nodes), MaxNodes)
	want(slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.ID == c.Self }), "node %q is not in the node table", c.Self)
	want(slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.Vote }), "no node has a vote")
	seen := map[NodeID]bool{}
	for _, node := range c.Nodes {
		want(node.ID != "" && len(node.ID) <= MaxName && !seen[node.ID],
			"node %q: want a name that occurs once, of at most %d bytes", node.ID, MaxName)
		seen[node.ID] = true
	}

	return errors.Join(broken...)
}

// node returns an entry of the node table.
func (c Config) node(id NodeID) (Node, bool) {
	i := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.ID == id })
	if i < 0 {
		return Node{}, false
	}

	return c.Nodes[i], true
}

func (c Config) isFenceable(id NodeID) bool { return slices.Contains(c.Fenceable, id) }

// founder returns the node that founds the cluster: the first eligible voter of the table, or else the
// first eligible node.
func (c Config) founder() NodeID {
	eligible := NodeID("")
	for _, node := range c.Nodes {
		if node.Eligible && node.Vote {
			return node.ID
		}
		if node.Eligible {
			eligible = cmp.Or(eligible, node.ID)
		}
	}

	return eligible
}

// Options are the arguments of [New].
type Options struct {
	Config Config
	// State is the saved state, or nil if there is none or it is damaged.
	State *State
	// Lease is the mastership that this node held before the agent restarted in the same boot, or zero. If
	// it has ended by Now, the first step loses it.
	Lease Lease
	// AttendedUntil is what [Machine.AttendedUntil] last returned with that lease, or 0.
	AttendedUntil Instant
	// DemoteStarted reports that the demote of that mastership had begun. Vice is the vice that it had named.
	DemoteStarted bool
	Vice          NodeID
	// ViceLease is what ViceLease returned before the agent restarted in the same boot.
	ViceLease Lease
	// FenceRight is the same for FenceRight.
	FenceRight Lease
	// Serving reports that services of that or an older mastership may still run.
	Serving   bool
	Readiness Readiness
	// Left reports that the node has left the cluster until JoinRequested.
	Left bool
	// KnewMaster reports that the last agent of this boot has known a master, so that this node was not off (record_inquiry.go).
	KnewMaster bool
	Now        Instant
	// MinTerm is a term that this node has already sent, whatever State contains.
	MinTerm Term
	// FirstRound must be above all rounds of earlier processes of this boot, such as the time of the lease
	// clock. FirstSerial must be above all serials of earlier processes, such as the time of day.
	FirstRound  Round
	FirstSerial uint64
	// NewVoter and NewCluster are random numbers above 0, which a node without a State uses.
	NewVoter   VoterID
	NewCluster ClusterID
	// CountsSaves lets the nodes notice a restored state. The owner must save all of State, and FirstSerial must be the time of day.
	CountsSaves bool
	// Boot identifies the boot to which Now belongs, or is 0 if that is unknown.
	Boot uint64
	// Decode returns the clauses of Value.Data. It must depend on nothing else. Without it no value has any.
	Decode func(data string) Clauses
	// HasSealedValues means that Value.Data is encrypted, so that it does not match its digest. Such a node must not be eligible.
	HasSealedValues bool
}
