package outdated

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/levels"
)

// Problems says what to type for the outdated services of a node. Services that need the same step share a problem. isMaster is
// the role in the default group, which decides unless a unit is a member of one of the other groups.
func Problems(services []Service, isMaster bool, groups ...*levels.Status) (problems []levels.Problem) {
	for _, status := range groups {
		isMember := func(service Service) bool {
			return slices.ContainsFunc(status.Members, func(member levels.MemberView) bool { return member.Unit == service.Unit })
		}
		reword := func(text string) string { return advice.InGroup(status.Group, text) }
		for _, problem := range problemsInRole(lists.Filter(services, isMember), status.Role == levels.RoleMaster) {
			problem.Text = reword(problem.Text)
			problem.Commands = lists.Map(problem.Commands, reword)
			problems = append(problems, problem)
		}
		services = slices.DeleteFunc(slices.Clone(services), isMember)
	}

	return append(problemsInRole(services, isMaster), problems...)
}

func problemsInRole(services []Service, isMaster bool) (problems []levels.Problem) {
	var agent, harmless, disruptive []string
	for _, service := range services {
		switch unit := service.Unit; {
		case service.Version != "":
			problems = append(problems, levels.NewProblem(levels.ProblemProgramOutdated, fmt.Sprintf(
				"%s has version %s, which is not the agent's; install the package %s of the agent's version",
				unit, service.Version, adapterOf(unit))).WithUnit(unit))
		case unit == names.AgentUnit: // never in one command with the guard, since one of the two must enforce the lease
			agent = []string{unit}
		case !isMaster, names.IsInstance(unit, names.GuardUnit), unit == addressunit.Holder, strings.HasPrefix(unit, names.DRBDUnitPrefix):
			harmless = append(harmless, unit)
		default:
			disruptive = append(disruptive, unit)
		}
	}
	for _, units := range [][]string{harmless, agent} {
		if len(units) > 0 {
			text, restart := describe(units)
			problems = append(problems, levels.NewProblem(levels.ProblemProgramOutdated, text+"; run: "+restart, restart))
		}
	}
	if len(disruptive) > 0 {
		text, restart := describe(disruptive)
		problems = append(problems, advice.Problem(levels.NewProblem, advice.OutdatedOnMaster, text, restart))
	}

	return problems
}

func describe(units []string) (text, restart string) {
	units = slices.Compact(units)
	restart = "systemctl restart"
	for _, unit := range units {
		restart += " " + shell.Quote(unit)
	}

	return "a program that an upgrade has replaced still runs in " + strings.Join(units, ", "), restart
}
