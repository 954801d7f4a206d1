package recovery

import (
	"cmp"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// Some services and checks belong to the node, and not to one group. The default group runs and restarts them. The other groups get its
// findings, so that each moves its own role, and none touches the units.

// HealthForGroups returns the state of the given units for the other groups, and of those given checks that count.
func (s *Supervision) HealthForGroups(facts *Facts, units, checks []string) (health levels.NodeHealth, views []levels.CheckView) {
	units = lists.Filter(units, s.isRequired)
	ended := map[string][]levels.MemberView{}
	for _, member := range slices.Concat(s.MissingNow(), facts.ended) {
		if member.Component == "" {
			ended[member.Unit] = append(ended[member.Unit], member)
		}
	}
	for _, name := range units {
		health.Units = append(health.Units, s.nodeUnit(facts, name, ended[name]))
	}
	for _, c := range s.Checks.all {
		if !slices.Contains(checks, c.Name) || c.Unit != "" && !slices.Contains(units, c.Unit) {
			continue
		}
		view := c.CheckView
		if _, counts := s.checkedTarget(c.Unit); !counts {
			view = levels.CheckView{Name: c.Name, Kind: c.Kind, Target: c.Target, Unit: c.Unit, State: levels.CheckIdle}
		}
		view.IsOfNode = true
		views = append(views, view)
	}

	return health, views
}

func (s *Supervision) nodeUnit(facts *Facts, name string, ended []levels.MemberView) levels.NodeUnit {
	outage := (&levels.View{EndedMembers: ended}).OwnOutage()
	hasStarted := slices.ContainsFunc(s.Targets.Of(name), func(target levels.Target) bool {
		return layout.RunsOnMaster(target) && s.of(name).hasStarted(target)
	})
	isAwaited := !hasStarted && !s.IsReady // init may still start it
	if isAwaited {
		outage = cmp.Or(outage, levels.Outage{Kind: levels.OutageFailure, Text: name + " has not started yet"})
	}
	state := levels.NodeUnit{Unit: name, Outage: outage.Kind, OutageText: outage.Text}
	for _, f := range facts.faults {
		switch {
		case f.Unit == name:
			state.RestartMayHelp = facts.restartMayHelp(f)
			if f.Kind != levels.FaultCheck { // the groups get the check itself
				state.Fault = f.Fault
			}
		case isAwaited && f.isBlocking && state.Fault.Kind == "":
			state.Fault = levels.Fault{Kind: levels.FaultUnit, Name: name, Text: "it waits because " + f.String()}
		}
	}

	return state
}
