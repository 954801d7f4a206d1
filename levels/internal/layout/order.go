package layout

import (
	"cmp"

	"github.com/cssc-ha/cssc/levels"
)

// IsOfAllRoles reports whether every node starts the target.
func IsOfAllRoles(target levels.Target) bool {
	return target.Group == levels.Init.String() || target == levels.ReadyTarget()
}

// RunsOnMaster reports whether a master has the target.
func RunsOnMaster(target levels.Target) bool {
	return target.Group == levels.RoleMaster.String() || IsOfAllRoles(target)
}

// StartPosition returns the level that starts the target.
func StartPosition(target levels.Target) levels.Position {
	position := levels.Position{Sequence: levels.Promote, Level: target.Level}
	if target.Group == levels.Init.String() {
		position.Sequence = levels.Init
	}
	if target.Plain {
		position.Level = levels.Last
	}

	return position
}

// Compare orders by group, then the plain target before the levels in ascending order.
func Compare(a, b levels.Target) int {
	order := func(t levels.Target) int {
		if t.Plain {
			return -1
		}

		return t.Level.Rank()
	}

	return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(order(a), order(b)))
}

// CompareHeights orders the targets by their levels, whatever their groups.
func CompareHeights(a, b levels.Target) int {
	return cmp.Or(cmp.Compare(a.Height(), b.Height()), Compare(a, b))
}

// CompareStarts orders the targets as they were started: init, the roles, the plain targets.
func CompareStarts(a, b levels.Target) int {
	order := func(t levels.Target) int {
		switch {
		case t.Group == levels.Init.String():
			return 0
		case !t.Plain:
			return 1
		default:
			return 2
		}
	}

	return cmp.Or(cmp.Compare(order(a), order(b)), Compare(a, b))
}
