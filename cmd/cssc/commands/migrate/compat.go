package migrate

import (
	"errors"
	"regexp"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

var oldFailure = regexp.MustCompile(
	`^warning: (?:check \S+ fails on (\S+): |\S+ cannot take (\S+): |\S+ cannot tell whether (\S+) is in use: )`)

// completeStep adds the kind or the node that version 0.4 gives only in the text.
func completeStep(step levels.ConfigStep) levels.ConfigStep {
	switch found := oldFailure.FindStringSubmatch(step.Text); {
	case found != nil && found[1] != "":
		step.Nodes = []levels.NodeID{levels.NodeID(found[1])}
	case step.Kind != levels.ConfigStepOther:
	case found != nil && found[2] != "":
		step.Kind = agreed.StepInUse + levels.ConfigStepKind(found[2])
	case found != nil:
		step.Kind = agreed.StepNotProbed + levels.ConfigStepKind(found[3])
	case strings.Contains(step.Text, " keeps running on "):
		step.Kind = agreed.StepKeepsRunning
	case strings.Contains(step.Text, "starts there at the next boot"):
		step.Kind = agreed.StepStartsAtBoot
	}

	return step
}

// isFailureOf reports whether a step says that a check fails on a node. The released form of a step has no field for the check.
func isFailureOf(step levels.ConfigStep, check string, node levels.NodeID) bool {
	return strings.HasPrefix(step.Text, levels.PlanWarning+agreed.FailedTrialPrefix(check, node))
}

// isTooOldForFiles recognizes an agent of version 0.4 or earlier. It refuses WithFiles from another node, and ignores it from a command.
func isTooOldForFiles(answer cli.Answer[*migration.Report]) bool {
	if answer.Err == nil {
		return answer.Value.Files == nil
	}

	return errors.Is(answer.Err, dbusapi.ErrUnknownCall) || strings.Contains(answer.Err.Error(), "do the nodes run different versions?")
}

// isOldReport recognizes an agent of version 0.4 or earlier, which knows nothing of copies on lo or of IPVS.
func isOldReport(report *migration.Report) bool { return report != nil && len(report.Loopback) == 0 }
