package replica

import "time"

// LSN is a position in the write-ahead log.
type LSN uint64

// Mode says when the primary acknowledges a commit.
type Mode string

// The modes.
const (
	// Synchronous waits for all standbys in the set, and continues alone without them.
	Synchronous Mode = "synchronous"
	// Strict never acknowledges a commit that no standby has.
	Strict Mode = "strict"
	// Asynchronous waits for no standby. The set has those within the maximum lag.
	Asynchronous Mode = "asynchronous"
)

// Config holds the settings of the machine.
type Config struct {
	Mode Mode
	// MaxLag is the lag in bytes beyond which an asynchronous standby leaves the set.
	MaxLag LSN
	// StandbyTimeout is how long a standby may lag without any progress before it leaves the set.
	StandbyTimeout time.Duration
	// HangTimeout is how long a primary may confirm no commit, and how long a server may neither answer nor work.
	HangTimeout time.Duration
	// MaxReadLag is the age beyond which the data of a standby are too old for readers.
	MaxReadLag time.Duration
	// IsExcluded means that this node's standby streams under a name for which no primary waits.
	IsExcluded bool
}

// View is the cluster as the local agent shows it. It may be out of date.
type View struct {
	Self, Master string
	Term         uint64
	// IsMaster means that this node has the role, IsReady that it has completed its promote.
	IsMaster, IsReady bool
	// Peers are the other eligible nodes, Members the nodes in the in-sync set.
	Peers, Members []string
	// Overrides counts how often an operator has accepted a loss of data.
	Overrides uint64
	// IsDataChosen means that an operator has chosen the data of this master, even if others are newer.
	IsDataChosen bool
	// Voter changes when the node loses its state or learns that it was restored. It is empty if the agent does not show it.
	Voter string
	// Successor is the node to which a running operation hands over, if any.
	Successor string
	// IsShutdown means that this operation shuts the node down.
	IsShutdown bool
	IsPaused   bool
}

// DataState says what the data directory holds.
type DataState uint8

// The states of the data.
const (
	// DataMissing is an empty directory, or the remains of an interrupted rewind or copy.
	DataMissing DataState = iota + 1
	// DataForeign belongs to another database.
	DataForeign
	// DataPrimary was last used by a primary.
	DataPrimary
	// DataStandby was last used by a standby.
	DataStandby
)

// Position is a place in the log of one timeline.
type Position struct {
	Timeline uint32
	LSN      LSN
}

// History is the history file of a timeline.
type History struct {
	Timeline uint32
	Text     string
}

// Origin describes the primary that last wrote some data.
type Origin struct {
	// Overrides is View.Overrides at its promote.
	Overrides uint64 `json:"overrides"`
	// IsAsynchronous means that the set may lack commits that it acknowledged.
	IsAsynchronous bool `json:"asynchronous"`
	// Adoption identifies the last restore, upgrade or accepted loss from which these data descend. It is empty if there was none.
	Adoption string `json:"adoption,omitempty"`
}

// Data describes the data directory of a stopped server.
type Data struct {
	State DataState
	// IsClean means that a primary was shut down in order. Position is then the start of its last record.
	IsClean bool
	// End is that of the last record of a primary that was killed, if Inspect was asked for it and has found it.
	End LSN
	// Backup is set for missing data that are a restored backup of a standby, which has not run yet. It is their position.
	Backup Position
	// Position is, for a standby, how far it has replayed at least. Missing data have one if their remains tell it.
	Position Position
	// Ends has the end of each earlier timeline in their history.
	Ends   map[uint32]LSN
	Origin Origin
	// KeepReason, unless empty, is why they may have commits that no primary of the cluster has.
	KeepReason string
	// Voter is View.Voter of the last start or promotion of a primary, or empty.
	Voter string
}

