package timeline

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Begin returns the start of the first run, or the time of the loss.
func (t Transition) Begin() time.Time {
	if t.Loss != nil && t.Loss.At.Before(t.Runs[0].Begin) {
		return t.Loss.At.In(t.Runs[0].Begin.Location())
	}

	return t.Runs[0].Begin
}

// End returns the end of the last run.
func (t Transition) End() time.Time {
	return slices.MaxFunc(t.Runs, func(a, b Run) int { return a.end().Compare(b.end()) }).end()
}

// Duration returns the time from Begin to End.
func (t Transition) Duration() time.Duration { return t.End().Sub(t.Begin()) }

// Cause returns the cause of the operation, or else of the first run of the first node.
func (t Transition) Cause() string {
	if i := slices.IndexFunc(t.Runs, func(run Run) bool { return run.Operation != 0 }); i >= 0 {
		return t.Runs[i].cause()
	}
	first := t.Nodes()[0]

	return t.Runs[slices.IndexFunc(t.Runs, func(run Run) bool { return run.Node == first })].cause()
}

// Terms returns the lowest and the highest term of the runs.
func (t Transition) Terms() (first, last levels.Term) {
	first = t.Runs[0].Term
	last = t.Runs[0].Term
	for _, run := range t.Runs {
		first = min(first, run.Term)
		last = max(last, run.Term)
	}

	return first, last
}

// Nodes returns the nodes in the order of their part in the transition: those with an operation, old
// masters, new masters, others. Nodes with the same part are sorted by name.
func (t Transition) Nodes() []levels.NodeID {
	rank := map[levels.NodeID]int{}
	for _, run := range t.Runs {
		current := 4
		switch {
		case run.Operation != 0:
			current = 1
		case run.releasesMastership():
			current = 2
		case run.makesMaster():
			current = 3
		}
		if known, seen := rank[run.Node]; !seen || current < known {
			rank[run.Node] = current
		}
	}
	return slices.SortedFunc(maps.Keys(rank), func(a, b levels.NodeID) int {
		return cmp.Or(cmp.Compare(rank[a], rank[b]), compareNames(string(a), string(b)))
	})
}

// Title describes the transition in a few words.
func (t Transition) Title() string {
	old, successor := t.masters()
	operation, operated := t.operation()
	operatedNodes := names(operated)
	switch {
	case operation == levels.OperationSwitchover && slices.Contains(operated, successor):
		return fmt.Sprintf("switchover of %s, which stays master", operatedNodes)
	case operation == levels.OperationSwitchover && successor != "":
		return fmt.Sprintf("switchover from %s to %s", operatedNodes, successor)
	case operation != levels.OperationUnknown && successor != "" && !slices.Contains(operated, successor):
		return fmt.Sprintf("%v of %s, %s takes over", operation, operatedNodes, successor)
	case operation != levels.OperationUnknown:
		return fmt.Sprintf("%v of %s", operation, operatedNodes)
	case !slices.ContainsFunc(t.Runs, func(run Run) bool { return run.Sequence != levels.Init }):
		return "init of " + names(t.Nodes())
	case successor != "" && old != "" && old != successor:
		return fmt.Sprintf("failover from %s to %s", old, successor)
	case successor != "":
		return "failover to " + string(successor)
	case old != "":
		return string(old) + " gives up the mastership"
	default:
		return fmt.Sprintf("%v of %s", t.Runs[0].Sequence, names(t.Nodes()))
	}
}

// masters returns the node that released the mastership and the last one that became master by promote.
// Either may be empty.
func (t Transition) masters() (old, successor levels.NodeID) {
	for _, run := range t.Runs {
		switch {
		case old == "" && run.releasesMastership():
			old = run.Node
		case run.makesMaster() && run.Sequence == levels.Promote:
			successor = run.Node
		}
	}
	if t.Loss != nil {
		old = t.Loss.Node
	}

	return old, successor
}

// operation returns the kind of the first operation and the nodes with an operation of that kind.
func (t Transition) operation() (kind levels.OperationKind, nodes []levels.NodeID) {
	for _, run := range t.Runs {
		current := run.OperationKind
		if run.shutdown() == levels.OperationClusterShutdown {
			current = levels.OperationClusterShutdown
		}
		if kind == levels.OperationUnknown {
			kind = current
		}
		if kind != levels.OperationUnknown && current == kind && !slices.Contains(nodes, run.Node) {
			nodes = append(nodes, run.Node)
		}
	}
	slices.SortFunc(nodes, func(a, b levels.NodeID) int { return compareNames(string(a), string(b)) })

	return kind, nodes
}

// names lists up to seven nodes. Of a longer list it names six and counts the others.
func names(nodes []levels.NodeID) string {
	const shown = 6
	list := lists.Convert[string](nodes)
	if len(nodes) > shown+1 {
		list = append(list[:shown], fmt.Sprintf("%d more", len(nodes)-shown))
	}
	if len(list) < 2 {
		return strings.Join(list, "")
	}

	return strings.Join(list[:len(list)-1], ", ") + " and " + list[len(list)-1]
}

// compareNames compares numbers within names by value, so that n2 sorts before n10.
func compareNames(a, b string) int {
	for a != "" && b != "" {
		headA := leadingChunk(a)
		headB := leadingChunk(b)
		order := cmp.Compare(headA, headB)
		if digit(a[0]) && digit(b[0]) {
			x := strings.TrimLeft(headA, "0")
			y := strings.TrimLeft(headB, "0")
			order = cmp.Or(cmp.Compare(len(x), len(y)), cmp.Compare(x, y), order)
		}
		if order != 0 {
			return order
		}
		a = a[len(headA):]
		b = b[len(headB):]
	}

	return cmp.Compare(len(a), len(b))
}

// leadingChunk returns the leading digits of the name, or the part before the first digit.
func leadingChunk(name string) string {
	end := 1
	for end < len(name) && digit(name[end]) == digit(name[0]) {
		end++
	}

	return name[:end]
}

func digit(b byte) bool { return b >= '0' && b <= '9' }
