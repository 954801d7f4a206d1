package sim

import (
	"fmt"
	"strings"
)

// RareState is a rare state in which a protocol of this kind could fail. A run that does not reach all of
// them tests too little.
type RareState uint8

// Rare states.
const (
	RareVoteAfterLease        RareState = iota // a voter supports another node after its promise to a master has expired
	RareTwoCandidates                          // there are two candidates at the same time
	RareSplitVote                              // a term has votes for two nodes and no master
	RareLateVote                               // a vote arrives for a candidate that has given up
	RareOldTermRenewed                         // a voter of a failed candidate answers a renewal of a lower term
	RarePromisedRenewed                        // a restarted voter answers the master that has its promise
	RareRestartWaits                           // a restarted voter rejects a candidate because of a saved promise
	RareReleasedByCandidate                    // a voter learns of a release only from the candidate
	RareMastershipKept                         // a ceasing master continues
	RareTooLate                                // a quorum answers after the start of the demote
	RareStalled                                // an agent continues after the end of its lease, while members run
	RareOneWay                                 // a quorum receives the messages of a master, but no reply arrives
	RareFenced                                 // an operator confirms that a node is off
	RareGrace                                  // voters give a long promise for a planned restart
	RareGraceKept                              // a master keeps its role after a restart longer than a lease
	RareTightBound                             // a mastership begins within 1 % of a lease after the end of the last one
	RareRoleKept                               // an agent restarts within its lease
	RareRecordOver                             // an agent restarts after its lease, with the saved lease
	RareReleaseAfterRestart                    // a restarted node without a lease releases its old term
	RareRefusedUnproven                        // a voter without a record rejects a request
	RareReset                                  // an operator lets a node without a record found the cluster
	RareRefusedPromised                        // a candidate is rejected for a promise to another node
	RareRefusedVoted                           // a candidate is rejected for a vote in the same term
	RareRefusedTerm                            // a request of an old term is rejected
	RareRefusedServing                         // a voter rejects a request while services of its mastership run
	RareUnsaved                                // a state file cannot be written
	RareHandedOver                             // a handover reaches the successor
	RareReleasedWithoutTarget                  // a release names no successor
	RareLeft                                   // a node leaves
	RareKilled                                 // members are killed before the end of the lease
	RareGuard                                  // the guard kills members
	RareViceElected                            // the vice is elected after the loss of the master
	RareOtherElected                           // a node other than the vice is elected
	RareUnfitVice                              // a master dismisses a vice that has faults
	RareReplay                                 // an old message is replayed
	RareReplayEarlierProcess                   // a message from before the restart of its sender arrives
	RareMidStepFault                           // a process is paused or ended between the actions of a step
	RareNonVoterElected                        // a node without a vote is master
	RareDriftMaster                            // a master has another configuration than other nodes
	RareQuick                                  // a mastership is shorter than a lease
	RareLateVoter                              // a voter answers after a pause longer than a promise
	RareRefusedRecord                          // a request with an older record is rejected
	RareFounded                                // a node founds a cluster without an operator
	RareNewVoter                               // a node starts without its state file, as a new voter
	RareWiped                                  // a state file is lost while the agent runs
	RareMajorityLost                           // most disks are lost at the same time
	RareNoQuorumLeft                           // no quorum is left after the faults, and an operator founds the cluster again
	RareTwoClusters                            // a wrong statement of an operator causes two masters
	RareSameTerm                               // masters of two clusters have the same term number
	RareForgot                                 // a node forgets its cluster
	RareLeftovers                              // a former master's agent starts without saved lease and saved state
	RareGraceUnused                            // a planned restart is granted but does not happen
	RareLeftInOrder                            // a node leaves after the master has allowed it
	RareTableLonger                            // a node table grows
	RareTableShorter                           // a node table shrinks
	RareVoterAdded                             // a voter is added to the record
	RareVoterRemoved                           // a voter is removed from the record
	RareRemovedByOperator                      // an operator removes a voter
	RareSecondVote                             // the master of two voters has two votes
	RareOwnVoteGone                            // a master without a vote changes the record
	RareViceLeaseMoved                         // another node gets the lease of the vice
	RareViceLeaseKept                          // a vice keeps its lease under a new master
	RareSaveLanded                             // a save that has failed or was interrupted is on disk
	RareDraftWithdrawn                         // a saved change that no other node knows is replaced
	RareDraftResumed                           // an agent restarts as master with such a change
	RareAnswerHeld                             // a vote or promise waits for a save
	RareCaretaker                              // a caretaker is elected
	RareWritten                                // a client's write is committed
	RareWriteInherited                         // a later master commits a write
	RareWriteBuried                            // a write that a second node has saved is never committed
	RareConflict                               // a proposal comes too late
	RareOlderValue                             // a candidate is rejected for its value
	RareOldNodes                               // the first write waits for an upgrade
	RareCalmMaster                             // a majority has a master without the minority
	RareCalmWrite                              // a majority without a qualified node writes
	RareInherited                              // one of two voters goes on alone after a resignation
	RareReturnedEarly                          // fenced nodes start together
	rareRejected                               // a listed node answers that it does not list the sender
	rareRemovedHeir                            // a removed node answers that it has taken over
	// RareExceptLeft and the following are the exceptions to L4 (calm.go).
	RareExceptLeft
	RareExceptLost
	RareExceptChange
	RareExceptNotAdded
	RareExceptUnlisted
	RareExceptNoCandidate
	RareExceptNoCluster
	RareExceptOldRelease

	// RareTakeover and the next ones need a plan with fence devices.
	RareTakeover
	RarePowerOffCanceled
	RarePowerOffLate
	RareFencedNodeBooted
	RareStuckPoweredOff
	RareFinaleTakeover
	RareFinaleDeadLink
	RareFinaleAlone
	RareFinaleRestart
	// RarePaused and the following occur only in plans with pauses (pause.go).
	RarePaused
	RarePauseKept
	RarePauseInherited
	RarePauseVoided
	RareResumeMissed
	RarePauseWaived
	RarePausedVoters
	RarePausedAlone
	rares
)

