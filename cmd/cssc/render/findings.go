package render

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/internal/takeover"
	"github.com/cssc-ha/cssc/levels"
)

// Explainer returns one for the present time.
func Explainer(a *cli.App) diagnose.Explainer {
	return diagnose.Explainer{Now: a.Boot(), Duration: cli.DurationText}
}

// TakeoverObstacle returns what keeps the vice from running the master's services, or the zero value. Several obstacles become
// one with all their texts. The master answers it for a switchover: it compares its units with those of the vice.
func TakeoverObstacle(ctx context.Context, agent *cli.Agent, status *levels.Status) levels.Problem {
	if status.Master == "" || status.Vice == "" || !status.MasterReady {
		return levels.Problem{}
	}
	obstacles, _ := agent.ListObstacles(ctx, dbusapi.OperationRequest{
		Kind: levels.OperationSwitchover,
		To:   status.Vice,
	}) // the check is optional
	obstacles = slices.DeleteFunc(obstacles, func(p levels.Problem) bool { return p.Node != status.Vice || takeover.IsPrecaution(p.Kind) })
	if len(obstacles) == 0 {
		return levels.Problem{}
	}

	return levels.NewProblem(obstacles[0].Kind, strings.Join(levels.ProblemTexts(obstacles), "; "))
}

// FindingText formats a finding of explain or doctor: its label, its text beside it, and the steps that fix it.
func FindingText(p cli.Painter, label, text string, steps []string, width int) string {
	indent := ansi.StringWidth(label) + 1
	var lines strings.Builder
	fmt.Fprintf(&lines, "%s %s\n", label, cli.Wrapped(cli.Printable(text), indent, width))
	for _, step := range steps {
		fmt.Fprintf(&lines, "%s%s %s\n", strings.Repeat(" ", indent), p.Warn("→"), cli.Wrapped(cli.Printable(step), indent+2, width))
	}

	return lines.String()
}
