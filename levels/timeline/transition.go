package timeline

import (
	"cmp"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Limits for the time between linked runs.
const (
	// ClockSlack covers the delay of gossip and the difference between the clocks of the nodes.
	ClockSlack = 5 * time.Second
	// MaxGap covers the waits within a transition, such as the lease of a lost master and an election.
	MaxGap = time.Minute
)

// Transition is a group of linked runs, in the order of their start. Only the zero value is empty.
type Transition struct {
	Runs []Run
	// Loss is nil unless the caller has added it, see [FindLoss].
	Loss *Loss
}

// SingleRun returns a transition that contains only the given run.
func SingleRun(run Run) Transition { return Transition{Runs: []Run{run}} }

// TransitionOf returns the transition to which the run belongs. runs may include the run and duplicates.
func TransitionOf(run Run, runs []Run) Transition {
	all := distinct(append([]Run{run}, runs...))
	start := slices.IndexFunc(all, func(other Run) bool { return other.same(run) })
	next := lists.Map(all, func(demoted Run) int { return successor(all, demoted) })
	linked := map[int]bool{start: true}
	for queue := []int{start}; len(queue) > 0; queue = queue[1:] {
		at := queue[0]
		for other := range all {
			if !linked[other] && (next[at] == other || next[other] == at || belongTogether(all[at], all[other])) {
				linked[other] = true
				queue = append(queue, other)
			}
		}
	}
	var transition Transition
	for at := range all {
		if linked[at] {
			transition.Runs = append(transition.Runs, all[at])
		}
	}

	return transition
}

func (r Run) same(other Run) bool {
	return r.Node == other.Node && r.Run == other.Run && r.Incarnation == other.Incarnation && r.Begin.Equal(other.Begin)
}

// distinct sorts runs by start, node and number, and removes duplicates.
func distinct(runs []Run) []Run {
	slices.SortStableFunc(runs, func(a, b Run) int {
		return cmp.Or(a.Begin.Compare(b.Begin), cmp.Compare(a.Node, b.Node), cmp.Compare(a.Run, b.Run), cmp.Compare(a.Incarnation, b.Incarnation))
	})

	return slices.CompactFunc(runs, Run.same)
}

// successor returns the index of the run that makes the successor master, or -1. It is the first one under
// the same term on another node, or under the next term of any run. If that term has no such run, the
// successor's node has sent no records.
func successor(runs []Run, demoted Run) int {
	if !demoted.releasesMastership() {
		return -1
	}
	best := -1
	for i, run := range runs { // sorted by start
		makesMaster := run.makesMaster() && (run.Term > demoted.Term || run.Node != demoted.Node)
		if run.Term < demoted.Term || run.Term == demoted.Term && !makesMaster || gap(run, demoted) > MaxGap {
			continue
		}
		if best < 0 || run.Term < runs[best].Term || run.Term == runs[best].Term && makesMaster && !runs[best].makesMaster() {
			best = i
		}
	}
	if best >= 0 && !runs[best].makesMaster() {
		return -1
	}

	return best
}

// belongTogether reports whether two runs are linked, apart from successors. It is symmetric.
func belongTogether(a, b Run) bool {
	if a.Node != b.Node {
		return belongAcrossNodes(a, b)
	}
	if b.Begin.Before(a.Begin) {
		a, b = b, a
	}
	apart := gap(a, b)
	switch {
	case a.Incarnation != b.Incarnation || apart > MaxGap:
		return false
	case a.Operation != 0 && a.Operation == b.Operation:
		return true
	case apart > ClockSlack || b.Run != a.Run+1:
		return false
	case a.Outcome != "completed":
		return true
	case b.Operation != 0:
		return false
	case a.Sequence == levels.Demote: // a larger difference means that there was another mastership
		return b.Term <= a.Term+1
	case a.Sequence == levels.Init || a.Sequence == levels.Qualify:
		return b.Sequence == levels.Promote && b.target() == levels.RoleVice && a.Term == b.Term
	default:
		return false
	}
}

// belongAcrossNodes reports whether two runs of different nodes are linked.
func belongAcrossNodes(a, b Run) bool {
	apart := gap(a, b)
	switch {
	case a.shutdown() == levels.OperationClusterShutdown && b.shutdown() == levels.OperationClusterShutdown:
		return apart <= MaxGap
	case a.Term != b.Term || apart > ClockSlack:
		return false
	case a.Sequence == levels.Init || b.Sequence == levels.Init:
		return a.Sequence == b.Sequence
	case a.shutdown() == levels.OperationShutdown && b.shutdown() == levels.OperationShutdown:
		return true
	case a.demotesMaster() || b.demotesMaster(): // linked only to its successor
		return false
	default:
		return a.Operation == 0 || b.Operation == 0
	}
}
