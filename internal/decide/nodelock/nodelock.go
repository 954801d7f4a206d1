// Package nodelock decides what a node does while its own lock may differ from its entry in the cluster state.
//
// A lock is stored in both places, and either write can fail. These rules keep a node that an operator has locked from taking a role
// after a reboot, in the middle of its maintenance.
package nodelock

import (
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/levels"
)

// Facts is what a node knows about its lock.
type Facts struct {
	State levels.NodeState
	Local agreed.LocalLock
	// Entry is from the node's copy of the cluster state, which may be outdated.
	Entry    agreed.Lock
	IsMaster bool
	// HasWriter means that the cluster state can be changed: a master is known, or the node is the whole cluster.
	HasWriter bool
	// HasPermit means that the copy still records an operation of this node.
	HasPermit bool
	// IsCurrent means that the copy is committed, and that the node knows of no newer one.
	IsCurrent bool
	// WasCurrent means that this agent has had a master's state once, and has obeyed it. Only the node itself writes its entry, so it
	// cannot miss a lock after that.
	WasCurrent bool
	// LagsBehindMaster means that the master has announced a write that the copy lacks.
	LagsBehindMaster bool
	// ReachesMaster means that the master answers this node.
	ReachesMaster bool
}

func (f Facts) mustLock() bool { return !f.Local.IsLocked && f.Entry.Overrides(f.Local) }

// IsForgotten reports whether the node is starting unlocked, although the cluster state says that it is locked.
func (f Facts) IsForgotten() bool {
	return (f.State == levels.StateJoining || f.State == levels.StateInitializing) && f.mustLock()
}

// MayHaveMissedLock covers a node that has started without the master's state, for which init waits only one lease. The node does not
// wait for a master that it cannot reach: the state would never arrive, and the node may have to replace that master.
func (f Facts) MayHaveMissedLock() bool {
	awaitsState := !f.Local.IsLocked && f.LagsBehindMaster && f.ReachesMaster

	return !f.WasCurrent && (awaitsState || f.mustLock())
}

// Hold keeps the node from a role while the cluster state may lock it.
func (f Facts) Hold() mastership.Hold {
	switch isJoining := f.State == levels.StateJoining; {
	case f.IsForgotten():
		return mastership.Hold{Blocks: mastership.Stand | mastership.Init}
	case isJoining && !f.IsMaster && !f.IsCurrent:
		return mastership.Hold{Blocks: mastership.Init}
	case !isJoining && f.MayHaveMissedLock():
		return mastership.Hold{Blocks: mastership.Stand | mastership.Promote, Keeps: mastership.KeepsMasterOrVice}
	default:
		return mastership.Hold{}
	}
}

// Step is what a node does between its operations.
type Step uint8

// The steps.
const (
	Wait Step = iota
	// Exchange reads the committed entry, and then obeys or corrects it. It also returns the permit.
	Exchange
	// SaveVersion records on the node's disk that the entry is obeyed, so that the entry cannot undo a later lock or unlock.
	SaveVersion
)

// Next returns the step that brings the node's lock and its entry into line.
func (f Facts) Next() Step {
	differs := f.Entry.IsLocked != f.Local.IsLocked
	mayObeyNow := f.State != levels.StateInitializing || !f.Entry.IsLocked
	switch {
	case f.Entry.Overrides(f.Local) && mayObeyNow, differs && f.HasWriter, f.HasPermit:
		return Exchange
	case f.Entry.Version != f.Local.Seen && f.HasWriter && f.IsCurrent:
		return SaveVersion
	default:
		return Wait
	}
}
