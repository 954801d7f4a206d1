package advice

// The forms of an operator's statement, and the conditions under which it destroys no data. No other package words these commands.
const (
	failoverFenced = "cssc failover --fenced %s"
	failoverLoss   = "cssc failover --accept-data-loss"
	failoverBoth   = "cssc failover --accept-data-loss --fenced %s"
	ResetVoter     = "cssc voter reset"
	FailoverLast   = "cssc failover --last-resort"
	NothingElse    = "nothing else helps"
	WayOut         = "only if %s, run%s: %s"
	IsOff          = "%s is off and stays off"
	AreOff         = "%s are off and stay off"
	WasReplaced    = "the former %s is off or was reinstalled"
	AcceptsLoss    = "you accept that acknowledged writes may be lost"
)

// Messages that name a statement.
const (
	SilentSuccessor          = "%[1]s is unreachable and may take over for another %[2]v; wait, or only if %[1]s is off, run on the master: cssc failover --fenced %[1]s"
	InSyncNodesWiped         = "it is not in sync, and the nodes that were have lost their state files; last in sync: %s; run on the node with the best copy of the data: %s"
	InSyncNodeAnswers        = "it is not in sync: acknowledged writes may be only on %s; %s answers, so first see what keeps it from the role: cssc explain %[2]s; only if that data is gone for good, run: %s"
	InSyncCopy               = "its files are a copy, perhaps from a backup, and %s may have newer data; start that node, or if its data is gone for good, run: %s"
	InSyncNodesSilent        = "it is not in sync: acknowledged writes may be only on %s; if that data is gone for good, run: %s"
	FoundingLosesData        = "%s; bring the other nodes back, or, to continue with the data of this node, run: %s"
	TableLacksMaster         = "%[1]s has another configuration, and its last master %[2]s is not listed here; give both nodes the same cssc.toml, and repeat the command"
	ResetElsewhere           = "%s has a record of the voters and can give this node a vote as master; if it has no quorum, run there: cssc voter reset%s"
	ForgetElsewhere          = "%s has a record of the voters, but cannot be the master itself; if all eligible nodes have lost theirs, run there: cssc voter forget"
	LongPromise              = "%s may not vote for another %v: it promised that to %s for a planned restart or a longer lease; only if %[3]s is off and stays off, run on %[1]s: cssc failover --fenced %[3]s"
	ResetIfLast              = "; if no other node is left, run: " + ResetVoter
	ResetIfOff               = "; if they are off and stay off, run: " + ResetVoter
	OnlyOperatorProvesStop   = `if %[1]s fails as master, no node takes over until it returns, or until you run "cssc failover --fenced %[1]s"; for an automatic takeover, add a [[fence]] entry for it or set watchdog`
	StopNeedsOperator        = `a dead master then needs a fence device, a watchdog, or "cssc failover --fenced NODE"`
	ApplyWithoutPausedMaster = "%w: the cluster is paused, and its master %s does not answer; bring it back, or only if it is off and stays off, run: cssc failover --fenced %[2]s"
	PausedMasterSilent       = "%w: the master %s does not answer; start its agent or repair the network; only if it is off and stays off, run: cssc failover --fenced %[2]s"
	TwinLags                 = "%w, and %[2]s has not saved the cluster state; bring it back, or only if %[2]s is off and stays off until it reaches this cluster, run on the master: cssc failover --fenced %[2]s"
	WaitsForOthers           = "%w: the master waits for %s; only if that is off, run: %s"
	ReturnNeedsVoters        = "%s%s cannot become master after this while there is no answer from %s; only if that is off and stays off, run %s on %[2]s: cssc failover --fenced %[5]s"
	JoinFromOther            = "cssc shutdown --noboot && cssc voter forget && cssc start" // the shutdown comes first, because a master does not forget its cluster
	SalvageAfterLoss         = "the cluster waits for the copy on %s; if that is gone for good, first run: cssc failover --accept-data-loss"
	DamagedStateFile         = "check the disk, then remove the file; if this node does not vote: cssc voter reset"
	WhenSureOff              = "when you are sure that it is off: cssc failover --fenced %s"
	LockByForce              = "cssc lock --force %s"
	onlyCopy                 = "no other node can run the services with all data, so repair this one; only if that is impossible, give up its last writes: "
	OnlyCopyLock             = onlyCopy + "%s, then on %s: " + failoverLoss
	OnlyCopySwitchOff        = onlyCopy + "switch it off, then on %s: " + failoverBoth
	CannotHandOver           = "this node cannot hand over, because it cannot reach %[1]s; repair the network, or switch this node off, then on %[1]s: cssc status"
)

// The other reasons and refusals of the election.
const (
	FenceDevicesUnchecked = "the fence devices of %s have not passed their check on %s (cssc fence list)"
	PowerOffUnconfirmed   = "no device has confirmed that %s is off; this node tries again while it may; see: cssc fence history"
	OfOtherCluster        = "it belongs to another cluster; to see what to do: cssc status"
	ForgetFirst           = "first run here: cssc voter forget; then "
	RemovedByTwin         = "%s has removed this node; to add it again, " + ForgetFirst + "run there: cssc node add %s=ADDRESS"
	Refounded             = "an operator has founded a new cluster while this node was off; to join it, see that it has a master, then on %s: cssc merge"
	RefoundedAndLeft      = "another cluster has replaced that of this node, and %s has left it since"
	MasterBehindCut       = "this node does not hear the master %s, but %s still does; repair the network between this node and %[1]s; to see whether it serves, run on %[1]s: cssc status"
	LossNotNeeded         = "%s is in sync and can take over without a loss; if it does not, run there: cssc status"
	PausedMasterIdle      = "the cluster is paused, and %s does not take its role; to let another node take over, run: cssc resume"
	Rejected              = "%s runs and rejects this node, so the cluster may have continued without it; if this node was removed, run here: systemctl disable --now cssc-agent; otherwise give %[1]s the keyring and cssc.toml of the cluster, or stop what listens on its port"
	OutdatedKeys          = "%s has other keys and a newer record of the voters, so the cluster has continued without this node; if this node was removed, run here: systemctl disable --now cssc-agent; otherwise copy the keyring of %[1]s to this node, then run: cssc reload%[2]s"
	StateUnfetched        = "%s has a newer cluster state, which this node cannot fetch; repair the network, or switch %[1]s off and run: %s"
	LockMasterFirst       = "%s is the master; if it cannot serve, first run: cssc lock --force %[1]s; if that is refused, switch it off"
	UnlockFirst           = "this node cannot be the master: %s; if it is locked, first run: cssc unlock; for any other cause, run: cssc status"
	ProbeUntested         = "no probe has found an address of the master yet; to see why, run on %s: cssc status"
	AddressOccupied       = "%s is unreachable, but the master's address answers, so this node waits; check the link and the firewall between the nodes; if clients get no answer, run on %[1]s: cssc lock --force"
	AskThere              = "to see what to do, run on %s: cssc status"
	InSyncNodeStands      = "it is not in sync: acknowledged writes may be only on %s; %s answers, so first see what keeps it from the role: cssc explain %[2]s"
	LastResortFailed      = "this node has not started the master role: %s; to find the cause: cssc explain"
	StatusThere           = "; run there: cssc status"
)

