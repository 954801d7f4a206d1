package units

import (
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// LevelRanges holds the level range of each sequence, indexed by sequence.
type LevelRanges [7]levels.LevelRange

// LevelRangesOf returns the level ranges of a configuration.
func LevelRangesOf(config machine.Config) LevelRanges {
	var ranges LevelRanges
	for _, sequence := range levels.Sequences() {
		ranges[sequence] = config.Sequences[sequence].LevelRange
	}

	return ranges
}

// role returns the level range of the role targets. They run in init and in promote, so the longer
// of the two counts.
func (l LevelRanges) role() levels.LevelRange {
	return levels.LevelRange{Top: max(l[levels.Init].Top, l[levels.Promote].Top)}
}

// targetSpec describes one target to generate.
type targetSpec struct {
	target levels.Target
	// after are the targets in After=. They stop only after this one.
	after []levels.Target
	// later are the lasting targets of higher levels, nearest first. Their members stop before
	// those of this target.
	later       []levels.Target
	description string
}

// targetSpecs returns the description of every target.
func (l LevelRanges) targetSpecs() []targetSpec {
	nodeStates := []string{"ready", "spare", "offline"}
	initTargets := sequenceTargets(l[levels.Init], levels.Init)
	var out []targetSpec
	for _, sequence := range levels.Sequences() {
		targets := sequenceTargets(l[sequence], sequence)
		for i, target := range targets {
			r := targetSpec{target: target, after: targets[max(0, i-1):i], description: fmt.Sprintf("CSSC %s level %s", sequence, target.Level)}
			if sequence == levels.Init {
				r.later = slices.Concat(targets[i+1:], lists.Map(nodeStates, levels.PlainTarget),
					l.roleFrom(levels.RoleMaster, target.Level), l.roleFrom(levels.RoleVice, target.Level))
			}
			out = append(out, r)
		}
	}
	for _, role := range []levels.Role{levels.RoleMaster, levels.RoleVice} {
		targets := l.roleTargets(role)
		for i, target := range targets {
			r := targetSpec{target: target, after: targets[max(0, i-1):i], description: fmt.Sprintf("CSSC %s role level %s", role, target.Level)}
			if _, ok := l[levels.Init].Index(target.Level); ok {
				r.after = append(slices.Clip(r.after), levels.SequenceTarget(levels.Position{Sequence: levels.Init, Level: target.Level}))
			}
			r.later = append(append(r.later, targets[i+1:]...), levels.PlainTarget(role.String()))
			out = append(out, r)
		}
		last := targets[len(targets)-1]
		out = append(out, targetSpec{
			target: levels.PlainTarget(role.String()), after: []levels.Target{last},
			description: fmt.Sprintf("CSSC %s role complete", role),
		})
	}
	for _, name := range nodeStates {
		out = append(out, targetSpec{
			target: levels.PlainTarget(name), after: initTargets[len(initTargets)-1:],
			description: "CSSC node is " + name,
		})
	}

	return out
}

func sequenceTargets(levelRange levels.LevelRange, sequence levels.Sequence) []levels.Target {
	return lists.Map(slices.Collect(levelRange.All()), func(level levels.Level) levels.Target {
		return levels.SequenceTarget(levels.Position{Sequence: sequence, Level: level})
	})
}

func (l LevelRanges) roleTargets(role levels.Role) []levels.Target {
	return lists.Map(slices.Collect(l.role().All()), func(level levels.Level) levels.Target { return levels.RoleTarget(role, level) })
}

// roleFrom returns the targets of a role from the given init level upwards. Their members stop
// before those of the init level.
func (l LevelRanges) roleFrom(role levels.Role, level levels.Level) []levels.Target {
	targets := l.roleTargets(role)
	from := len(targets) - 1
	if index, ok := l[levels.Init].Index(level); ok && level != levels.Last {
		from = index
	}

	return append(targets[from:], levels.PlainTarget(role.String()))
}
