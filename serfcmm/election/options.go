package election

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
	// KnewMaster reports that the last agent of this boot has known a master, so that this node was not off (inquiry.go).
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
	// SavesInBackground means that the owner performs the actions of a step at once, and answers each Result.Persist
	// later, with Persisted or PersistFailed. Agent and witness set it. Without it, the owner saves before it performs the actions, and
	// reports only a failure, with its next step.
	SavesInBackground bool
	// CountsSaves lets the nodes notice a restored state. The owner must save all of State, and FirstSerial must be the time of day.
	CountsSaves bool
	// Boot identifies the boot to which Now belongs, or is 0 if that is unknown.
	Boot uint64
	// Decode returns the clauses of Value.Data. It must depend on nothing else. Without it no value has any.
	Decode func(data string) Clauses
	// HasSealedValues means that Value.Data is encrypted, so that it does not match its digest. Such a node must not be eligible.
	HasSealedValues bool
}