// Commands that several messages name.
const (
	Start       = "cssc start"
	Sync        = "cssc sync"
	Status      = "cssc status"
	Doctor      = "cssc doctor"
	Explain     = "cssc explain"
	ExplainNode = "cssc explain %s"
	Unlock      = "cssc unlock %s"
	ListSets    = "cssc insync list"
	Token       = "cssc token"
	Merge       = "cssc merge"
	ApplyFile   = "cssc apply /etc/cssc/cssc.toml"
	EqualFiles  = "on the node with the correct file, run: " + ApplyFile
)

// Obstacles to an operation.
const (
	Retry                   = "cssc sequence retry"
	SuccessorOfOtherCluster = "[other-cluster] " + OfOtherCluster + "\n{cssc status}"
	SuccessorLeft           = "[node-left] it has left the cluster; run there: {cssc start}"
	SuccessorLocked         = "[locked] it is locked; run: {cssc unlock %[1]s}"
	SuccessorDiffers        = "[config-differs] its configuration differs%s; on the node with the right file, run: {cssc apply /etc/cssc/cssc.toml}"
	SuccessorBarred         = "[promote-failed] %s; wait, or fix the cause and run there: {cssc sequence retry promote}"
	SuccessorUninstalled    = "[config-not-installed] it %s; to find the cause: {cssc explain %[2]s}"
	SuccessorWithoutStandIn = "[stand-in-stopped] it %s; fix the cause, then run there: {systemctl start keepalived}"
	SuccessorTakesNoRole    = "it %s; run there: cssc doctor"
	SuccessorOutOfSync      = "[not-in-sync] it is not in sync for %s; if it has joined the replication, wait until it has caught up, see: {cssc insync list}"
	SuccessorLags           = "[state-lags] it does not catch up with the cluster state; to find the cause: {cssc doctor}"
	SuccessorLessFit        = "[node-unfit] it is less healthy than the master: %s; repair it, or use --force\n{cssc explain %[2]s}"
	SuccessorWithdrawn      = "[not-ready] it takes no role now, and gossip has not given the reason yet; run: {cssc explain %[1]s}, or, if it is locked: {cssc unlock %[1]s}"
	SuccessorReplicaUnfit   = "[replica-unfit] %s reports: %s; repair it, or use --force\n{cssc insync list}"
	SuccessorPortClosed     = "[no-answer] TCP connections to it fail; check that its agent runs and its port is open: {cssc doctor}"
	SuccessorNotJoined      = "[unit-detached] %s is not set up there; run there: %s"
	SuccessorLacksUnit      = "[unit-detached] %s is at no level there; run there: {cssc attach %[2]s --role %[3]s}"
	SuccessorLacksLevel     = "[unit-detached] %s is at no level there; run there: {cssc attach %[2]s --role %[3]s --level %[4]v}"
	SuccessorMeetsConflict  = "[address-conflict] it would not add the master's address, for which another machine answers too (%s); remove the address there"
	SuccessorFailedBefore   = "[promote-failed] the last promote to master failed there: %s; fix the cause, then run there: {cssc sequence retry promote}"
	ResumeFirst             = "[paused] the cluster is paused; first run: {cssc resume}"
	OperationHeld           = "it is held: %s; run: cssc sequence retry, skip or abort"
	StartFirst              = "[node-left] the node is down; run: {cssc start}"
	EndHoldFirst            = "[held] %v is held at level %v: %s; first run: {cssc sequence retry}, skip or abort\n{cssc sequence skip}{cssc sequence abort}"
	GroupsFirst             = "if the advice for another group accepts a loss of data, follow that first"
	NoMasterToSwitch        = "[no-master] this node is %v, and no master is known; run: {cssc explain}"
	UnknownNode             = "[unknown-node] %s is not in the node table; to list the nodes, run: {cssc node list}"
	AwaitReplication        = "[not-in-sync] %s; wait for the replication, see: {cssc insync list}"
	ViceUnfit               = "[node-unfit] %s; for its faults, run: {cssc explain %[2]s}; repair it, or use --force"
)

