package machine

import "github.com/cssc-ha/cssc/levels"

// recoveryPart is all that runs, operations and callbacks ask of the files of the recovery in this package, or tell them. They call it
// through [Machine.recovery], and a test forbids any other way, so that they can be read without it. If nothing fails, no call changes the
// course of a sequence.
type recoveryPart interface {
	// The recovery takes its steps between those of a run. Each result says whether it has done something.

	handleFailedMembers() bool // restarts a unit or moves the role, while no run is in progress
	retreat() bool             // gives the role back in the middle of a start as master
	handleStall() bool         // works beside a run that waits for it
	trackComponents()          // times the required components that are absent

	// A run asks before it starts something, because a failed or stopped unit may forbid that.

	stallReason() string                                        // why the callbacks of the level must wait
	deferBlocked(target levels.Target, units []string) []string // the units that may start; the recovery takes over the others

	// It reports the results of its participants. Without an explicit on_failure, the recovery decides what follows.

	noteResult(p *ParticipantState, member levels.Member) levels.Member // fails a skipped start that clients would miss
	noteFailure(p *ParticipantState)                                    // may replace the policy
	recoversStart(p *ParticipantState) bool                             // whether it does so
	notePassed(p *ParticipantState)                                     // the run has continued without the participant
	reportEnded(member levels.MemberView)                               // a program has not come back
	notePromoteFailure(run *RunState, role levels.Role, reason string)  // starts the back-off

	// A service that does not stop is killed, so that the role can move.

	hungUnitStages(run *RunState) []Stage                // kills the hung units before a demote
	killOverdue(i int) bool                              // kills a unit at its deadline, instead of failing it
	noteKilled(ev TaskFinished)                          // the result of that
	noteForcedStop(p *ParticipantState, hasStopped bool) // the result of the last attempt to stop it

	// The recovery remembers changes of the role, so that a failover is not repeated in vain.

	noteRun(run *RunState)
	noteMasterReady()
	noteOperation(ev OperationRequested)
	obsoleteMoveReasons(ev OperationRequested) []levels.Problem // refuses its own switchover if the fault has ended

	// A sync starts units outside a run, for a restart or for an operator. Its tasks get their results and deadlines like those of a run.

	syncs() (all []*SyncState)
	selectSync(matches func(*SyncState) bool) bool
	extendSync(task *Task, ev TaskProgressed)
	syncFinished(ev TaskFinished)
}

func (m *Machine) recovery() recoveryPart { return m }
