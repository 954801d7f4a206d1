package election

import "time"

// Kind is the kind of a message. The zero value is unknown.
type Kind uint8

// Kinds of messages. Each request is followed by its reply.
const (
	KindUnknown      Kind = iota
	KindPreVote           // asks whether the receiver would vote for the sender
	KindPreVoteReply      //
	KindVote              // asks for a vote
	KindVoteReply         //
	KindRenew             // a renewal of the master, asks for a new promise
	KindPromise           //
	KindRelease           // the sender never acts in this term again, so promises for it end
	KindProbe             // sends the sender's state and asks for the receiver's
	KindReport            //
)

func kindNames() []string {
	return []string{"unknown", "pre-vote", "pre-vote-reply", "vote", "vote-reply", "renew", "promise", "release", "probe", "report"}
}

// String returns the name.
func (k Kind) String() string { return enumText(k, kindNames()) }

// sender returns the identity of the sender.
func (m Message) sender() Identity { return Identity{Node: m.From, Voter: m.Voter} }

// Refusal is the reason of a rejection. The zero value means that the request was granted.
type Refusal uint8

// Reasons of a rejection.
const (
	RefusalNone      Refusal = iota
	RefusalPromised          // the voter has promised to support another node, for Remaining
	RefusalTerm              // the term is not above those that the voter knows
	RefusalVoted             // the voter has voted for another node in this term
	RefusalHash              // the configurations differ; it keeps its number, but no node with a record sends it
	RefusalCandidate         // the candidate is not qualified
	RefusalUnproven          // the voter has no record
	RefusalServing           // services of the voter's own mastership, or of the last one, still run
	RefusalAway              // the voter has left the cluster
	RefusalUnsaved           // the voter cannot write its state file
	RefusalRecord            // the sender's record or value is older than the voter's; Votes contains the record
)

func refusalNames() []string {
	return []string{"none", "promised", "term", "voted", "hash", "candidate", "unproven", "serving", "stands-by", "unsaved", "record"}
}

// String returns the name.
func (r Refusal) String() string { return enumText(r, refusalNames()) }

// Progress is the progress of the master's init. Every renewal contains it.
type Progress struct {
	// Reached is the highest init level reached. It is valid if Started is set.
	Reached int16
	Started bool
	// Complete reports that init has ended, Ready that the services are ready for use.
	Complete, Ready bool
	// Restarts and RestartRank are the master's levels.PrimaryRestarts.
	Restarts    uint32
	RestartRank uint8
}

// Readiness is what a node reports to the election.
type Readiness struct {
	// Qualified reports that the node may get a role, Up that its init is complete.
	Qualified, Up bool
	// Faults ranks the node's faults. A node with a lower number is preferred (vote_fitness.go).
	Faults uint8
	// InBackoff reports that only a back-off keeps the node from being qualified.
	InBackoff bool
	// IsStale reports that the node's data are too old for readers, so that it declines the lease of the vice.
	IsStale bool
}

// Message is a message between two nodes. The kind determines which fields are used; the others are zero.
// MasterChanges is shared between copies and must not be modified.
//
// Messages may be late, lost or repeated. Term and round make an outdated message harmless.
type Message struct {
	Kind     Kind
	From, To NodeID
	// IsVersion1 marks a received message in version 1 of the format, which gets no answer (vote_version1.go).
	IsVersion1 bool
	// Voter, Cluster and Record describe the sender.
	Voter   VoterID
	Cluster ClusterID
	Record  RecordNumber
	// Term is the term of the request, also in its reply. In a probe or report it is the highest term in
	// which the sender has voted.
	Term Term
	// Round is the number of the request, also in its reply.
	Round Round
	// Serial rises with each message of a sender, also across restarts. It shows which message about the
	// sender is the newest.
	Serial uint64
	// Hash identifies the sender's configuration.
	Hash string
	// Readiness describes the sender.
	Readiness Readiness

	// Refusal is the reason of a rejection. Remaining is the time after which to try again, or Endless. A probe or
	// report may state RefusalServing (vote_lastmaster.go), and a report RefusalRecord (record_inquiry.go) or RefusalUnsaved.
	// In a report, Remaining is how much longer the sender counts Master as present (statement_missing.go).
	Refusal   Refusal
	Remaining time.Duration
	// MasterTerm is the highest elected term that the sender knows, and Master its master. In a reply to a
	// vote or pre-vote, MasterTerm is the highest term in which the sender has voted.
	MasterTerm Term
	Master     NodeID
	// Unproven reports that the sender has no record, so its vote does not count.
	Unproven bool

	// Lease is the length L of the promise that a vote or renewal asks for.
	Lease time.Duration
	// Released, in a vote, is the term that its master has released to the candidate. In a renewal it is 0
	// or the term of the renewal. The latter shortens the longer promise of a planned restart to the normal
	// length.
	Released Term
	// Target, in a release, is the successor, or empty.
	Target NodeID
	// Vice, in a renewal, is the node that the master has named.
	Vice     NodeID
	Progress Progress
	// Votes are the voters of Record, in a renewal and in a rejection of an older record.
	Votes []VoteShare
	// Received, in a renewal to the vice, is the serial of the newest message that the master has received from it. It extends the
	// vice's lease; 0 does not. HasViceLease, in an answer, reports that the sender has that lease.
	Received     uint64
	HasViceLease bool
	// ViceBound, in a renewal, probe, report or reply to a vote, is State.ViceBound of the sender.
	ViceBound time.Duration
	// Echo, in a promise, is a number that the master returns in its next renewals, or 0. Such a renewal cannot be a late one
	// from before the start of the voter's process.
	Echo uint64
	// Leaving reports that the sender is about to leave gracefully. MayLeave, in a renewal, allows the
	// receiver to leave.
	Leaving, MayLeave bool
	// Features is what the sender's release can do; see [Features].
	Features uint8
	// Stamp is that of the sender's value. In a granted promise it is, like Record, what the sender has on disk.
	// Committed reports that the value is committed.
	Stamp     Stamp
	Committed bool
	// Caretaker, in a request, reports that the sender wants no role (register_caretaker.go).
	Caretaker bool
	// Window, in a renewal, is the length of the successor's right; 0 ends that right. Extends is to the right what Received is to
	// the lease of the vice. Right, in a promise, is the state of the sender's right.
	Window  time.Duration
	Extends uint64
	Right   RightState
	// PauseLeft, in a promise, is how long the pause in the value of Stamp still binds the voter. In a renewal it is the rest of the
	// master's count. MasterIsOff passes on that the master of Record is retired (fence_retirement.go).
	PauseLeft   time.Duration
	MasterIsOff bool
	// Resignation, in the answer to a probe, asks the receiver to retire the sender.
	Resignation Resignation
	// Summary, in a renewal, is what the master knows of its services and of the nodes. It serves only the status: the owner
	// sets and reads it, the machine does neither. A message that would be too long for a datagram is sent without it.
	Summary string
	// SummaryCause continues Summary, whose form has no room for more. It is left out first.
	SummaryCause string
	// MasterChanges, in a renewal, are the ages of the unplanned changes of master, the newest first.
	MasterChanges []time.Duration
	// Marks show whether the sender or the receiver was restored.
	Marks Marks
}

// MaxChanges limits Message.MasterChanges.
const MaxChanges = 16