func rareNames() [rares]string {
	return [rares]string{
		"vote after the end of a lease", "two candidates at once", "split vote", "late vote for a failed candidate",
		"renewal of a lower term answered", "restarted voter renews its promise", "restarted voter makes a candidate wait",
		"release known only from the candidate", "ceasing master continues", "answer after the start of the demote",
		"stall longer than the lease", "master isolated one way", "fenced", "promise for a restart", "role kept by that promise",
		"within 1 % of the bound", "role kept over a restart", "lease over at the restart", "old term released at the restart",
		"voter without a record refuses", "founded by an operator",
		"candidate refused for a promise", "candidate refused for a vote",
		"old term refused", "refused while services run", "state file not written", "handed over", "released without a successor", "left",
		"killed in time", "killed by the guard", "vice elected", "another than the vice elected", "change of master delayed",
		"old message replayed", "message of an earlier process", "interrupted within a step", "master without a vote",
		"master with another configuration", "mastership shorter than a lease", "answer after a long pause",
		"older record refused", "cluster founded", "lost disk is a new voter", "disk lost under the agent", "majority of the disks lost",
		"no quorum left", "two masters after a wrong statement", "two masters of the same term number", "cluster forgotten",
		"boot state lost with the lease record", "long promise not needed", "left in order", "node table longer",
		"node table shorter", "voter added", "voter removed", "voter removed by an operator", "second vote of a master",
		"record changed by a master without a vote",
		"lease of the vice moved", "lease of the vice kept under a new master",
		"failed or interrupted save on disk", "saved draft withdrawn", "saved draft resumed", "answer waits for a save", "caretaker elected",
		"write committed", "write committed by a later master", "replicated write buried", "proposal too late", "older value refused",
		"first write waits for an upgrade", "master without the minority", "write without a qualified node",
		"heir of a resigned voter", "fenced nodes return early",
		"rejected by a listed node", "removed node has taken over",
		"no master: votes returned at a graceful leave", "no master: votes lost with their state files",
		"no master: master lost during a change of the voters", "no master: listed voters not added yet",
		"no master: votes of nodes that are no listed voters", "no master: no eligible node", "no master: cluster not founded",
		"no master: upgrade not complete",
		"takeover after a power-off", "power-off canceled", "power cut after the cancellation", "fenced node boots before the takeover",
		"stuck node powered off",
		"takeover in time", "both boot behind a dead link", "write without the successor", "restart without a power-off",
		"pause committed", "role kept by a pause", "master elected again in its pause", "pause voided by an operator", "resume missed",
		"pause waived", "voters change in a pause", "paused master goes on alone",
	}
}

// String returns the name.
func (r RareState) String() string {
	if r < rares {
		return rareNames()[r]
	}

	return word(int(r), nil)
}

// Tally counts how often each rare state was reached.
type Tally [rares]uint64

func (t *Tally) met(r RareState) { t[r]++ }

// Add adds another tally.
func (t *Tally) Add(other *Tally) {
	for i := range t {
		t[i] += other[i]
	}
}

// Missing returns the rare states that were never reached, other than the exceptions to L4.
func (t *Tally) Missing() []RareState {
	var missing []RareState
	for i, count := range t[:RareExceptLeft] {
		if count == 0 {
			missing = append(missing, RareState(i))
		}
	}

	return missing
}

// String returns a table with one line for each rare state.
func (t *Tally) String() string {
	var text strings.Builder
	for i, count := range t {
		fmt.Fprintf(&text, "%12d × %s\n", count, RareState(i))
	}

	return text.String()
}
