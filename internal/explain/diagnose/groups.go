package diagnose

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// InGroup makes the commands of a problem select a group. A lock is the machine's, but a back-off is the group's.
func InGroup(group string, problem levels.Problem) levels.Problem {
	reword := func(text string) string {
		if problem.Kind == levels.ProblemPromoteFailed {
			return advice.InGroup(group, text, "unlock")
		}

		return advice.InGroup(group, text)
	}
	if group != "" {
		problem.Text = reword(problem.Text)
		problem.Commands = lists.Map(problem.Commands, reword)
	}

	return problem
}

// IsIdle reports whether a group has no service, address or callback. A node that takes no role cannot tell.
func IsIdle(status *levels.Status) bool {
	isService := func(r levels.Registration) bool { return r.Component != names.GroupsComponent }

	return FindNode(status.Nodes, status.Node).Eligible && len(status.Services)+len(status.Members) == 0 &&
		!slices.ContainsFunc(status.Registrations, isService)
}

// excuseIdle makes it a warning that the default group has no master, if all services are in other groups.
func excuseIdle(status *levels.Status, problem levels.Problem) levels.Problem {
	if len(status.Groups) > 0 && (problem.Kind == levels.ProblemNoMaster || problem.Kind == levels.ProblemNoQuorum) && IsIdle(status) {
		problem.Severity = levels.SeverityWarning
		problem.Text = "the default group, which has no services: " + problem.Text
	}

	return problem
}

// groupsFirst orders the advice. The default group's failover goes to all groups, and one that needs an accepted loss would refuse it.
func groupsFirst(status *levels.Status) string {
	if status.Quorate || !slices.ContainsFunc(status.Groups, func(group levels.GroupView) bool { return group.Master == "" }) {
		return ""
	}

	return "; " + advice.GroupsFirst
}

// OfGroups returns the problems of Status.Groups, without the warnings that the default group has too.
func OfGroups(status *levels.Status) (list []levels.Problem) {
	for _, group := range status.Groups {
		shown := Attention(status)
		for _, problem := range groupProblems(&group) {
			isSame := func(other levels.Problem) bool {
				return problem.Unit != "" && other.Unit == problem.Unit && other.Node == problem.Node ||
					other.Kind == problem.Kind && (other.Kind == levels.ProblemPaused || advice.Fact(other.Text) == advice.Fact(problem.Text))
			}
			kind := levels.ProblemGroupDegraded
			if problem.Severity == levels.SeverityError {
				kind = levels.ProblemGroupFailed
			} else if slices.ContainsFunc(shown, isSame) {
				continue
			}
			problem.Kind = kind
			problem.Text = "group " + group.Name + ": " + problem.Text
			list = append(list, problem)
		}
	}

	return list
}

// groupProblems has an error for a group that does not serve, unless this node has left it and cannot tell.
func groupProblems(group *levels.GroupView) []levels.Problem {
	explains := func(p levels.Problem) bool {
		return p.Severity == levels.SeverityError || p.Kind == levels.ProblemNodeLeft
	}
	if group.IsServing || slices.ContainsFunc(group.Diagnosis, explains) {
		return group.Diagnosis
	}

	return append([]levels.Problem{InGroup(group.Name, advise(advice.GroupNotServing))}, group.Diagnosis...)
}

// AreGroupsHealthy is IsHealthy for Status.Groups.
func AreGroupsHealthy(status *levels.Status) bool {
	return !slices.ContainsFunc(status.Groups, func(group levels.GroupView) bool {
		return !group.IsServing || slices.ContainsFunc(group.Diagnosis, func(p levels.Problem) bool { return failsCheck(group.Master, p) })
	})
}
