package pause

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// ResumeDocument is the result of cssc resume.
type ResumeDocument struct {
	Action   string   `json:"action"`
	Changed  bool     `json:"changed"`
	Warnings []string `json:"warnings"`
	PlanID   string   `json:"plan_id,omitempty"`
}

func resumeCommand(a *cli.App) *cobra.Command {
	var flags cli.OperationFlags
	cmd := &cobra.Command{
		Use:   "resume",
		Short: "End the pause",
		Long: "End the pause. The cluster then acts on the faults that it has only reported, as on_member_failure says. " +
			"If there are any, this command lists them and asks first.",
		Example: "  cssc resume",
		RunE: a.OnAgent(cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent, _ []string) error {
			return resume(ctx, a, agent, flags)
		}),
	}
	cli.AddYesFlag(cmd, &flags.Yes)
	cli.AddDryRunFlag(cmd, &flags.DryRun)
	cli.AddPlanFlag(cmd, &flags.PlanID)

	return cmd
}

func planResume(ctx context.Context, a *cli.App, agent *cli.Agent) (ResumeDocument, error) {
	document := ResumeDocument{Action: "resume"}
	status, err := agent.Status(ctx)
	if err != nil {
		return document, err
	}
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
	document.Changed = status.Pause != nil
	document.PlanID = cli.PlanID(status.Master, lists.Map(document.Warnings, func(text string) string { return levels.PlanWarning + text }))

	return document, nil
}

func resume(ctx context.Context, a *cli.App, agent *cli.Agent, flags cli.OperationFlags) error {
	document, err := planResume(ctx, a, agent)
	if err != nil {
		return err
	}
	if flags.DryRun {
		return a.PrintResult(document, "end the pause, if there is one\n%s", a.PlanText(levels.PlanWarning, document.Warnings))
	}
	if err := a.ConfirmCurrentPlan(ctx, flags, "resume", func() ([]string, string, error) {
		current, err := planResume(ctx, a, agent)

		return current.Warnings, current.PlanID, err
	}); err != nil {
		return err
	}
	document.PlanID = ""
	if document.Changed, err = agent.Resume(ctx); err != nil {
		return cli.Prefixed("resume", err)
	}
	if !document.Changed {
		return a.PrintResult(document, "nothing to change: %s is not paused\n", scope(a))
	}
	warnings := ""
	if !a.AsksFirst(flags.Yes) {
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
