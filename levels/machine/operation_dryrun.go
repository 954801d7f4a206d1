package machine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// describeOperation returns the plan of a dry run: one line for each step, and below a sequence one
// line for each level that is not empty.
func (m *Machine) describeOperation(op *OperationState, ev OperationRequested) []string {
	var lines []string
	steps := m.planOperation(op)
	if run := m.state.Run; run != nil {
		first := "wait for the end of"
		if op.Kind == levels.OperationShutdown || len(steps) > 0 && steps[0].sequence.Outranks(run.Sequence) {
			first = "cancel"
		}
		lines = append(lines, fmt.Sprintf("%s %v at level %v", first, run.Sequence, run.level()))
	}
	stopped := dryRun{targets: map[levels.Target]bool{}, units: map[string]bool{}}
	for _, st := range steps {
		switch st.kind {
		case stepRun:
			line := st.sequence.String()
			if st.from != st.to {
				line += fmt.Sprintf(" (%v → %v)", st.from, st.to)
			}
			lines = append(lines, line)
			lines = append(lines, m.describePlannedRun(m.newRun(st), stopped)...)
		case stepRelease:
			lines = append(lines, m.describeRelease(op, ev, st.node))
		case stepPersist:
			lines = append(lines, persistLine(st.qualified))
		case stepLeave:
			lines = append(lines, "leave the cluster", endingLine(st.mode))
		case stepAwaitSuccessor:
			lines = append(lines, m.describeSuccessorWait(op, st.to))
		case stepAwaitStandbys:
			lines = append(lines, "wait until the other nodes have stopped")
		case stepNone, stepAdoptRole:
		}
	}
	if op.Kind == levels.OperationStart {
		if len(m.state.StoppedUnits) > 0 {
			lines = append(lines, "start "+strings.Join(m.stoppedUnits(), ", "))
		}
		lines = append(lines, "join the cluster", "init in the role that the election assigns")
	}

	return lines
}

// describeRelease describes the release of the role, and says if no node can take it over.
func (m *Machine) describeRelease(op *OperationState, ev OperationRequested, to levels.NodeID) string {
	line := "release the role"
	if to != "" {
		line += " to " + string(to)
	}
	if why := m.noTakeoverReason(ev); why != "" && op.RoleToRelease == levels.RoleMaster && !op.HadTakeoverTarget {
		line += "; no other node can take over now" + why
	}

	return line
}

// describeSuccessorWait describes the wait for a successor.
func (m *Machine) describeSuccessorWait(op *OperationState, role levels.Role) string {
	minutes := (m.namingLimit(role) + m.readyLimit(role) + time.Minute - 1) / time.Minute

	return fmt.Sprintf("wait until %s is %v and ready (time limit %d min)", cmp.Or(op.To, "another node"), role, minutes)
}

func persistLine(qualified bool) string {
	if qualified {
		return "mark the node as unlocked"
	}

	return "mark the node as locked"
}

func endingLine(mode levels.Mode) string {
	switch mode {
	case levels.ModeNoboot:
		return "keep the node running without the cluster"
	case levels.ModeStandalone:
		return "reboot; the next boot runs without the cluster"
	case levels.ModeSoftReboot:
		return "restart all services of the operating system, without the kernel (soft-reboot)"
	case levels.ModeNone, levels.ModeReboot, levels.ModePoweroff, levels.ModeHalt:
	}

	return mode.String()
}

// dryRun holds what the steps so far would have stopped.
type dryRun struct {
	targets map[levels.Target]bool
	units   map[string]bool
}

func (m *Machine) describePlannedRun(run *RunState, stopped dryRun) []string {
	var lines []string
	for index := range run.LevelRange.Len() {
		level := run.LevelRange.At(index)
		var actions []string
		for _, stage := range m.stages(run, index) {
			if (stage.Kind == StageStop || stage.Kind == StageStopUnits) && stage.Target != (levels.Target{}) {
				if stopped.targets[stage.Target] || !m.mayBeActive(stage.Target) {
					continue
				}
				stopped.targets[stage.Target] = stage.Kind == StageStop
			}
			if stage.Kind == StageInvoke {
				actions = append(actions, m.describeCalls(run, level, stopped)...)
				stage = startStage(levels.SequenceTarget(levels.Position{Sequence: run.Sequence, Level: level}))
			}
			actions = append(actions, m.describeStage(stage, stopped)...)
		}
		if len(actions) > 0 {
			lines = append(lines, fmt.Sprintf("  level %v: %s", level, strings.Join(actions, "; ")))
		}
	}

	return lines
}

func (m *Machine) describeCalls(run *RunState, level levels.Level, stopped dryRun) (actions []string) {
	for r := range m.callbacks.knownCallbacks() {
		if r.Position != (levels.Position{Sequence: run.Sequence, Level: level}) {
			continue
		}
		switch a := m.callbacks.absent(keyOf(r)); {
		case stopped.units[r.Unit]:
			actions = append(actions, fmt.Sprintf("skip %s, because %s has stopped", r.Component, r.Unit))
		case a == nil:
			actions = append(actions, "call "+r.Component)
		case !a.isGoneFor(run.point()):
			actions = append(actions, "call "+r.Component+" when it has registered again")
		default:
			actions = append(actions, fmt.Sprintf("skip %s, because %s", r.Component, a.reason()))
			if m.callbacks.undemotedIndex(keyOf(r)) >= 0 && m.tracker().mayEnd(r) {
				actions = append(actions, m.describeStage(Stage{Kind: StageStopUnits, Units: []string{r.Unit}}, stopped)...)
			}
		}
	}

	return actions
}

func (m *Machine) describeStage(stage Stage, stopped dryRun) []string {
	target := stage.Target
	units := stage.Units
	if len(units) == 0 {
		units = lists.Without(m.targets.Members[target], func(u string) bool {
			return m.isRetained(target, stage.RetainedRole, u)
		})
	}
	if stage.Kind == StageStop {
		units = slices.Concat(units, m.formerOf(target))
	}
	for _, unit := range units {
		stopped.units[unit] = stage.Kind != StageStart
	}
	switch list := strings.Join(units, ", "); {
	case len(units) == 0:
		return nil
	case stage.Kind == StageStart:
		return []string{fmt.Sprintf("start %v (%s)", target, list)}
	case stage.Kind == StageStop:
		return []string{fmt.Sprintf("stop %v (%s)", target, list)}
	default:
		return []string{"stop " + list}
	}
}
