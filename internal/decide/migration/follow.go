package migration

import (
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// KeepAliveInterval is the interval at which a command sends KeepAlive.
	KeepAliveInterval = time.Second
	// HandoverTimeout bounds the time for which an address and the stop of the old tool wait for each other.
	HandoverTimeout = time.Minute
	// holderDelay and backupDelay are the times without a command after which an agent restores its old tool. The holder is first.
	holderDelay = 5 * time.Second
	backupDelay = 7 * time.Second
	// viceTimeout bounds the wait for further claims.
	viceTimeout = 1500 * time.Millisecond
)

// Duty is what an agent does next without a request.
type Duty int

// The duties.
const (
	Wait Duty = iota
	MustRetire
	MustRestore
	// StartIfVacant starts the old tool if a probe finds that no machine has the addresses. It stays disabled, because the node that
	// does not answer may know of an agreed move.
	StartIfVacant
)

// Sight is what an agent knows.
type Sight struct {
	Self   levels.NodeID
	Record *Record
	Own    Report
	// Others has the reports of the other nodes, and nil for one that does not answer.
	Others []*Report
	// Quiet is the time since a command was last heard, a node was applying, or cssc last had addresses here.
	// Claimed is that since the first claim of any node.
	Quiet, Claimed time.Duration
}

// Claims counts the nodes that have started the unit of an address.
func (s *Sight) Claims() int {
	return lists.Count(append([]*Report{&s.Own}, s.Others...), func(r *Report) bool { return r != nil && r.Claims })
}

// IsApplying reports whether a change of the configuration is under way. It may be that of a command that is gone.
func (s *Sight) IsApplying() bool {
	return s.Own.IsApplying || slices.ContainsFunc(s.Others, func(r *Report) bool { return r != nil && r.IsApplying })
}

// MayHaveSilentHolder reports whether a node does not answer, and the old tool runs on none of the others.
func (s *Sight) MayHaveSilentHolder() bool {
	isActive := func(r *Report) bool { return r != nil && r.IsActive() }

	return slices.Contains(s.Others, nil) && !s.Own.IsActive() && !slices.ContainsFunc(s.Others, isActive)
}

// isHeldElsewhere reports whether cssc has an address on another node. One that has missed the way back may have founded a cluster.
func (s *Sight) isHeldElsewhere() bool {
	return slices.ContainsFunc(s.Others, func(r *Report) bool { return r != nil && r.HasAddresses && r.Claims && r.Holds(s.Record.Addresses) })
}

// Follow returns what makes the old tool of a node match the configuration.
func Follow(s *Sight) Duty {
	switch {
	case s.Record == nil || s.Record.Phase == Done:
		return Wait
	case s.Own.HasAddresses:
		return followCSSC(s)
	case s.Record.Phase == Restored && s.Own.IsActive() && s.isHeldElsewhere():
		return MustRetire
	default:
		return followOldTool(s)
	}
}

// followCSSC stops the old tool. One that has an address keeps it until cssc waits for it, so that clients hardly notice.
func followCSSC(s *Sight) Duty {
	if !s.Own.IsActive() && !s.Own.IsEnabled() && s.Record.Phase == Open || s.Own.Holds(s.Record.Addresses) && s.Claims() < s.neededClaims() {
		return Wait
	}

	return MustRetire
}

// neededClaims returns the number of nodes that should wait for an address when the old tool stops.
func (s *Sight) neededClaims() int {
	needed := 1
	masters := []levels.NodeID(nil)
	for _, a := range s.Record.Addresses {
		masters = lists.AppendNew(masters, s.Record.Group(a.Group).Holder)
		switch {
		case a.Group != "" && !s.Own.Has(a): // the old tool might yet take it, beside the master of its group
			return 0
		case s.Claimed >= viceTimeout:
		case a.OfVice:
			needed = max(needed, 2)
		default:
			needed = max(needed, len(masters))
		}
	}

	return needed
}

// followOldTool restores the old tool when the command is gone. It takes an address whoever has it, so cssc must have none anywhere.
func followOldTool(s *Sight) Duty {
	delay := backupDelay
	if s.Self == s.Record.Holder {
		delay = holderDelay
	}
	switch {
	case s.Record.Phase == Restored, s.Quiet < delay, s.Claims() > 0,
		slices.ContainsFunc(s.Others, func(r *Report) bool { return r != nil && r.HasAddresses }):
		return Wait
	case !slices.Contains(s.Others, nil):
		return MustRestore
	case s.Record.RunsServices() && !s.Record.IsBack && !s.MayHaveSilentHolder(): // the Apply comes after the end of its last unit
		return MustRestore
	case s.Record.RunsServices(): // a probe cannot show that the silent node has no file system mounted
		return Wait
	case !s.Own.IsActive() && slices.ContainsFunc(s.Record.Found, func(u Unit) bool { return u.IsActive }):
		return StartIfVacant
	default:
		return Wait
	}
}

// Forgotten returns the move of which a node without a record knows nothing, because it was restored from an earlier backup, or nil.
// If the tool also runs on the node that has the record, an operator has given it another purpose. A way back that has only begun
// leaves the addresses with cssc.
func Forgotten(self levels.NodeID, tool string, other *Report) *Record {
	record := other.Record
	if record == nil || record.Tool != tool || record.IsBack && !other.Claims || !slices.Contains(record.Nodes, self) {
		return nil
	}
	if !other.HasAddresses || other.IsActive() || other.IsEnabled() {
		return nil
	}

	return record
}
