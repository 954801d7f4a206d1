// Package mirror decides what a node does with its half of a DRBD resource. It has no clock and does no I/O.
//
// The caller reads the [Facts], performs the one action that [Machine.Next] returns, passes the result to [Machine.Done], and starts over.
// So a process may end at any point: the next one continues from the state of the kernel. docs/internals/drbd.md has the reasons.
package mirror

// Link is the state of the replication link.
type Link uint8

// The states of the link.
const (
	// LinkOff is DRBD's StandAlone: nothing connects until Connect.
	LinkOff Link = iota
	// LinkWaiting may turn into LinkUp at any time.
	LinkWaiting
	LinkUp
)

// Disk is the state of a copy, as DRBD sees it. A stale copy can be UpToDate.
type Disk uint8

// The states of a copy.
const (
	// Diskless includes a disk that is failing, and that of an unreachable peer.
	Diskless Disk = iota
	Inconsistent
	// Outdated is consistent, and DRBD knows of a newer copy.
	Outdated
	// Consistent has not been compared with the peer's copy since it was attached.
	Consistent
	UpToDate
)

// Kernel is the state of the resource. The zero value is that of a resource that is down.
type Kernel struct {
	Link           Link
	Disk, PeerDisk Disk
	IsPrimary      bool
	IsPeerPrimary  bool
	// IsFrozen means that a primary has lost the link to a complete copy, and completes no I/O.
	IsFrozen bool
}

func (k Kernel) hasCompletePeer() bool { return k.Link == LinkUp && k.PeerDisk == UpToDate }

// Set says which of the two nodes are in the in-sync set.
type Set struct{ HasSelf, HasPeer bool }

// View is the agent's status, which may be out of date.
type View struct {
	// Term is 0 unless this node is the master.
	Term                     uint64
	HasMaster, IsMasterReady bool
	Set                      Set
	IsPeerAlive              bool
	// IsDataChosen means that an operator has chosen the data of this master, even if others are newer.
	IsDataChosen bool
	// IsRestoredMaster means that this node has learned of its restore only as master.
	IsRestoredMaster bool
	// IsPeerSetUp means that the peer runs this program, and so would mount the file system as master.
	IsPeerSetUp bool
	// IsPeerServing and IsPeerDamaged are the peer's reports of Kernel.IsPrimary and Facts.IsDamaged.
	IsPeerServing, IsPeerDamaged bool
}

// Facts are the input of a decision.
type Facts struct {
	Kernel
	View

	// CalledTerm is the term of the agent's last call to promote.
	CalledTerm uint64
	// IsHandover means that, by this call, the former master has given up the role. Otherwise it has lost its lease.
	IsHandover bool
	// MustRelease means that the master's services have ended, and IsReleasing that Release or Abandon is still at work.
	MustRelease, IsReleasing bool
	// IsMarked means that the disk has failed since it was last compared with the peer's. It must be read before Kernel.
	IsMarked bool
	// IsUnflushed means that the node has lost power as a standby, and with it the last writes in the cache of its disk.
	IsUnflushed bool
	// IsRestored means that this copy may have gone back in time. It then differs from the peer's in blocks that no bitmap of DRBD lists.
	IsRestored bool
	// IsUnshared means that this node has served alone, and that the peer has not caught up since. Only an operator gives up
	// such a copy. An accepted loss does not, because this node may have served after it.
	IsUnshared bool
	// IsPeerKept means that the peer has writes that this copy has lost in a restore, and that no operator has given them up.
	IsPeerKept bool
	// IsUnsafe means that a setting of DRBD voids the guarantee.
	IsUnsafe bool
	// IsDiskBusy means that the disk has requests. DiskProgress changes when it completes one.
	IsDiskBusy   bool
	DiskProgress string
}

// IsDamaged reports whether the copy may lack writes although the node is a member, and no resync is repairing it.
func (f *Facts) IsDamaged() bool {
	return f.IsMarked || f.Link != LinkUp && (f.Disk == Inconsistent || f.Disk == Outdated)
}

// isPeerSecondary needs a report. A copy that connects after a boot thaws a frozen primary, whose writes it then lacks.
func (f *Facts) isPeerSecondary() bool { return f.IsPeerSetUp && !f.IsPeerServing }

// mayMeetMember reports whether DRBD may choose between this copy and that of another member. It could prefer a crashed primary whose
// disk has failed, so such a copy stays away from a sound one.
func (f *Facts) mayMeetMember() bool { return !f.IsMarked || f.IsPeerDamaged }

// Action is one step.
type Action uint8

// The actions.
const (
	// Idle lasts until the facts change, and Wait only for a moment.
	Idle Action = iota
	Wait
	// Mark and Unmark save Facts.IsMarked. Unmark does nothing if the disk has failed again.
	Mark
	Unmark
	// MarkFlushed clears Facts.IsUnflushed.
	MarkFlushed
	// MarkUnshared saves Facts.IsUnshared and KeepPeer saves Facts.IsPeerKept. MarkShared clears both, and so may an operator.
	MarkUnshared
	KeepPeer
	MarkShared
	// Invalidate on a secondary, and InvalidatePeer on a primary, make the next resync copy every block to the secondary. They need
	// the link off, change no data, and then clear Facts.IsRestored.
	Invalidate
	InvalidatePeer
	// Attach sets the resource up anew, with the link off. It sets Facts.IsUnflushed.
	Attach
	Connect
	// ConnectAndYield lets the peer overwrite this copy if both have changed.
	ConnectAndYield
	// Disconnect does not ask the peer, which freezes if it is primary.
	Disconnect
	// Promote fails if DRBD would have to fence the peer. PromoteAlone tells DRBD that this is done. PromoteOutdated also forces it.
	Promote
	PromoteAlone
	PromoteOutdated
	// Release begins to end the users of the file system, to unmount it and to demote. Its write-back needs the other actions.
	Release
	// Resume completes the frozen I/O without the peer.
	Resume
	// Abandon kills the users of the file system and fails its I/O, which leaves the node Diskless. It then begins a Release.
	Abandon
	// Read asks the master for the in-sync set. Add and Remove change the peer's membership, in the term of the facts.
	Read
	Add
	Remove

	actionCount
)

// String describes the action for the log.
func (a Action) String() string {
	return [actionCount]string{
		"idle", "wait", "mark the disk as failed", "clear the mark of the failed disk", "clear the mark of the lost cache",
		"note that only this copy gets the writes", "keep the peer's copy from being overwritten", "note that the peer has every write",
		"ask for a full resync of this restored copy", "ask for a full resync from this restored copy", "attach the disk",
		"connect", "connect as the side that is overwritten", "disconnect", "promote", "promote without the peer", "promote the outdated copy",
		"unmount and demote", "resume I/O without the peer", "fail the I/O and unmount",
		"read the in-sync set", "add the peer to the in-sync set", "remove the peer from the in-sync set",
	}[a]
}

// Result is the outcome of an action. One that has failed may still have taken effect.
type Result struct {
	HasFailed bool
	// Set is the answer to Read.
	Set Set
}