// Other refusals of the machines, and the results of their operations.
const (
	UpWithoutShutdown    = "is up again without a shutdown; for the reason: cssc log"
	AbortShut            = "abort shut: %w: shut cannot be undone; run: cssc sequence retry, or: cssc sequence skip"
	AbortDemote          = "abort demote: %w: the node has already lost the role; run: cssc sequence retry, or: cssc sequence skip"
	ShutdownEndedEarly   = "the shutdown of all nodes has ended early; for the reason, run: cssc operations"
	OtherSuccessor       = "%s, in term %d; for the reason, run: cssc explain %s"
	ViceNotReady         = "%s is the new vice but was not ready within %v%s; run: cssc status %s"
	MasterNotReady       = "%s is master in term %d but was not ready within %v%s; it may still become ready; run: cssc status %s"
	NoMasterSince        = ", and there has been no master since; for the reason, run: cssc explain"
	NoMasterInTime       = "no node became master within %v; for the reason, run: cssc explain"
	DeleteCheckpoint     = "; see which ones can be deleted: cssc checkpoint list"
	PlanOutdated         = `%w: the plan was made for generation %d of the configuration, and the cluster has generation %d now (%s); nothing was changed; see "cssc config history", then apply again`
	NoSet                = "%w: it has no in-sync set; to list the sets: cssc insync list"
	MasterAlwaysInSync   = "%w: %s is the master, which is always in sync; to hand over: cssc switchover"
	TooManySets          = "%w: %d components have an in-sync set, which is the limit; to delete one: cssc insync delete COMPONENT"
	ReplicaSilent        = "%w: the agent of %s does not answer the master; see: cssc status"
	KeyInUse             = "key %s encrypts on %s; to replace it, run: cssc keys rotate"
	PausedBy             = "%w: the cluster is paused by %s; first run: cssc resume"
	SetOfPair            = "%w: %w; if its service is gone: cssc insync delete COMPONENT"
	CheckpointsOfPair    = `%w: with two_node = "available" no service could save its checkpoint; see which ones exist: cssc checkpoint list`
	RemovalWithoutMaster = "%w: %s must stay: the cluster has no master, and would have no majority without %s; see why there is no master: cssc explain"
	RemovalLosesMajority = "%w: %s %s: without %s, the reachable voters would be no majority, because %s cannot be reached; first start %[6]s, or remove it: cssc node remove %[6]s; to leave the master without a successor: --force"
	NoSurvey             = "%s has not said which of its checks pass; repeat the command, or use --force"
	NotStarted           = "no start on %s: off, unreachable, or not stopped by a shutdown of all nodes; run there: cssc start"
	LockedByEarlierRun   = "an earlier rolling reboot has left it locked; repair it, and run: cssc unlock %s"
	GiveUpRolling        = "to give up: cssc reboot --rolling --cancel --force"
	CannotGiveUp         = "%v: %w: its coordinator %s runs version 0.7, which cancels only after the present node; wait, or upgrade %[3]s and repeat the command"
	HeldOn               = "%s (see: cssc explain %s)"
	LogindSilent         = "logind cannot be asked, so a plain reboot would not wait for the sequences: %s; run: systemctl restart systemd-logind"
	MasterAgain          = "%s became master again after its switchover; for the reason: cssc log"
	UnlockAfterRepair    = "; repair it, run \"cssc unlock %s\", and repeat the command"
	RemovalLosesData     = "acknowledged writes may be only on %s: no other node is in sync; see: cssc insync list"
	AddressUnanswered    = "the master no longer answers ARP or neighbor discovery for its address; check the switch ports of both nodes" + OrSwitchOver
	OrSwitchOver         = "; if clients get no answer, run: cssc switchover"
)

// Problems of the cluster, which internal/explain/diagnose finds in a status.
const (
	Held                = "[held] %v is held at level %v\n{cssc sequence retry %[1]v}{cssc sequence skip %[1]v}{cssc sequence abort %[1]v}"
	TargetStopped       = "[target-stopped] %s was stopped, but not by the agent; start it again with: {cssc sync}"
	Left                = "[node-left] this node has left the cluster; to rejoin: {cssc start}"
	NodeHeld            = "[held] %s is %s; details: {cssc explain %[3]s}"
	VotersUnresponsive  = "%d of %d voters are alive but do not answer vote requests; to find the cause: cssc doctor"
	NoQuorum            = "[no-quorum] no quorum: %s\n{cssc doctor}"
	UnlistedVoter       = "[unlisted-voter] %s has a vote but is not in the configuration; remove the vote with: {cssc apply /etc/cssc/cssc.toml}"
	OtherCluster        = "[other-cluster] %s belongs to another cluster, which may have its own master; to let it join this one, run on %[1]s: {" + JoinFromOther + "}"
	NoVoteAndOff        = "[not-joined] %s has no vote and has sent nothing since this agent started; start it; details: {cssc doctor}"
	NotJoined           = "[not-joined] %s has no vote and has sent nothing since this agent started; start it, or if it has never joined, run on %[1]s: {cssc join %[2]s}"
	DiffersFromMaster   = "[config-differs] this node and the master %s have different configurations (%s); on the node with the correct file, run: {cssc apply /etc/cssc/cssc.toml}"
	NodeDiffers         = "[config-differs] %s%s: its configuration differs (%s); on the node with the correct file, run: {cssc apply /etc/cssc/cssc.toml}"
	NoFailover          = "[no-failover] the cluster would not survive the loss of the master %s: %s; details: {cssc doctor}"
	Uninstalled         = "[config-differs] %s takes no new role: the agreed configuration is not installed there; to find the cause: {cssc explain %[1]s}"
	NetworkSilent       = "[network-silent] %s; to find the cause, run on these nodes: {cssc doctor}"
	AddNode             = "cssc node add %s"
	AddVoter            = "cssc node add %s --witness"
	Paused              = "[paused] %s; to end it: {cssc resume}"
	NotInSync           = "[not-in-sync] %s; details: {cssc insync list}"
	PrimaryUnfit        = "[replica-unfit] %s on the master %s reports: %s; details: {cssc insync list}"
	ReplicaUnfit        = "[replica-unfit] %s refuses a switchover to %s: %s; details: {cssc insync list}"
	ReplicaStale        = "[replica-stale] the copy of %s on %s is too old for readers; details: {cssc insync list}"
	NodeCannotRun       = "[unit-unstartable] %s cannot run %s: %s"
	RollingStopped      = "[rolling-stopped] the rolling reboot has stopped at %s, which stays locked; %s; to go on, repair that, run {cssc unlock %[1]s}, and repeat the rolling reboot"
	ShutdownDelayed     = "[inhibited] the shutdown waits for %s, which holds an inhibitor; to end it now, add --%v to: cssc shutdown --force\n{systemd-inhibit --list}"
	SetAside            = "[set-aside] %s on %s has set aside %s; it may have the only copy of some writes, so take what you need, then run on %[2]s: rm -r %[4]s"
	SetAsideOld         = "[set-aside-old] %s on %s has set aside %s; it is from before the upgrade, so take what you need, then run on %[2]s: rm -r %[4]s"
	ServiceDown         = "[service-down] %s; details: {cssc explain}"
	NodeSilent          = "[node-silent] no messages from %s: the node is down or unreachable; to repair or replace: {cssc explain %[1]s}"
	NodesSilent         = "[node-silent] no messages from %s: the nodes are down or unreachable; to repair or replace: cssc explain NODE"
	CheckInDoubt        = "[node-unfit] %s may be unhealthy: check %s has not passed since the start of its unit: %s; details: {cssc explain %[1]s}"
	NodeUnfit           = "[node-unfit] %s is unhealthy: %s; details: {cssc explain %[1]s}"
	UnitsStopped        = "[unit-stopped] %s and %d more were stopped, but not by the agent%s{cssc sync}"
	UnitStopped         = "[unit-stopped] %s was stopped, but not by the agent%s{%[3]s}"
	OrMoveRole          = "; or to switch over: cssc switchover"
	PackageManagerRuns  = "; a package manager is running"
	PackageUnconfigured = "; its package is not configured"
	WhenConfigured      = ` when "dpkg --configure -a" has finished the upgrade of its package; to start it without that: `
	WitnessUnreached    = "[no-witness] %s does not reach the witness %s; to see why, run there: cssc status"
	KeepCluster         = "to keep the cluster of %s and move %s into it, run on %[1]s: cssc merge"
	JoinByForce         = "cssc join %s --force"
	KeepClusterWithKeys = `to keep the cluster of %s, take the token that "cssc token" prints there, and run on %s: %s`
)

