package levels

import "slices"

// ProblemKind identifies what is wrong, independent of the wording. A kind keeps its name and its meaning. Later versions
// add kinds, so programs must accept unknown ones.
type ProblemKind string

// Problems of the cluster and its nodes. org.cssc.Agent1(5) lists all kinds with the comments of this file.
const (
	ProblemNoMaster       ProblemKind = "no-master"       // no master is known
	ProblemNoQuorum       ProblemKind = "no-quorum"       // no majority of the voters answers
	ProblemNoVote         ProblemKind = "no-vote"         // the node has no vote yet
	ProblemFlapping       ProblemKind = "flapping"        // the master role has moved too often, so the next move is delayed
	ProblemMastershipLost ProblemKind = "mastership-lost" // the node has lost the master role and still stops its services
	ProblemNodeLeft       ProblemKind = "node-left"       // the node has left the cluster
	ProblemNodeSilent     ProblemKind = "node-silent"     // the node is down or unreachable
	ProblemNodeUnseen     ProblemKind = "node-unseen"     // the node has not been seen since the agent started
	ProblemLocked         ProblemKind = "locked"          // the node is locked
	ProblemNotJoined      ProblemKind = "not-joined"      // the node has no vote, and is off or has never joined
	ProblemUnlistedVoter  ProblemKind = "unlisted-voter"  // the node has a vote but is not in the configuration
	ProblemOtherCluster   ProblemKind = "other-cluster"   // the node belongs to another cluster
	ProblemNodeTooOld     ProblemKind = "node-too-old"    // the node runs a release before 0.7, and must be upgraded to 0.7 first
	ProblemConfigDiffers  ProblemKind = "config-differs"  // the configurations of two nodes differ
	ProblemServiceDown    ProblemKind = "service-down"    // a service of the master does not run, or a check of the master fails
	ProblemNoFailover     ProblemKind = "no-failover"     // the cluster would not survive the loss of its master, although it should
	ProblemTwoMasters     ProblemKind = "two-masters"     // within the last hour, both of two nodes were master
	ProblemProbeUnsure    ProblemKind = "probe-unsure"    // the probe for the master's address fails its test, which delays a takeover
	ProblemNodeUnfit      ProblemKind = "node-unfit"      // the node has a fault
	ProblemPaused         ProblemKind = "paused"          // the cluster is paused for maintenance
	ProblemUnitStopped    ProblemKind = "unit-stopped"    // a unit was stopped, but not by the agent
	ProblemServiceStopped ProblemKind = "service-stopped" // a service is stopped on all nodes by "cssc service stop"
	ProblemNotInSync      ProblemKind = "not-in-sync"     // the node is outside an in-sync set, so it is not promoted
	ProblemLocalData      ProblemKind = "local-data"      // a service has written files that only one node has
	ProblemDataUnseen     ProblemKind = "data-unseen"     // the master cannot observe which files its services write
	ProblemReplicaUnfit   ProblemKind = "replica-unfit"   // a replicated service reports an obstacle on the node
	ProblemSetStalled     ProblemKind = "insync-stalled"  // no majority saves a change of an in-sync set, so writes may wait
	ProblemReplicaStale   ProblemKind = "replica-stale"   // the node's copy is too old for readers
	ProblemSetAside       ProblemKind = "set-aside"       // a service has set data aside, which may be the only copy of some writes
	ProblemSetAsideOld    ProblemKind = "set-aside-old"   // an earlier release of a service has set data aside
	ProblemWitnessToken   ProblemKind = "witness-token"   // the witness has no token for this cluster, or a wrong one
)

// Problems that a node also publishes by gossip. Their names have at most 16 bytes, so that all tags fit.
const (
	ProblemHeld          ProblemKind = "held"           // a run is held and waits for an operator
	ProblemPromoteFailed ProblemKind = "promote-failed" // promote has failed on the node
	ProblemMemberFailed  ProblemKind = "member-failed"  // a unit or component has failed
	ProblemLeftoverUnits ProblemKind = "leftover-units" // units of an ended mastership could not be stopped
	ProblemStrayUnits    ProblemKind = "stray-units"    // units or resources run without their role, or a program may still be primary
	ProblemGuardStopped  ProblemKind = "guard-stopped"  // cssc-guard.service does not run
	ProblemAwaitsStop    ProblemKind = "awaits-stop"    // the master starts nothing until an earlier one is known to have stopped
	ProblemUnitsOutdated ProblemKind = "units-outdated" // the generated units do not match the active configuration
	ProblemPortUnreached ProblemKind = "port-unreached" // other nodes cannot connect to a checked port on the master's address
	ProblemPortRefused   ProblemKind = "port-refused"   // a service does not listen on the master's address
	ProblemFenceDevice   ProblemKind = "fence-device"   // a node cannot use a fence device
	ProblemNoWitness     ProblemKind = "no-witness"     // a node does not reach the witness, although another one does

	ProblemUnitUnstartable ProblemKind = "unit-unstartable" // systemd cannot start a unit because of its file
	ProblemStandInStopped  ProblemKind = "stand-in-stopped" // a script or an operator has stopped the dummy process for keepalived
)

