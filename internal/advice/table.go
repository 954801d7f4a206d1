package advice

// The forms of an operator's statement, and the conditions under which it destroys no data. No other package words these commands.
const (
	failoverFenced = "cssc failover --fenced %s"
	failoverLoss   = "cssc failover --accept-data-loss"
	failoverBoth   = "cssc failover --accept-data-loss --fenced %s"
	WayOut         = "only if %s, run%s: %s"
	IsOff          = "%s is off and stays off"
	AreOff         = "%s are off and stay off"
	WasReplaced    = "the former %s is off or was reinstalled"
	AcceptsLoss    = "you accept that acknowledged writes may be lost"
)

// Messages that name a statement.
const (
	SilentSuccessor          = "%[1]s is silent and may take over for another %[2]v; wait, or only if %[1]s is off, run on the master: cssc failover --fenced %[1]s"
	soleVoter                = "this node is the only voter and waits up to %v for an answer from %s, in case another node has taken over; only if they are off and stay off"
	SoleVoter                = soleVoter + ", run: " + failoverFenced
	SoleVoterWithoutData     = soleVoter + " and have no newer data, run: " + failoverBoth
	InSyncNodesWiped         = "it is not in sync, and the nodes that were have lost their state files; run on the node with the best copy of the data: %s"
	InSyncNodeAnswers        = "it is not in sync: acknowledged writes may be only on %s; %s answers, so first see what keeps it from the role: cssc explain %[2]s; only if that data is gone for good, run: %s"
	InSyncNodesSilent        = "it is not in sync: acknowledged writes may be only on %s; if that data is gone for good, run: %s"
	FoundingLosesData        = "%s; bring the other nodes back, or, to continue with the data of this node, run: %s"
	LossInPause              = "the cluster is paused; first run: cssc resume; or, only if %s is off, run: cssc failover --accept-data-loss --fenced %s"
	ResetElsewhere           = "%s has a record of the voters and can give this node a vote as master; if it has no quorum, run there: cssc voter reset%s"
	ForgetElsewhere          = "%s has a record of the voters, but cannot be the master itself; if all eligible nodes have lost theirs, run there: cssc voter forget"
	LongPromise              = "%s may not vote for another %v: it promised that to %s for a planned restart or a longer lease; only if %[3]s is off and stays off, run on %[1]s: cssc failover --fenced %[3]s"
	VoteStateLost            = "this node has lost its vote state and waits for a master to add it; if no other node is left, run: cssc voter reset"
	FoundersMissing          = "a new cluster is founded when all nodes have answered with the same node table; missing: %s; if they are off and stay off, run: cssc voter reset"
	OnlyOperatorProvesStop   = `if %[1]s fails as master, no node takes over until it returns, or until you run "cssc failover --fenced %[1]s"; for an automatic takeover, add a [[fence]] entry for it or set watchdog`
	ApplyWithoutPausedMaster = "%w: the cluster is paused, and its master %s does not answer; bring it back, or only if it is off and stays off, run: cssc failover --fenced %[2]s"
	PausedMasterSilent       = "%w: the master %s does not answer; start its agent or repair the network; only if it is off and stays off, run: cssc failover --fenced %[2]s"
	TwinLags                 = "%w, and %[2]s has not saved the cluster state; bring it back, or only if %[2]s is off and stays off until it reaches this cluster, run on the master: cssc failover --fenced %[2]s"
	WaitsForOthers           = "%w: the master waits for %s; only if that is off, run: %s"
	ReturnNeedsVoters        = "%s%s cannot become master after this while there is no answer from %s; only if that is off and stays off, run %s on %[2]s: cssc failover --fenced %[5]s"
	JoinFromOther            = "cssc shutdown --noboot && cssc voter forget && cssc start" // the shutdown comes first, because a master does not forget its cluster
	VotesLost                = "this node has no vote; if most nodes have lost theirs, run on one that has not: cssc voter reset"
	OthersKnowWhy            = "this node has no vote; to see why the others elect no master, run on %s: cssc status"
	OrOnlyCopy               = "; if it has the only good copy of replicated data, run here instead: cssc failover --accept-data-loss"
	FormAgain                = "form the cluster again with the remaining votes: cssc voter reset"
	ConfirmOneOff            = "only if %s is off and stays off: cssc failover --fenced %[1]s"
	ConfirmAllOff            = "only if %s are off and stay off: cssc failover --fenced %s"
	OperatorConfirms         = "an operator must confirm that it is off: cssc failover --fenced %s"
	ResetAfterWait           = "if one of them never returns: wait longer than the lease and restart_grace, then run: cssc voter reset"
	SalvageAfterLoss         = "the cluster waits for the copy on %s; if that is gone for good, first run: cssc failover --accept-data-loss"
	DamagedStateFile         = "check the disk, then remove the file; if this node does not vote: cssc voter reset"
	WhenSureOff              = "when you are sure that it is off: cssc failover --fenced %s"
	LockByForce              = "cssc lock --force %s"
	onlyCopy                 = "no other node can run the services with all data, so repair this one; only if that is impossible, give up its last writes: "
	OnlyCopyLock             = onlyCopy + "%s, then on %s: " + failoverLoss
	OnlyCopySwitchOff        = onlyCopy + "switch it off, then on %s: " + failoverBoth
	CannotHandOver           = "this node cannot hand over, because it does not hear %[1]s; repair the network, or switch this node off, then on %[1]s: cssc failover --fenced %[2]s"
)

// The other reasons and refusals of the election.
const (
	FenceDevicesUnchecked = "the fence devices of %s have not passed their check on %s (cssc fence list)"
	PowerOffUnconfirmed   = "no device has confirmed that %s is off; this node tries again while it may; see: cssc fence history"
	OfOtherCluster        = "it belongs to another cluster; to see what to do: cssc status"
	RemovedByTwin         = "%s has removed this node; to add it again, run there: cssc node add %s=ADDRESS"
	Refounded             = "an operator has founded a new cluster while this node was off; to join it, run on %s: cssc merge"
	LossNotNeeded         = "%s is in sync and can take over without a loss; if it does not, run there: cssc status"
	PausedMasterIdle      = "the cluster is paused, and %s does not take its role; to let another node take over, run: cssc resume"
	Rejected              = "%s runs and rejects this node, so the cluster may have continued without it; if this node was removed, run here: systemctl disable --now cssc-agent; otherwise give %[1]s the keyring and cssc.toml of the cluster, or stop what listens on its port"
	OutdatedKeys          = "%s has other keys and a newer record of the voters, so the cluster has continued without this node; if this node was removed, run here: systemctl disable --now cssc-agent; otherwise copy the keyring of %[1]s to this node, then run: cssc reload%[2]s"
	LockMasterFirst       = "%s is the master; if it cannot serve, first run: cssc lock --force %[1]s; if that is refused, switch it off"
	UnlockFirst           = "this node cannot be the master: %s; if it is locked, first run: cssc unlock"
	ProbeUntested         = "no probe has found an address of the master yet; to see why, run on %s: cssc status"
	AddressOccupied       = "%s is silent, but the master's address answers, so this node waits; check the link and the firewall between the nodes; if clients get no answer, run on %[1]s: cssc lock --force"
	StatusThere           = "; run there: cssc status"
)