// Steps that cssc explain adds to a reason.
const (
	EndPause         = "when the work is done: cssc resume"
	EndLock          = "when the work is done: cssc unlock"
	MoveByHand       = "to switch over now: cssc switchover --to %s"
	ReviewCheck      = "if the check is wrong, correct it in cssc.toml; to see its output: cssc status"
	EndStop          = "to end this, start that service again, or keep it stopped on all nodes with cssc service stop; to find it: cssc service list"
	ExplainPeer      = "to see what it needs: cssc explain %s"
	EndWork          = "end that work with the tools of the service; or, to lose what it has not saved: systemctl kill --signal=KILL %s"
	ExtendPause      = "to extend it: cssc pause --for 1h"
	StartOrBoot      = "on %s: cssc start, or boot it"
	ReadLog          = "find out why masters are lost: cssc log"
	StartOrJoin      = "start it, or if it has never joined, on %s: cssc join %s"
	ClearFailedStart = "after a repair, run there: cssc sequence retry promote"
	RetryPromote     = "fix the cause, then run%s: cssc sequence retry promote"
	AddWitness       = "start the missing voters, or add a witness: cssc witness add NAME=ADDRESS"
	ReplaceNode      = "cssc node remove %[1]s; then: cssc node add %[1]s=ADDRESS; on the new machine, run the join that it prints; if name and address stay, it only needs the join from: cssc token"
	RetryRun         = "retry after fixing the cause:  cssc sequence retry %s"
	SkipRun          = "continue without what failed:  cssc sequence skip %s"
	AbortRun         = "end the run as failed:         cssc sequence abort %s"
	RaiseStartPeriod = "if it needs longer to answer, raise start_period of the check, as with: cssc service add %s --start-period 2m"
	StartService     = "cssc service start %s"
)

