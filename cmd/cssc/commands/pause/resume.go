package pause

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// ResumeDocument is the result of cssc resume.
type ResumeDocument struct {
	Action   string   `json:"action"`
	Changed  bool     `json:"changed"`
	Warnings []string `json:"warnings"`
}

func resumeCommand(a *cli.App) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "resume",
		Short: "End the pause",
		Long: "End the pause. The cluster then acts on the faults that it has only reported, as on_member_failure says. " +
			"If there are any, this command lists them and asks first.",
		Example: "  cssc resume",
		RunE: a.OnStatus(cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent, status *levels.Status, _ []string) error {
			return resume(ctx, a, agent, status, yes)
		}),
	}
	cli.AddYesFlag(cmd, &yes)

	return cmd
}

func resume(ctx context.Context, a *cli.App, agent *cli.Agent, status *levels.Status, yes bool) (err error) {
	document := ResumeDocument{Action: "resume"}
	warningsOf := func(own *cli.App, status *levels.Status) (warnings []string, _ error) {
		if status.Pause != nil {
			warnings = resumeWarnings(diagnose.NewOverview(status, cli.AskNodes(ctx, own, status)))
		}

		return warnings, nil
	}
	document.Warnings, _ = warningsOf(a, status)
	for _, answer := range cli.AskGroups(ctx, a, status.Groups, warningsOf) { // the agent reports a group that does not answer
		for _, warning := range answer.Value {
			document.Warnings = append(document.Warnings, "group "+answer.Group+": "+advice.InGroup(answer.Group, warning))
		}
	}
	if err := a.ConfirmPlan(ctx, yes || len(document.Warnings) == 0, "resume", document.Warnings); err != nil {
		return err
	}
	if document.Changed, err = agent.Resume(ctx); err != nil {
		return cli.Prefixed("resume", err)
	}
	if !document.Changed {
		return a.PrintResult(document, "nothing to change: %s is not paused\n", scope(a))
	}
	warnings := ""
	if !a.AsksFirst(yes) {
		warnings = a.PlanText("warning: ", document.Warnings)
	}

	return a.PrintResult(document, "%s%s has resumed\n", warnings, scope(a))
}

// resumeWarnings lists what is not as it should be, and what follows from that after the pause.
func resumeWarnings(overview diagnose.Overview) (warnings []string) {
	const recovers = "%s on %s%s; on_member_failure applies, which may restart it or cause a failover"
	for _, service := range overview.Services {
		switch {
		case !service.Wanted || service.Node == "" || service.Optional:
		case service.State == levels.ServiceFailed:
			warnings = append(warnings, fmt.Sprintf(recovers, service.Name+" has failed", service.Node, cli.Optional(": ", service.Reason)))
		case service.State == levels.ServiceStopped:
			warnings = append(warnings,
				fmt.Sprintf("%s is stopped on %s; to start it, run there: %s",
					service.Name, service.Node, serviceunit.StartCommand(service.Unit)))
		}
	}
	for _, check := range overview.Checks {
		if check.State == levels.CheckFailing {
			warnings = append(warnings, fmt.Sprintf("the check %s fails on %s%s; a restart or a move of the master role may follow",
				check.Name, check.Node, cli.Optional(": ", strings.TrimSpace(check.Output))))
		}
	}

	return warnings
}
