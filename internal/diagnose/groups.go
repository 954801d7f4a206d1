package diagnose

import (
	"github.com/cssc-ha/cssc/internal/advice"
	"github.com/cssc-ha/cssc/internal/lists"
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
		problem.Text, problem.Commands = reword(problem.Text), lists.Map(problem.Commands, reword)
	}

	return problem
}