// Problems of a node, which the agent raises.
const (
	OrResume            = "; to end the pause: cssc resume"
	MemberFailed        = "[member-failed] %s of %s %s: %s; to find the cause: {journalctl -b -u %[5]s}; to start it again: {%[6]s}"
	KeepsFailing        = "[member-failed] on %s, %s fails again after each restart or failover; to find the cause, run there: {journalctl -b -u %[3]s}"
	ReloadFailed        = "[unit-warning] on %s, the last reload of %s has failed, so its next start may fail too; correct the cause and reload it again; to find the cause, run there: {journalctl -b -u %[3]s}"
	SliceHasNoProcess   = "%[1]s has no process, so its work has ended, or runs where a lost lease cannot stop it; for Compose, give every service in its file the line cgroup_parent: %[1]s"
	SliceEmpty          = "[slice-empty] on %s, %s is active, but %[3]s has no process, so its work has ended, or can run on two nodes after a failover; for Compose, give every service in its file the line cgroup_parent: %[3]s, and restart it; to see where the work runs, run there: {systemd-cgls}"
	AcceptsNobody       = "[unit-unanswered] on %s, %s accepts none of the connections that wait at port %d; to see what it does, run there: {systemctl status %[4]s}; for a failover after a hang, give it an HTTP or command check"
	ListensNoMore       = "[unit-unanswered] on %s, a process of %s has ended, and nothing listens on port %d any more; to see what is left, run there: {systemctl status %[4]s}; if that is a fault, restart the unit and give it a check"
	ListensNotYet       = "[unit-unanswered] on %s, %s has started, but does not listen on port %d yet; to see what it does, run there: {systemctl status %[4]s}"
	WaitsForStart       = "[unit-slow] %s waits for %s to start, which may take as long as its unit allows; to see what it does, run there: {systemctl status %[3]s}; to end the wait, and leave it stopped: {systemctl stop %[3]s}"
	WaitsForStop        = "[unit-slow] %s waits for %s to stop, which may take as long as its unit allows; to see what it does, run there: {systemctl status %[3]s}; to end the wait, and lose what it has not saved: {systemctl kill --signal=KILL %[3]s}"
	WaitsForResource    = "[unit-slow] %s waits for %s to %s, for which the resource has its %[3]s_timeout; to see what its agent does, run there: {journalctl -b -u %[4]s}; to end the wait, remove what keeps it busy"
	WaitsForJob         = "[unit-slow] %s waits for %s to %s, which systemd has ordered after another job; to find that job, run there: {systemctl list-jobs}; to end the wait, stop the unit of that job"
	MoreMembersFailed   = "[member-failed] %d more units or components have failed; to list the units: {cssc members}"
	ApplyNeeded         = "[reload-needed] the configuration files have changed; to use cssc.toml on all nodes: {cssc apply /etc/cssc/cssc.toml}; if only [local] has changed: {cssc reload}"
	ReloadNeeded        = "[reload-needed] the configuration files have changed; to load them: {cssc reload}"
	EditKept            = "[config-edit-saved] the agreed configuration has replaced an edited cssc.toml, which is kept as %s; to use it on all nodes: {cssc apply %[2]s}; to end this notice: {rm %[1]s}; cssc reload"
	ChangeLost          = "[config-edit-saved] an acknowledged change of the configuration was lost, because the cluster has continued with an older state; the file is kept as %s; to get it back: {cssc apply %[2]s}; to end this notice: {rm %[1]s}; cssc reload"
	StrayUnits          = "[stray-units] %s; to stop them: {systemctl stop %[2]s}"
	CannotVote          = "[cannot-vote] this node cannot save a vote: %v; until it can, it takes no part in elections: make /var/lib/cssc writable\n{cssc doctor}"
	RestoredNode        = "[state-damaged] %s was restored from a backup or a snapshot, and has discarded its vote; the next master gives it a new one"
	RestoredLastInSync  = "[state-damaged] %s has started from a copy of its files, and has discarded its vote; it was the only node in sync, so the others may lack acknowledged writes; only if no node has newer data than this copy, run on %[1]s: cssc failover --last-resort"
	RestoredMaster      = "[state-damaged] %s became master with the old data of a backup, so the later changes that %s has seen are lost; check the data, the checkpoints and the configuration; to end this notice, run on %[1]s: systemctl restart cssc-agent"
	RestoredRival       = "[state-damaged] %s was master with the old data of a backup until it reached %s, so the cluster lacks what it has acknowledged meanwhile; check the data, the checkpoints and the configuration; to end this notice, run on %[1]s: systemctl restart cssc-agent"
	RestoredPeer        = "[state-damaged] %s %s; details: {cssc status %[1]s}"
	DiskSlow            = "[disk-slow] this node %s; a takeover may fail: move /var/lib/cssc to a faster disk, or raise mastership.lease\n{cssc doctor}"
	StatusShortened     = "[status-shortened] %s are left out, because they are too long for a response; run on this node: {cssc status}"
	LastResort          = "[promote-failed] %s, %d times in a row; until %s it gets a role only if no other node can serve; fix the cause, then run: {cssc unlock}"
	PromoteFailed       = "[promote-failed] promote to %s failed %s: %s; the cluster gives this node no role %s; fix the cause; to try again at once: \"cssc sequence retry promote\" or \"{cssc unlock}\"\n{cssc sequence retry promote}"
	AlertFailed         = "[alert-failed] alert %s failed: %v; to find the cause: {journalctl -b -u %[3]s}; to retry it now: {cssc reload}"
	HookFailed          = "[hook-failed] on %s, %s; to find the cause, run there: {journalctl -b -u cssc-hooks.service}; to run it again: {systemctl reload cssc-hooks.service}"
	RouteFailed         = "[unit-warning] on %s, cssc-routes.service reports: %s; it tries again every second; to see what it has added, run there: {ip route show table all proto 201}"
	FormerNodeLeads     = "[other-cluster] the removed node %s has taken over while this node was off; to follow it, copy its keyring and its cssc.toml, which must list this node, then run: {cssc reload}; only if %[1]s is off for good, run: {cssc failover --fenced %[1]s}"
	ConfigRejected      = "[config-rejected] the configuration cannot be read, the node goes on with the one before: %v\n{cssc verify}"
	Removed             = "[config-not-installed] generation %d of the configuration has removed this node; run here: systemctl disable --now cssc-agent\n{cssc config show}"
	InstallAwaitsStop   = "[config-not-installed] the new configuration waits for the stop of %s; to find the cause: {systemctl status %[2]s}; to end the wait for a service, and lose what it has not saved: {systemctl kill --signal=KILL %[2]s}"
	InstallFailed       = "[config-not-installed] %s; the agent tries again\n{cssc config show}"
	OldTextLoaded       = "[config-differs] this node has loaded the text of generation %d, which generation %d has replaced; to return to the agreed text: {cssc config show | cssc apply -}; to go back on all nodes: cssc config rollback %[1]d"
	EditLoaded          = "[config-differs] this node has loaded an edited cssc.toml, not generation %d of the cluster; load the same text on the other nodes, or run: {cssc apply /etc/cssc/cssc.toml}; to discard the edit: {cssc config show | cssc apply -}"
	UnknownVoters       = "[unlisted-voter] %s: has a vote but is not in the configuration; to remove the vote: {cssc apply /etc/cssc/cssc.toml}"
	HolderUnrecorded    = "[holder-unrecorded] %s: %s; details: {cssc doctor}"
	MayStillRun         = " answers that they may still run, so look there at: cssc status"
	AwaitsStop          = "[awaits-stop] %s; %s, run: {%[3]s}"
	FenceDeviceFailed   = "[fence-device] fence device %s (%s) has failed: %s; check its address, its password and the network to it, then run: {cssc fence check}"
	FenceMiswired       = "[fence-miswired] fence device %s (%s) is not used: %s; correct its options or cables, or add an entry for each power supply, then run: {cssc fence test %[4]s}"
	PeerFenceDevice     = "[fence-device] %s %s, so a takeover may fail; to find the cause: {cssc fence list}"
	FenceLeftOff        = "[fence-left-off] %s\n{cssc fence on %[2]s}"
	KeysStuck           = "[keys-incomplete] this node cannot follow a change of the keys: %v\n{cssc keys list}"
	KeysIncomplete      = "[keys-incomplete] a change of the keys is incomplete: %v; it ends when every node has confirmed\n{cssc keys list}"
	RotationOwed        = "[keys-incomplete] a rotation of the keys is owed, because the removed %s can still get root access to every node; %s\n{cssc keys rotate}"
	ShutdownCanceled    = "[shutdown-canceled] %s, but this node has left the cluster; to return and to start its services: {cssc start}"
	MigrationOpen       = "[migration-open] a migration is unfinished; to end it: {cssc migrate %[1]s}"
	InitWaits           = "[locked] this node is locked and there is no master: init waits; to unlock: {cssc unlock}"
	MoveDamped          = "[flapping] %s is healthier, but this node keeps the master role until %s, because it has reached flap_limit (%d moves within %v); to move now: {cssc switchover --to %[1]s}"
	UnitSpared          = "[no-successor] %s is not restarted, because it still answers and another node has had the same fault; if that outlasts its cause, run: {cssc service restart %[2]s}"
	MasterIsDeaf        = "[node-silent] %s receives no packets from %s; check its firewall and the network; if clients get no answer, switch it off, then on %[2]s: {%[3]s}"
	SharedFault         = "[no-successor] the role stays here, because the same fault occurred on %s and is probably shared: %v; if it is not, repair %[1]s and run there: {cssc sequence retry promote}"
	PeerFailedToo       = "[no-successor] %s could not run all services either, so this node keeps those that work; after a repair there, run there: {cssc sequence retry promote}"
	SetStalled          = "[insync-stalled] the in-sync sets cannot be changed, so writes may wait; a majority of the voters must be up and able to save, see: {cssc doctor}"
	PeerUnstartable     = "[unit-unstartable] %s %s; details: {cssc explain %[1]s}"
	TwoMasters          = "[two-masters] until %s, %s; see: {cssc log}"
	WitnessSilent       = "[node-silent] answers no master; see the status on a voter"
	WitnessUnseen       = "[node-unseen] has not answered yet"
	WitnessUnreachable  = "[node-silent] cannot be reached: %s; start cssc-witness there, and open its TCP port; if it is gone for good: {cssc witness replace NAME=ADDRESS}"
	WitnessWithoutToken = "[witness-token] has no token for this cluster, so it is new or was reinstalled; this prints the command to run there: {cssc witness token}"
	WitnessWrongToken   = "[witness-token] has a token for another key of this cluster; this prints the command to run there: {cssc witness token}"
	WitnessForeign      = "[witness-token] votes for another cluster with the same token, such as a copy or a predecessor of this one; to get a token for this one: {cssc witness replace NAME=ADDRESS}"
	WitnessDiskSlow     = "[disk-slow] takes too long to save a vote, so a takeover may fail; move its state directory to a faster disk"
	WitnessCannotVote   = "[cannot-vote] cannot save a vote: its disk %v; make its state directory writable"
	WitnessLacksMaster  = "[no-witness] answers this node, but not the master; to see why, run on %s: cssc status"
	WitnessRestored     = "[no-vote] was restored from a backup and has discarded its vote; the next master gives it a new one"
	OutdatedOnMaster    = "[program-outdated] %s; a restart on the master interrupts clients, so finish the other nodes and run: {cssc switchover}; then restart the units that the status still lists, because hooks and services of all nodes keep running; or restart in place: {%[2]s}"
	ListKeys            = "cssc keys list"
	KeysDiffer          = "%s and this node have different keys; to compare them, run on both: cssc keys list"
)

