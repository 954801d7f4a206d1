package agreed

import "github.com/cssc-ha/cssc/levels"

// Lock says whether a node is locked. Only that node writes it, before a lock or an unlock begins. Its removal deletes it.
type Lock struct {
	IsLocked bool `json:"locked"`
	// Version is that of the state in which the entry last changed.
	Version uint64 `json:"version"`
}

// LocalLock is what a node has on its own disk. Seen is the Lock.Version that IsLocked already accounts for.
type LocalLock struct {
	IsLocked bool
	Seen     uint64
}

// Overrides reports whether the node must follow the entry, because it has missed or forgotten that change. If they differ otherwise,
// the entry must follow the node: the operation has failed, was an unlock without a quorum, or is older than the state.
// An unlock ends only a lock of which the state has known. Any other one is from before a join, and the unlock meant a former installation.
func (l Lock) Overrides(local LocalLock) bool {
	isUnknownLock := local.IsLocked && local.Seen == 0

	return l.IsLocked != local.IsLocked && l.Version > local.Seen && !isUnknownLock
}

// SetLock changes the entry of a node, and reports whether it was different.
func (s *State) SetLock(node levels.NodeID, isLocked bool) bool {
	if s.Locks[node].IsLocked == isLocked {
		return false
	}
	if s.Locks == nil {
		s.Locks = map[levels.NodeID]Lock{}
	}
	s.Locks[node] = Lock{IsLocked: isLocked, Version: s.Version}

	return true
}
