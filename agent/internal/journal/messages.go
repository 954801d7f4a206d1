package journal

import "log/slog"

// Message is the fixed part of a journal message.
type Message struct {
	// ID is the field MESSAGE_ID. It never changes.
	ID    string
	level slog.Level
	text  string
}

const info, warn, alarm = slog.LevelInfo, slog.LevelWarn, slog.LevelError

// The messages of the agent. Each has an entry in contrib/dist/catalog/cssc.catalog, which "journalctl -x" shows.
//
//nolint:gochecknoglobals // Go has no constant structs
var (
	AgentStarted       = Message{"0b51b1f4f0de4d8bb0ac7a7d3cfd0a11", info, "agent started"}
	AgentResumed       = Message{"c6a3a1f5f1e8475d9e4f6a1f2d6ad3b2", info, "agent resumed after a restart"}
	AgentStopping      = Message{"7d2f0a4c60a54f0d8a8e2d3b41d2c9e3", info, "agent stops, services keep running"}
	StateChanged       = Message{"4a1f2c7be8b0434f9f55b3c0d7e9a6c4", info, "node state changed"}
	SequenceStarted    = Message{"e5b7d1a09c8f4a6db2431f0e6c7d8b95", info, "sequence started"}
	LevelReached       = Message{"9f8c3e6d2b714c05a7d4e1f0b3c2a586", info, "level reached"}
	SequenceCompleted  = Message{"26d4b8f1a3e74c9085f6d7e2c1b0a397", info, "sequence completed"}
	SequenceEnded      = Message{"b3e0c5d7f2914a68bd1c8e7f6a5043d8", warn, "sequence ended before its last level"}
	ComponentFailed    = Message{"5c9d7e1f0a2b4c3d8e6f7a8b9c0d1ef9", alarm, "participant failed"}
	SequenceHeld       = Message{"d1e2f3a4b5c64d7e8f90a1b2c3d4e50a", alarm, "sequence is held"}
	SequenceWaiting    = Message{"83b6a9c2d5e84f10b3a6c9d2e5f8011b", info, "sequence waits"}
	MasterReady        = Message{"6e7f8091a2b34c5d9e0fa1b2c3d4e52c", info, "master ready for service"}
	NodeQualified      = Message{"f0e1d2c3b4a54968b7a6958473625e3d", info, "node qualified"}
	NodeDisqualified   = Message{"1a2b3c4d5e6f47089a0b1c2d3e4f504e", warn, "node disqualified"}
	OperationStarted   = Message{"a7c5e3f1d9b84760a5c3e1f0d9b8765f", info, "operation started"}
	OperationFinished  = Message{"3d5f7b9a1c2e4f60837a9bcd1e2f4060", info, "operation finished"}
	OperationFailed    = Message{"c8e6a4f2d0b14397852f1e3d5c7b9a71", alarm, "operation failed"}
	NoSuccessor        = Message{"7be1c3a59f0d4d62a8c4e6f8103b5d7e", warn, "operation continues without a successor"}
	TargetLost         = Message{"57d9b1e3f5a74c28960e2d4f6b8a0c82", warn, "level target stopped, but not by the agent"}
	MemberFailed       = Message{"be896fb394e742ec89cf6cc2b97ab137", alarm, "member failed after its start"}
	UnitRestarted      = Message{"5f2e9b7c41d64a0e8c3b6d1a97e4f085", warn, "unit is restarted in place"}
	RecoveryDecided    = Message{"9d4e27b6c1a84f0d8e53a7c0f6b2d918", info, "recovery has decided"}
	ComponentUnhealthy = Message{"edaa6e56f3094643944ef729d7d42743", alarm, "component reported a failure"}
	CallbackMissed     = Message{"2e8509553d2e49cea020cf6b0b39df5f", info, "callback is not called at its level"}
	Dropped            = Message{"eb1d3f5a7c9e4b20846a8c0e2f4d6b93", warn, "event ignored"}
	Problem            = Message{"90a2c4e6f8b14d3f9152637485a6b7a4", warn, "problem"}
	ProblemSolved      = Message{"24f6a8c0e2d44b6f83951a7c3e5d7fb5", info, "problem solved"}
	StateDamaged       = Message{"b9d7f5e3c1a04286946e8a0c2f4d6bc6", alarm, "saved state is damaged"}
	ShutdownAnnounced  = Message{"6f4d2b0a8c6e4f1d93b5d7f9a1c3e5d7", info, "operating system announced a shutdown"}
	ShutdownTruncated  = Message{"08e6c4a2f0d84b6e9a7c5e3d1f2b4de8", alarm, "shutdown ended by its time limit"}
	ShutdownCanceled   = Message{"416c3f501b244887b00996ea415fa422", warn, "operating system canceled its shutdown"}
	Ending             = Message{"d3b1f9e7c5a34f8196a4c2e0f8d6b4f9", info, "node left the cluster"}
	EndingFailed       = Message{"7a9c1e3f5d7b4092b4d6f8a0c2e4d60b", alarm, "ending failed"}
	ConfigReloaded     = Message{"f2d0b8e6c4a24f1e85a3c1e9d7f5b31c", info, "configuration reloaded"}
	KeysIgnored        = Message{"a41c7e93d05b4f6e8b27c9d1f3e6058a", info, "keys of [compat] no longer have an effect"}
	ConfigRefused      = Message{"4c6e8fa0b2d44e7f91a3b5c7d9eff12d", warn, "configuration refused"}
	InternalError      = Message{"e9f7d5c3b1a04e8d9c6b4a2f0e8d6c3e", alarm, "internal error, the agent restarts"}
	RoleDecided        = Message{"1c7f5d3b9a804f2e86c4a1e3d5b7f94f", info, "role changed by election"}
	Election           = Message{"5e3b1d9f7c624a80b2e4f6a8c0d1e350", info, "election"}
	MembersKilled      = Message{"a2c4e6f8091b4d3ea5c7e9f1b3d5f761", alarm, "members of the master's targets are killed"}
	RestartGranted     = Message{"d8f6e4c2b0a1493f8e7d6c5b4a392872", info, "the voters wait for the agent to restart"}
	ClusterOperation   = Message{"6b0d2f4a8c1e4739a5f7091b3d5c7e48", info, "cluster-wide operation"}
	AgentEnded         = Message{"b107ac4bb05b44098c67d0eee5de5627", alarm, "the agent failed"}
	ConfigApplied      = Message{"3f0c7a9e52d84b1f9c6e0d8b7a41f5e2", info, "configuration applied to the cluster"}
	ConfigEditSaved    = Message{"8d41c6f2a97b4e0f93b5d20c7e6a1f48", warn, "an edited configuration file was replaced, a copy is kept"}
	ConfigChangeLost   = Message{"e47b1c05d9a34f6c8b20f7a3c65d91e8", alarm, "an acknowledged configuration change was lost, a copy is kept"}
	StillServing       = Message{"b2ea7d05928a422cbfa808e25fae142d", alarm, "a node still serves after the end of its mastership"}
	HolderStopped      = Message{"5d0c8b7e3a9f4e61b2c47f18d6a0e935", info, "the last master has stopped"}
	StrayStopped       = Message{"be35acc5e53247d5a63148159c8728b3", warn, "units without their role are stopped"}
	CheckFailing       = Message{"6d3a91c4e07b4f58a2c5d81e94f7b036", warn, "check fails"}
	CheckPassing       = Message{"f48b2e7d15c94a63b07e3d9a6c21f5e8", info, "check passes again"}
	CheckFlapping      = Message{"29c7e5a0b8d34d1f8e64a7f3c05b92d1", warn, "check changes too often to log each change"}
	AlertStarted       = Message{"5a1d7c0e93b64f28a4e6d2c8b07f3915", info, "alert started"}
	AlertFailed        = Message{"c83e60b4f7d24a5b9e1a47d5f2096cb8", warn, "alert failed"}
	FenceStarted       = Message{"f59b3b74f8b045499def7dc956c22215", info, "fencing started"}
	FenceFinished      = Message{"4c9910a39e5445ae83b147a87a9991cd", info, "fencing finished"}
	FenceFailed        = Message{"a36bc8609c61494085594899b0f53745", alarm, "fencing failed"}
	RunRequested       = Message{"71e4b9c0a5d24f3c8b6e02d7f19a4c58", info, "running on request"}
	JournalLost        = Message{"cd7fe45fa6cd43dfbc33b2aed6a9ebe3", warn, "messages were lost, the journal did not accept them"}
)