// Problems of the services that the agent needs.
const (
	GuardStopped  = "[guard-stopped] %s does not run: this node takes no role, because nothing would stop its services if the agent failed; to find the cause: {systemctl status %[1]s}; then run: {systemctl start %[1]s}"
	UnitsOutdated = "[units-outdated] the units of systemd do not match the active configuration, even after a daemon-reload: this node takes no role; to find the cause: {journalctl -b -t cssc-generator}"
	CheckerFailed = "[checker-failed] the checks of this node are unknown, because %s does not answer: %v; to find the cause: {systemctl status %[1]s}"
)

// Refusals and notes of a change of the configuration.
const (
	StaysAttached       = "it stays attached to %s; to end that, run: cssc detach %s"
	DiscardFile         = "%w; to discard a broken cssc.toml, replace all but its [local] by what a running node prints for: cssc config show"
	MemberWithoutFile   = "cssc.toml is missing or lists no node, and this node is a member of a cluster; restore the file, see: cssc config show; to leave the cluster, first run: cssc shutdown --noboot"
	UpgradeOrCopy       = "%w: %w, or copy the file to every node and run there: cssc reload"
	LastNetworkRemoved  = "%w: the file removes the only network that carries messages from %s to %s; first repair network %d, see: cssc doctor"
	TwinStillRuns       = "%w: a change needs both nodes, but %s would be stopped first; apply two_node = \"hold\" before you remove it, or switch it off and run: cssc failover --fenced %[2]s"
	NameOfWitness       = "%w: %s is the name of the witness; first run: cssc witness remove"
	NameOfNode          = "%w: %s is the name of a node; first run: cssc node remove %[2]s"
	WitnessNeeded       = "%w: the master needs the vote of the witness %s while %s cannot be reached; first start that, or run: cssc witness remove --force"
	GroupNeedsWitness   = "%w: a new group starts only when the witness answers every voter, and %s does not; to see why: cssc status"
	JoinerUnlisted      = "no node %q is in the node table; run on a member: cssc node add %s=ADDRESS; then join again"
	MasterUnlisted      = "%w: the file does not list %s, which is the master; first run: cssc switchover"
	EditedSince         = "it has loaded an edited cssc.toml since; to make that the agreed one, run there: cssc apply /etc/cssc/cssc.toml"
	EncryptionChanges   = `%w: the file turns encryption on or off, which would split the cluster; run "cssc shutdown --all --noboot", put the file on every node, and run there: cssc reload; cssc start`
	KeyringDiffers      = "%w: %s has other keys than the cluster uses, which would split it; put the keys in use into that file; to change the keys: cssc keys rotate"
	AwaitOperation      = "%w: %s on %s; wait for its end, see: cssc status"
	FileWithoutNodes    = "%w: the file lists no node, and the cluster has %d; to leave a cluster, run: cssc shutdown --noboot"
	UnlistedNodeRuns    = "%w: the file does not list %s, which runs: stop its services first: cssc shutdown %s --noboot"
	PausedWithoutMaster = "%w: the cluster is paused, and %s is not its master now; see: cssc explain %[2]s"
	VerifyAfterApply    = "; after the apply, run there: cssc verify"
	JoinedAlready       = "%w: this node already belongs to that cluster, and %s has no newer configuration; see: cssc explain"
	JoinTargetAlone     = `%w: that node is alone; list this one in its file and run "cssc apply FILE" there`
	JoinerServes        = "%w: its services run as those of a cluster of one; stop them first: cssc shutdown --noboot"
	NoOtherNode         = "its node table has no other node; run there: cssc node add NODE=ADDRESS; then join again"
	LeaveAndJoin        = "to stop its services and leave that cluster: " + JoinByForce
)

