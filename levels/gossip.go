package levels

// WithoutRole begins the problem of a node on which units of a role run that the node does not have.
// Such a node can take over a role.
const WithoutRole = "units run without their role: "

// TakesNoRole begins the problem of a node that lacks a prerequisite of a role, such as its guard.
const TakesNoRole = "takes no role: "

// MaxGossipProblem is the maximum size of GossipState.Problem in bytes.
const MaxGossipProblem = 64

// StillRuns begins the Problem of a node that could not stop units of an ended mastership.
const StillRuns = "still runs "

// FailedMemberProblem begins the GossipState.Problem of a node with a member that failed after its
// start. Such a node can still take over a role. Release 0.7 decides by this text, so it must stay.
const FailedMemberProblem = "failed: "

// GossipState is what a node publishes about itself by gossip. It may be outdated, so no
// vote or lease depends on it.
type GossipState struct {
	Node  NodeID
	State NodeState
	Role  Role
	Term  Term
	// Reached is the highest init level reached. It is valid if InitStarted is set.
	Reached     Level
	InitStarted bool
	Qualified   bool
	// ConfigHash identifies the configuration, Version the program, and Incarnation the boot.
	ConfigHash, Version, Incarnation string
	// Fingerprint lets config.Differences name the settings in which two nodes differ.
	Fingerprint string
	// FileDigest is config.SharedDigest of the loaded cssc.toml.
	FileDigest string
	// Operation, OperationID and Step describe the operation in progress; Operation is unknown if
	// there is none. Step has at most MaxGossipStep bytes.
	Operation   OperationKind
	OperationID OperationID
	Step        string
	// Failures is OperationView.Failures of the shutdown by which the node has left, in at most MaxGossipFailures bytes. It is
	// not sent during an operation.
	Failures string
	// RunningLevel is the level that the node is running; its Sequence is SequenceUnknown if there
	// is none. During init, it is set only while the run is held.
	RunningLevel Position
	// Problem is a short text such as "held: naming failed".
	Problem string
	// ProblemKind is the kind of Problem.
	ProblemKind ProblemKind
	// Faults are the reasons why the node is not fit for service; Unpack reads them.
	Faults   PackedFaults
	Standing Standing
	// SilentPaths are the networks on which the messages of other nodes do not arrive. Package serfcmm sets it.
	SilentPaths PackedPaths
	// Findings encodes the closed ports and lagging cluster states that the node has found, also those of other nodes, and
	// then its own failed hooks and routes.
	Findings string
	// Membership is zero for a node without a cluster.
	Membership Membership
	// InBackoff means that promote has failed on the node and that it takes no role for now.
	InBackoff bool
	// StillServing means that units of a mastership that has ended could not be stopped. Problem names them.
	StillServing bool
	// Alive means that the gossip protocol considers the node alive. The receiver sets it.
	Alive bool
	// Left means that the node left the cluster on purpose. The receiver sets it.
	Left bool
	// ResolvedIP is NodeView.ResolvedIP. The receiver sets it.
	ResolvedIP string
}

// MaxGossipStep is the maximum size of GossipState.Step in bytes.
const MaxGossipStep = 24

// MaxGossipFailures is the maximum size of GossipState.Failures in bytes. It takes the room of the operation.
const MaxGossipFailures = 48