// Sample is an answer of the local server.
type Sample struct {
	IsPrimary bool
	// Position is the flushed position of a primary, or the replayed one of a standby.
	Position LSN
	// Visible is the position up to which the readers of a standby see all commits.
	Visible LSN
	// Received is how far a standby has the log.
	Received LSN
	// Standbys are the nodes that stream from a primary through their slots.
	Standbys map[string]Standby
	// IsStreaming means that a standby is connected to a primary.
	IsStreaming bool
	// NeedsRestart means that a standby has paused, because one of its settings is lower than the primary's.
	NeedsRestart bool
	// IsOutdated means that an upgrade has replaced the server's program, and that the new one would start.
	IsOutdated bool
	// Fault says why clients fail although the server answers.
	Fault string
	// Obstacle says what a promotion of a standby would lose, other than transactions, or what puts the data of a primary at risk.
	Obstacle string
	// Note is for operators, and prevents nothing.
	Note string
	// IsBlocked means that the replay of a standby waits for readers.
	IsBlocked bool
	// WaitsForReplay means that commits of a primary wait until the standbys have replayed them.
	WaitsForReplay bool
	// IsShortOfSpace means that a slot keeps log files on a disk that is almost full.
	IsShortOfSpace bool
	// IsWaiting means that a process of a primary waits for the disk, or for an internal lock.
	IsWaiting bool
	// UnreadFor is for how long a file system with tables has answered no read.
	UnreadFor time.Duration
	// AwaitsNobody means that commits still wait for a standby, although none is required. Only the checkpointer releases them, and not
	// while it waits for the disk. A heartbeat waits for no standby, so it does not show that.
	AwaitsNobody bool
	Archive      Archive
}

// Archive is the state of a primary's archiver. IsTimed means that any record causes a new file after some time.
type Archive struct{ IsOn, IsTimed, IsBusy bool }

// Standby is what a primary knows of one standby.
type Standby struct{ Flushed, Replayed LSN }

// Source is an answer of the primary on another node.
type Source struct {
	// Term is the one in which it was promoted.
	Term     uint64
	Origin   Origin
	Position Position
	// Ends has the end of each earlier timeline in its history, and History the text of that.
	Ends    map[uint32]LSN
	History string
	// IsLogLost means that the local standby needs a file that neither it, nor the primary, nor the archive has.
	IsLogLost bool
	// Local is how far the local standby had replayed before the answer, Received how far it had the log. Both are zero
	// if it gave no answer.
	Local    Position
	Received LSN
	// LocalEnds is Ends for the timeline of Local.
	LocalEnds map[uint32]LSN
	// Obstacle says what this node lacks to hold the primary's data. A new copy would not help.
	Obstacle string
}

// Settings are the server's settings that change while it runs.
type Settings struct {
	// Term is set on a primary only. Other nodes follow a server only if it shows their master's term.
	Term uint64
	// Upstream is the node from which a standby streams.
	Upstream string
	// Origin is saved with the data if Term or Upstream is set.
	Origin Origin
	// WaitFor lists the standbys that each commit waits for. If it is empty, commits wait forever unless MayCommitAlone is set.
	WaitFor        []string
	MayCommitAlone bool
	// HoldsArchive keeps the archiver from beginning another file, for which a shutdown would wait.
	HoldsArchive bool
}

// Kind is the kind of an action.
type Kind uint8

// The tasks, each of which ends with one Finished, and the other actions.
const (
	// Inspect reads Data. With a Fork that the log has reached, it also looks for Data.End.
	Inspect Kind = iota + 1
	// StartPrimary starts the server on the data of a primary, with Settings.
	StartPrimary
	// StartStandby makes the data those of a standby and starts the server, with Settings.
	StartStandby
	// Stop shuts the server down, which sends the whole log to Nodes, and kills it only if it hangs. Exited precedes its end.
	Stop
	// Kill ends all processes of the server. Exited precedes its end.
	Kill
	// StopUnit asks systemd to stop this program, and with it the server. It ends only if that fails.
	StopUnit
	// Observe takes a Sample.
	Observe
	// Heartbeat flushes a log record on the primary, and then takes a Sample.
	Heartbeat
	// Configure applies Settings. They take effect some time after its end.
	Configure
	// Promote asks the standby to become a primary, which needs no session. Before, it tries to create slots that keep the log for Nodes.
	Promote
	// EndReaders ends the sessions of a standby that have a transaction.
	EndReaders
	// FreeLog drops the slots that keep more of the log than the server would by itself.
	FreeLog
	// Add adds Nodes to the in-sync set, in Term. After an error the outcome is unknown.
	Add
	// Remove removes Nodes from the in-sync set, in Term. After an error the outcome is unknown.
	Remove
	// Adopt gives the data a new Origin.Adoption, and then creates the in-sync set in Term.
	Adopt
	// Maintain creates the role for replication, and drops the slots that are invalid or belong to none of Nodes.
	Maintain
	// Probe asks Node for a Source, and creates this node's slot there.
	Probe
	// Peek asks Node only for the Term, Origin and Position of a Source.
	Peek
	// Vouch lets the master confirm that this node is a member, and then reads how far it has received the log. Otherwise that is 0.
	Vouch
	// TakeHistory gives the standby History, which continues the timeline of Fork, and takes all other timelines from it.
	TakeHistory
	// Rewind discards what Node does not have. Data are missing from its first change until it succeeds. It fails if Node no longer has
	// the log from Fork.
	Rewind
	// Copy sets the data aside and copies those of Node. It then deletes the old ones, unless Keep is set.
	Copy
	// Accept makes a restored backup the data of this standby. It fails unless the master confirms that this node is no member.
	Accept
	// Confirm reads how far the standby on Node has the log.
	Confirm
	// Barrier waits until all processes of the primary use Settings, makes a checkpoint and reads the flushed position.
	// It runs beside the other tasks.
	Barrier
	// Cancel interrupts the task, which still ends with Finished.
	Cancel
	// Answer ends the open call, with Failure if that is set.
	Answer
)

