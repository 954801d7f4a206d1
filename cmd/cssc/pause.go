package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/internal/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// pauseDocument is the result of cssc pause.
type pauseDocument struct {
	Action string          `json:"action"`
	Until  time.Time       `json:"until"`
	Missed []levels.NodeID `json:"missed"`
}

// resumeDocument is the result of cssc resume.
type resumeDocument struct {
	Action   string   `json:"action"`
	Changed  bool     `json:"changed"`
	Warnings []string `json:"warnings"`
}

func (a *app) pauseCommand() *cobra.Command {
	var request levels.PauseRequest
	cmd := &cobra.Command{
		Use:   "pause",
		Short: "Keep all roles and services as they are, for maintenance",
		Long: "Keep all roles and services as they are, for maintenance. The master keeps its services and addresses without\n" +
			"the network and without the agents. No node takes over, and failed services are only reported.\n" +
			"The pause ends with \"cssc resume\" or when its time has passed. Repeat the command to set a new end.",
		Example: "  cssc pause --reason 'firmware of the switch'\n  cssc pause --for 4h",
		Args:    arguments(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if request.Length < levels.MinPause || request.Length > levels.MaxPause {
				return cli.Usagef("--for %s: a pause lasts from 1s to 24h; repeat the command to extend it", request.Length)
			}

			return a.withAgent(cmd.Context(), callTimeout, func(ctx context.Context, agent *connection) error {
				return a.pause(ctx, agent, request)
			})
		},
	}
	cmd.Flags().DurationVar(&request.Length, "for", time.Hour, "end the pause after this `TIME`, such as 30m or 4h; at most 24h")
	cmd.Flags().StringVar(&request.Reason, "reason", "", "show these `WORDS` as the reason in the status and the journal")
	noCompletion(cmd, "for", "reason")

	return cmd
}

func (a *app) pause(ctx context.Context, agent *connection, request levels.PauseRequest) error {
	paused, err := agent.Pause(ctx, request)
	if err != nil {
		return cli.Prefixed("pause", err)
	}
	warning := ""
	if len(paused.Missed) > 0 {
		warning = fmt.Sprintf("%s not confirmed by %s; the pause holds nevertheless, and a node learns of it when it returns\n",
			a.paint().warn("warning:"), printable(joinNodes(paused.Missed)))
	}
	until := paused.Until.In(a.now().Location())

	return a.printResult(pauseDocument{Action: "pause", Until: until, Missed: append([]levels.NodeID{}, paused.Missed...)},
		"%sthe cluster is paused until %s; to end it earlier: cssc resume\n", warning, until.Format(time.DateTime))
}

func (a *app) resumeCommand() *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "resume",
		Short: "End the pause",
		Long: "End the pause. The cluster then acts on the faults that it has only reported, as on_member_failure says.\n" +
			"If there are any, this command lists them and asks first.",
		Example: "  cssc resume",
		Args:    arguments(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withAgent(cmd.Context(), operationTimeout, func(ctx context.Context, agent *connection) error {
				return a.resume(ctx, agent, yes)
			})
		},
	}
	addYesFlag(cmd, &yes)

	return cmd
}

func (a *app) resume(ctx context.Context, agent *connection, yes bool) error {
	status, err := agent.Status(ctx)
	if err != nil {
		return err
	}
	document := resumeDocument{Action: "resume", Warnings: []string{}}
	if status.Pause != nil {
		document.Warnings = resumeWarnings(diagnose.NewOverview(status, a.askNodes(ctx, status)), status.Compat)
	}
	if err := a.confirmPlan(ctx, yes || len(document.Warnings) == 0, "resume", document.Warnings); err != nil {
		return err
	}
	if document.Changed, err = agent.Resume(ctx); err != nil {
		return cli.Prefixed("resume", err)
	}
	if !document.Changed {
		return a.printResult(document, "nothing to change: the cluster is not paused\n")
	}
	warnings := ""
	if !a.asksFirst(yes) {
		warnings = a.planText("warning: ", document.Warnings)
	}

	return a.printResult(document, "%sthe cluster has resumed\n", warnings)
}

// resumeWarnings lists what is not as it should be, and what follows from that after the pause.
func resumeWarnings(overview diagnose.Overview, compat levels.Compat) []string {
	const recovers = "%s on %s%s; on_member_failure applies, which may restart it or move the master role"
	warnings := []string{}
	for _, service := range overview.Services {
		switch {
		case !service.Wanted || service.Node == "" || service.Optional:
		case service.State == levels.ServiceFailed:
			warnings = append(warnings, fmt.Sprintf(recovers, service.Name+" has failed", service.Node, optional(": ", service.Reason)))
		case service.State == levels.ServiceStopped && !compat.Has(levels.CompatKeepStoppedUnits):
			warnings = append(warnings, fmt.Sprintf(recovers, service.Name+" is stopped", service.Node, ""))
		case service.State == levels.ServiceStopped:
			warnings = append(warnings,
				fmt.Sprintf("%s is stopped on %s and stays stopped; to start it, run there: %s",
					service.Name, service.Node, serviceunit.StartCommand(service.Unit)))
		}
	}
	for _, check := range overview.Checks {
		if check.State == levels.CheckFailing {
			warnings = append(warnings, fmt.Sprintf("the check %s fails on %s%s; a restart or a move of the master role may follow",
				check.Name, check.Node, optional(": ", strings.TrimSpace(check.Output))))
		}
	}

	return warnings
}

// pauseHeadline counts down for the cluster line. It is empty without a pause.
func (a *app) pauseHeadline(status *levels.Status) string {
	if status.Pause == nil {
		return ""
	}

	return a.paint().warn("paused, " + durationText(status.Pause.Until.Sub(a.now())) + " left")
}

// pauseLine describes the pause for scripts. It is empty without one.
func (a *app) pauseLine(status *levels.Status) string {
	pause := status.Pause
	if pause == nil {
		return ""
	}

	return fmt.Sprintf("pause %s since=%s until=%s seconds_left=%d by=%s reason=%s\n", quoted(string(pause.Master)),
		pause.Since.Format(time.RFC3339), pause.Until.Format(time.RFC3339), max(0, pause.Until.Sub(a.now())/time.Second),
		quoted(pause.By), quoted(pause.Reason))
}
