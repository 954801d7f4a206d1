package machine

import (
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Goal: the check of a unit begins after its start, also on a node that has been master before.
func TestUnitIsNotExpectedWhileItsLevelStartsIt(t *testing.T) {
	t.Parallel()
	const unit = "web.service"
	members := map[levels.Target][]string{levels.RoleTarget(levels.RoleMaster, levels.Last): {unit}}
	machine := machineAfter(t, MembersObserved{Members: members})
	step := func(event Event) []Action { return machine.Step(levels.Instant(time.Second), event).Actions }
	finish := func(task levels.TaskID, target levels.Target) []Action {
		if _, mustRun := machine.Expects(unit); mustRun && len(members[target]) > 0 {
			t.Errorf("the unit must run while a task of %v is open:\n%s", target, machine.Describe())
		}
		done := lists.Map(members[target], func(name string) levels.Member { return levels.Member{Unit: name, Outcome: levels.OutcomeDone} })

		return step(TaskFinished{Task: task, Members: done})
	}
	for _, change := range []RoleChanged{
		{Role: levels.RoleMaster, Term: 1, Master: "n1"},
		{Role: levels.RoleSpare, Term: 2, Master: "n2"},
		{Role: levels.RoleMaster, Term: 3, Master: "n1"},
	} {
		for actions := step(change); len(actions) > 0; actions = actions[1:] {
			switch order := actions[0].(type) {
			case StartUnits:
				actions = append(actions, finish(order.Task, order.Target)...)
			case StopUnits:
				actions = append(actions, finish(order.Task, order.Target)...)
			}
		}
		if _, mustRun := machine.Expects(unit); mustRun != (change.Role == levels.RoleMaster) {
			t.Errorf("as %v in term %d, the unit must run: %t", change.Role, change.Term, mustRun)
		}
	}
}