// Action is work for the shell. Its Kind says which fields count.
type Action struct {
	Kind     Kind
	Settings Settings
	Term     uint64
	Node     string
	Nodes    []string
	Keep     bool
	Fork     Position
	History  History
	// Timeline is that of Node when it was compared with the data.
	Timeline uint32
	// MayLackCommits tells Promote that the last primary has not waited for this standby.
	MayLackCommits bool
	// MustBranch makes StartPrimary, or the one after Adopt, begin a new timeline.
	MustBranch bool
	// Voter is saved as Data.Voter by StartPrimary and Promote.
	Voter string
	// Reason is a text for the log, Failure one for the caller.
	Reason, Failure string
}

// Event is an input of the machine: a View, or one of the types below.
type Event any

// Call is a callback of the agent.
type Call uint8

// The callbacks.
const (
	// CallPromote allows this node to run the primary in a term.
	CallPromote Call = iota + 1
	// CallPrepare begins a demote, while the primary still serves.
	CallPrepare
	// CallDemote asks to stop the primary.
	CallDemote
)

// Called reports a callback. It replaces an open one.
type Called struct {
	Call Call
	Term uint64
}

// Exited reports that all processes of the server have ended, or were killed and only wait for their disk.
type Exited struct {
	Reason string
	// IsBeforeRecovery means that the server had not begun to use its data, so they are not the cause.
	IsBeforeRecovery bool
	// Request is 0 if the server has crashed.
	Request Request
}

// Request is why a server has shut down. The server does not tell who has asked.
type Request uint8

// The requests.
const (
	// RequestStop is any signal for a shutdown, also that of Stop or Kill.
	RequestStop Request = iota + 1
	// RequestRestart is that of pg_ctl restart.
	RequestRestart
)

// Terminated reports that the program is told to end, and that no task runs any more. The machine stops a primary, and ends with Answer.
type Terminated struct{}

// Tick reports that the time of Wake has come.
type Tick struct{}

// Finished reports the end of a task.
type Finished struct {
	Kind Kind
	// Failure is empty after a success.
	Failure string
	// IsBusy means that the server has refused a sample because it is starting or stopping, and IsRefused for another reason.
	IsBusy, IsRefused bool
	// IsLocked means that a lock on a system catalog has prevented a sample. LongestWait is then for how long a process of the server
	// has been waiting for the disk or for a standby.
	IsLocked    bool
	LongestWait time.Duration
	// IsStopRequested means that it has refused a sample because it follows a RequestStop.
	IsStopRequested bool
	// IsAtWork means that it has computed or waited for its disk during a task that has failed.
	IsAtWork bool
	// IsTimeout means that it has got no answer in time.
	IsTimeout bool
	// IsBroken means that its data are gone.
	IsBroken bool
	// WasMisled means that TakeHistory has found another timeline, which the server gives up only in a restart.
	WasMisled bool
	Data      Data
	Sample    Sample
	Source    Source
	Position  LSN
}