// Refusals and warnings about fence devices.
const (
	NoSuchMethod       = "%w: %s has no method %d; to list its methods: cssc fence list"
	SwitchingAlready   = "%w: this node is switching a node already; see: cssc fence history"
	TestInPause        = "%w: %w; to end the pause: cssc resume"
	TestOfSilentNode   = "%w: %s does not answer, so the test would prove nothing; to switch it on: cssc fence on %[2]s"
	TestNeedsLock      = "%w: the test cuts the power of %s, so it must be locked; run: cssc lock %[2]s"
	TestOfServingNode  = "%w: %s still runs services of the master; to find the cause: cssc explain %[2]s"
	TestLosesQuorum    = "%w: without %s the cluster has no quorum; first bring the other voters back, see: cssc node list"
	LeftOff            = "%s is left off: it may be only suspended, and would resume with its services and mounts; in its hypervisor, power it off or discard its saved state, then run: cssc fence on %[1]s"
	TestOffUnconfirmed = "the power-off was not confirmed: %w; if %s is off now: cssc fence on %[2]s"
	TestOnUnconfirmed  = "the power-on was not confirmed: %w; to try again: cssc fence on %s"
	FenceAgentUnknown  = "%s is not known to stop a node; to test it, run: cssc fence test %s"
	PlugUnproven       = "%s reports an unknown outlet as off, so a mistyped plug number would look like successful fencing; to test it, run: cssc fence test %s"
)

// The other refusals and notes of the agent.
const (
	MergeWithoutMaster   = "%w: the cluster of this node has no master; to find the cause: cssc explain"
	MergeInPause         = "%w: its cluster is paused; first run on %s: cssc resume"
	UnitNotInRole        = "%w: %s does not run %.80q in its role; see: cssc service list"
	MoveTurnedBack       = "%w: the migration has turned back, so the old tool has the addresses; to see how to end it: cssc status"
	WayBackBlocked       = "%w: a node does not answer, and may still have the addresses; bring it back or switch it off, then run: cssc migrate %s --back"
	NothingToProbe       = "the master has no address to probe; add one: cssc address add ADDRESS/LENGTH"
	ChangeUnconfirmed    = "%w: a change of the cluster state is not confirmed yet; see: cssc status"
	UnknownSetMember     = "%w: %q; to list the nodes: cssc node list"
	UnknownReplica       = "report the replicas of %s: %w: %q; to list the nodes: cssc node list"
	NoClusterToOperate   = `%s: %w; see "cssc shutdown"`
	MayHaveBegun         = "%s on %s: it does not answer and may have begun; see: cssc status %s: %w"
	PermitUnsaved        = "%v: %w: no majority of the voters has saved the operation lock, so nothing has begun; see: cssc status"
	KeysOvertaken        = "%w on every node: %w; see its result with: cssc keys list"
	OldKeysRemain        = "those nodes delete the old keys as soon as they can; see: cssc keys list"
	NewKeyPending        = "those nodes switch to the new key as soon as they can, and the old keys are accepted until then; see: cssc keys list"
	KeysChangedFirst     = "%w: %w; see its result with: cssc keys list"
	SeeStatus            = "see: cssc status"
	NoMasterToPause      = "%w: there is no master whose role could stay; see: cssc explain"
	WitnessHasNoAgent    = "%w: %s is a cssc-witness, which has no agent; see: cssc explain %[2]s"
	ChangeInDoubt        = `%w: %w: %s; check the result with "cssc status" before you repeat the command`
	ChangeWithoutQuorum  = "%w: %w; see: cssc explain"
	NothingChanged       = "%w: nothing was changed: %s; see: cssc status"
	PeerSilent           = `%w: %s does not answer; see: cssc explain %s; if it is off, wait until "cssc node list" shows it as silent`
	VotersInPause        = "%w: the voters do not change while the cluster is paused; first run: cssc resume"
	EndpointsUnbound     = `load balancers and monitoring get no answer: %v; free the address, or choose another one as [endpoints] listen and "cssc reload"`
	ProblemsMetric       = `Standing problems, which "cssc status" explains.`
	KeyringNotLoaded     = "%w: %s was edited and is not loaded; run there: cssc reload"
	FenceCheckSlow       = "it is slow; to check them: cssc verify"
	MoreInStatus         = "%d more; to list them: cssc status"
	WatchdogSettingsLost = "%s is armed, but its settings were removed from /run/cssc; hand the role over: cssc switchover"
)

// Notes of cssc log.
const (
	LogGap = "what only %s has seen until %s is missing: %s; to see only the time after that: cssc log --since %s"
)

// Advice about services.
const (
	StopInPause    = "; to stop it without a failover: cssc pause && systemctl stop "
	StopMount      = "; to stop the use of the disk, stop its services and then its mount: cssc service stop UNIT"
	StopService    = "cssc service stop "
	RemoveService  = "cssc service remove "
	RestartService = "cssc service restart "
)

