package diagnose

import (
	"slices"

	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// AwaitedChecks returns the checks and units that must work after the reboot of a node, from the statuses of all nodes before it. Those are
// the ones that work there. Its role may differ afterwards, so a check that is idle there counts if it passes on another node.
func AwaitedChecks(own *levels.Status, all []*levels.Status) (names []string) {
	for _, check := range own.Checks {
		passes := func(status *levels.Status) bool {
			return slices.ContainsFunc(status.Checks, func(c levels.CheckView) bool {
				return c.Name == check.Name && c.State == levels.CheckPassing
			})
		}
		if !check.IsOfNode && (passes(own) || check.State == levels.CheckIdle && slices.ContainsFunc(all, passes)) {
			names = append(names, check.Name)
		}
	}
	for _, service := range own.Services {
		if service.Unit != "" && (!service.Wanted || service.State == levels.ServiceRunning) {
			names = append(names, service.Unit)
		}
	}

	return names
}

// ReturnVerdict judges a node after its reboot by its own status: whether it has its next role, its copies, and the awaited checks.
func ReturnVerdict(status *levels.Status, awaited []string) Verdict {
	self := FindNode(status.Nodes, status.Node)
	awaitsRole := self.Eligible && status.Qualified && (status.Vice == "" || status.Vice == status.Node && status.Role != levels.RoleVice)
	if status.State != levels.StateUp || status.Run != nil || status.Master == "" || awaitsRole && status.Master != status.Node {
		return Verdict{Pending: "it has not taken its role"}
	}
	judged := *status
	judged.ClientProbes = nil
	judged.Checks = lists.Without(status.Checks, func(c levels.CheckView) bool { return !slices.Contains(awaited, c.Name) })
	verdicts := []Verdict{ServiceVerdict(&judged, func(unit string) bool { // a check is idle while its unit is down
		return slices.Contains(awaited, unit) ||
			unit != "" && slices.ContainsFunc(judged.Checks, func(c levels.CheckView) bool { return c.Unit == unit })
	})}
	for _, check := range judged.Checks {
		if check.State != levels.CheckIdle {
			verdicts = append(verdicts, checkVerdict(status, check))
		}
	}
	for _, problem := range replicationProblems(status) {
		if problem.Node == status.Node && problem.Kind == levels.ProblemNotInSync {
			verdicts = append(verdicts, Verdict{Pending: advice.Fact(problem.Text)})
		}
	}
	failed, _ := lists.Find(verdicts, func(v Verdict) bool { return v.Failure != "" })
	pending, _ := lists.Find(verdicts, func(v Verdict) bool { return v.Pending != "" })

	return Verdict{Failure: failed.Failure, Pending: pending.Pending}
}