// Problems of the units, the configuration and the host of a node.
const (
	ProblemTargetStopped      ProblemKind = "target-stopped"       // a target was stopped, but not by the agent
	ProblemUnitMasked         ProblemKind = "unit-masked"          // a unit is masked
	ProblemUnitWarning        ProblemKind = "unit-warning"         // an address, a route or a resource warns, or a job or a reload has failed
	ProblemCallbackUnreached  ProblemKind = "callback-unreached"   // a callback is never called, because its unit does not run at that level
	ProblemUnitSlow           ProblemKind = "unit-slow"            // the node waits for a unit that takes long to start or stop
	ProblemUnitUnanswered     ProblemKind = "unit-unanswered"      // an active unit accepts no connections, or has lost its port
	ProblemSliceEmpty         ProblemKind = "slice-empty"          // a service is active, but the slice for its containers has no process
	ProblemProbeFailed        ProblemKind = "probe-failed"         // a resource cannot be probed
	ProblemStartBlocked       ProblemKind = "start-blocked"        // a start waits until a resource has stopped on another node
	ProblemHolderUnrecorded   ProblemKind = "holder-unrecorded"    // require_stopped is set, and the cluster state does not name the master
	ProblemReloadNeeded       ProblemKind = "reload-needed"        // the configuration files differ from the active configuration
	ProblemConfigRejected     ProblemKind = "config-rejected"      // the configuration files cannot be used
	ProblemConfigNotInstalled ProblemKind = "config-not-installed" // a node could not install the agreed configuration
	ProblemGroupFailed        ProblemKind = "group-failed"         // a group has an error
	ProblemGroupDegraded      ProblemKind = "group-degraded"       // a group has a warning
	ProblemConfigEditSaved    ProblemKind = "config-edit-saved"    // an edit or a lost change was replaced, and a copy is kept
	ProblemCannotVote         ProblemKind = "cannot-vote"          // a voter cannot save a vote
	ProblemDiskSlow           ProblemKind = "disk-slow"            // a voter takes too long to save a vote
	ProblemStateUnwritable    ProblemKind = "state-unwritable"     // a file in /run/cssc or /var/lib/cssc cannot be written
	ProblemStateDamaged       ProblemKind = "state-damaged"        // a state file was damaged and is not used, or was restored
	ProblemSystemdFailed      ProblemKind = "systemd-failed"       // the agent cannot communicate with systemd
	ProblemLogindFailed       ProblemKind = "logind-failed"        // logind does not answer or grants no inhibitor
	ProblemLogindDelayShort   ProblemKind = "logind-delay-short"   // InhibitDelayMaxSec= is too short for a shutdown
	ProblemSystemStopping     ProblemKind = "system-stopping"      // the operating system is shutting down
	ProblemShutdownCanceled   ProblemKind = "shutdown-canceled"    // the operating system canceled its shutdown after the node had left
	ProblemRollingStopped     ProblemKind = "rolling-stopped"      // a rolling reboot that runs a unit has failed, and has left a node locked
	ProblemEndpointsFailed    ProblemKind = "endpoints-failed"     // health checks and metrics cannot be served
	ProblemCheckerFailed      ProblemKind = "checker-failed"       // cssc-check.service does not answer, so the checks are unknown
	ProblemAlertFailed        ProblemKind = "alert-failed"         // the command or unit of an alert has failed
	ProblemHookFailed         ProblemKind = "hook-failed"          // the command of a hook for the present state of a node has failed
	ProblemFenceMiswired      ProblemKind = "fence-miswired"       // a fence device does not switch its node, and is not used
	ProblemFenceLeftOff       ProblemKind = "fence-left-off"       // a fenced node may be only suspended, so it is not switched on
	ProblemWatchdogFailed     ProblemKind = "watchdog-failed"      // the guard cannot use the configured hardware watchdog
	ProblemWatchdogRounded    ProblemKind = "watchdog-rounded"     // the driver of the hardware watchdog uses another timeout
	ProblemMigrationOpen      ProblemKind = "migration-open"       // "cssc migrate" was interrupted, and must be run again
	ProblemProgramOutdated    ProblemKind = "program-outdated"     // a service runs another program than the installed version has
	ProblemTaskFailed         ProblemKind = "task-failed"          // another task of the agent has failed
	ProblemStatusShortened    ProblemKind = "status-shortened"     // the status of another node was too long for a response
)