// Advice about the configuration and about units.
const (
	NoAddressToProbe  = "needs an address of the master, not on lo, for which the other node can probe; add one: cssc address add ADDRESS/LENGTH"
	KeyMissing        = "missing; a cluster of more than one node needs a key, or security.insecure = true; create a key with: cssc keys generate"
	OrThirdVoter      = "see two_node in cssc.toml(5), or add a third voter: cssc witness add NAME=ADDRESS"
	CreateWitness     = "create the entry with: cssc witness add NAME=ADDRESS"
	RemoveWitness     = "; to remove the witness: cssc witness remove"
	UnitGenerated     = "%w: its unit file is generated; name %s in the WantedBy= of its source, or run: cssc service add %s"
	NoSuchTarget      = "%w: there is no %s; the numbers of levels are set in %s; after a change there, run: cssc reload"
	UnitListed        = "detach %s: %w: a [[service]] attaches it on all nodes; run: cssc service remove %s"
	UnitDisabled      = "it was attached to %s, but was disabled since, so the level does not start it; run: %s, or: cssc detach %s"
	WantedWithoutFile = "a level wants it, but it has no unit file; install it, or run: cssc detach %s"
	AlsoAttached      = "it is also attached to %s, which its [[service]] does not name; run: cssc detach %s"
	Detach            = "cssc detach "
)

// Advice of the machine for PostgreSQL.
const (
	HandoverRefused  = "the standby on %s%s; the primary keeps running, see: cssc insync list"
	DataIncomplete   = "this node has no complete data; restore them, or let another node take over: cssc insync list"
	PrimaryOutOfSync = "this node is not in the in-sync set; see: cssc insync list"
	NoSetForPrimary  = "the in-sync set is lost or deleted; to continue with the data of this node, even if another one has newer data, run: cssc failover --last-resort"
)

// Messages about groups.
const (
	GroupFailed        = "[group-failed] group %s: %s\n{cssc status --group %[1]s}"
	GroupDegraded      = "[group-degraded] group %s: %s\n{cssc status --group %[1]s}"
	GroupNotServing    = "[service-down] it does not serve, or has not started on this node; details: {cssc explain}"
	UnlistedInGroup    = "%w: a role of the group %s runs only the units that cssc.toml lists, so that all nodes agree on their group; run: cssc service add %s --group %[2]s %[4]s"
	EnabledOnly        = "it is enabled for the group %s, whose roles run only what cssc.toml lists; run: cssc service add %s --group %[1]s %[3]s; or: cssc detach %[2]s"
	GroupNotRunning    = "[group-failed] it does not run on this node: %v; the agent tries again\n{journalctl -b -u cssc-agent}"
	EditMoves          = "[config-not-installed] takes no role: its edited cssc.toml moves %s from another group; undo that, and run: {cssc reload}"
	MoveNeedsApply     = "%w: another node may still have %s in %s; to ask all nodes, run: cssc apply /etc/cssc/cssc.toml"
	GroupLags          = "[task-failed] it has not followed its machine: %v; the agent tries again\n{cssc operations}"
	GroupsNeedAllNodes = "%w: a group is added or removed only while every node answers, and %s does not; start it, or remove it: cssc node remove NODE"
	AbsentNodeMayHave  = "%w: %s does not answer, and may still have %s in %s; start it, or remove it: cssc node remove NODE"
	RivalMaster        = "%w: %s still answers as the master of a separate cluster; see: cssc status"
	FounderLocked      = "%w: %s would be the first master of group %s, and is locked; prefer another node, or first run: cssc unlock %[2]s"
	AllNeedMaster      = "%w: only the master runs it, and there is none; to shut down the nodes that this one reaches, use --force"
	GroupCannotRemove  = "%w: no other master answers that could take the vote of %s; see: cssc status --group %s"
)

// Callbacks that were not called.
const (
	catchUp             = "let the registration catch up (option catch-up)"
	CallbackLate        = "it registered after the node had passed that level; unless the program finds out its role by itself, " + catchUp
	CallbackWithoutInit = "the node took its role in init, where the component has no callback; register for init too, or " + catchUp
	CallbackBeforeStart = "%s starts only at %v; add the service with --level %v or lower, or " + catchUp
	CallbackAfterStop   = "%s stops at level %v, before a unit of a lower level; register for level %[2]v or lower, or add the service with --level 0"
	CallbackWithoutRole = "%s has stopped with its role by then; add the service with --role all --level 0, or do the work in demote"
	CallbackOverdue     = "it has not registered again; run: systemctl stop %s && systemctl start %[1]s"
	CallbackOwed        = "its demote, which a kill has cut short, %s; it runs again while the program is registered. If you have done its work, run: cssc sequence skip %v"
	StopOwed            = "its stop command, which a kill has cut short, %s. If you have done its work, run: systemctl reset-failed %s"
	CallbackUnreached   = "[callback-unreached] the callback of %s at %v is never called: %s"
	FailoverUndone      = "[member-failed] the failover was undone, because %s; end what that program has promoted, then run: {cssc shutdown --noboot --force}"
	StrayPrimary        = "[stray-units] %s may still be primary: its demote has not succeeded, and the agent has not ended it; restart or end that program%s"
)

// The messages about a service whose files stay on one node. The command among their arguments begins with AddService.
const (
	AddService = "cssc service add "
	LocalData  = "[local-data] %s has written %s, which is only on %s, so no other node takes over; move its files to replicated storage, or if it copies them itself, run: {%[4]s --data replicated}; or if it may lose them: %[4]s --data disposable"
	ScriptData = "[local-data] %s has written %s, which is only on %s, so no other node takes over; move its files to replicated storage, or if it copies them itself or may lose them, run on the master: {cssc insync delete %[4]s}"
	LeftFile   = "[local-data] %s wrote %s on %s just before a failover, so the next master started without it; unless it has written files since, make %[3]s master to use that file again; or copy what you need, and if the service copies its files itself, run: {%[4]s --data replicated}; or if it may lose them: %[4]s --data disposable"
	ScriptLeft = "[local-data] %s wrote %s on %s just before a failover, so the next master started without it; unless it has written files since, make %[3]s master to use that file again; or copy what you need, and move its files to replicated storage"
	DataUnseen = "[data-unseen] cannot tell whether a service writes local files, which a failover would leave behind: %v; see: {journalctl -u cssc-check}"
)
