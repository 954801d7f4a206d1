package eventlog

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestFailedHookHasEntriesOnItsOwnNode(t *testing.T) {
	t.Parallel()
	first := levels.NewProblem(levels.ProblemHookFailed, "on n2, hook a failed; look").WithNode("n2")
	second := levels.NewProblem(levels.ProblemHookFailed, "on n2, hook b failed; look").WithNode("n2")
	entries := observe(new(Observer),
		at(1, problems(first.WithNode("n3"))), at(2, problems(first)), at(3), at(4, problems(second)), at(5, problems()))
	requireLines(t, "hooks", entries, lineOf, []string{
		"2s [failure] on n2, hook a failed", "4s [failure] on n2, hook b failed", "5s [recovery] ended: on n2, hook b failed",
	})
}