// Problems of the connection to the other nodes.
const (
	ProblemNetworkFailed     ProblemKind = "network-failed"     // the node cannot open the cluster network
	ProblemNetworkSilent     ProblemKind = "network-silent"     // one of several networks fails between nodes that another one connects
	ProblemPortClosed        ProblemKind = "port-closed"        // the node answers datagrams, but TCP connections to it fail
	ProblemStateLags         ProblemKind = "state-lags"         // the cluster state of the node stays behind the master's
	ProblemAddressUnresolved ProblemKind = "address-unresolved" // the host name of a node cannot be resolved
	ProblemKeysDiffer        ProblemKind = "keys-differ"        // another host uses different keys
	ProblemKeysIncomplete    ProblemKind = "keys-incomplete"    // a change of keys has not reached all nodes
	ProblemPeerRejected      ProblemKind = "peer-rejected"      // a host is not in the node table, or uses the name of another
	ProblemNotListed         ProblemKind = "not-listed"         // the other nodes reject this one, because their node table lacks it
	ProblemMessageInvalid    ProblemKind = "message-invalid"    // a message could not be encoded or decoded
)

// Further obstacles to an operation.
const (
	ProblemWrongState      ProblemKind = "wrong-state"      // the state of the node does not allow the operation
	ProblemNoChange        ProblemKind = "no-change"        // the node is already as requested
	ProblemNotEligible     ProblemKind = "not-eligible"     // the configuration allows the node no role
	ProblemNotMaster       ProblemKind = "not-master"       // only the master performs the operation
	ProblemNotReady        ProblemKind = "not-ready"        // the node takes no role now, for a reason that is not known yet
	ProblemNoSuccessor     ProblemKind = "no-successor"     // no other node can take over
	ProblemNoAnswer        ProblemKind = "no-answer"        // the node has not answered whether it can take over
	ProblemAddressConflict ProblemKind = "address-conflict" // another machine answers for an address of the master
	ProblemUnitDetached    ProblemKind = "unit-detached"    // a unit of the master belongs to no level of the node
	ProblemUnknownNode     ProblemKind = "unknown-node"     // the node is not in the node table
	ProblemInhibited       ProblemKind = "inhibited"        // a process holds a shutdown inhibitor
	ProblemNoSoftReboot    ProblemKind = "no-soft-reboot"   // the systemd of a node has no soft reboot
	ProblemUnknownRequest  ProblemKind = "unknown-request"  // the release of the node does not know the request
	ProblemOther           ProblemKind = "other"            // anything else
)

// Severity returns the severity of the problems of this kind. A kind that is not listed here is a warning.
func (k ProblemKind) Severity() Severity {
	if slices.Contains([]ProblemKind{
		ProblemNoMaster, ProblemNoQuorum, ProblemMastershipLost, ProblemOtherCluster, ProblemHeld, ProblemPromoteFailed,
		ProblemMemberFailed, ProblemLeftoverUnits, ProblemStrayUnits, ProblemGuardStopped, ProblemUnitsOutdated,
		ProblemTargetStopped, ProblemUnitUnstartable, ProblemStartBlocked, ProblemStateUnwritable, ProblemSystemdFailed,
		ProblemShutdownCanceled, ProblemNetworkFailed, ProblemConfigNotInstalled, ProblemCannotVote, ProblemServiceDown,
		ProblemAwaitsStop, ProblemNotListed, ProblemStandInStopped, ProblemGroupFailed, ProblemPortRefused, ProblemNodeTooOld,
		ProblemLocalData,
	}, k) {
		return SeverityError
	}

	return SeverityWarning
}
