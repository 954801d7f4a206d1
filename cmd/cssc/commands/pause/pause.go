// Package pause has cssc pause and resume.
package pause

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/levels"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{pauseCommand(a), resumeCommand(a)}
}

// Document is the result of cssc pause.
type Document struct {
	Action string          `json:"action"`
	Until  time.Time       `json:"until"`
	Missed []levels.NodeID `json:"missed"`
}

func pauseCommand(a *cli.App) *cobra.Command {
	var request levels.PauseRequest
	cmd := &cobra.Command{
		Use:   "pause",
		Short: "Keep all roles and services as they are, for maintenance",
		Long: "Keep all roles and services as they are, for maintenance. The master keeps its services and addresses without " +
			"the network and without the agents. No node takes over, and failed services are only reported. " +
			"The pause ends with \"cssc resume\" or when its time has passed. Repeat the command to set a new end.",
		Example: "  cssc pause --reason 'firmware of the switch'\n  cssc pause --for 4h",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if request.Length < levels.MinPause || request.Length > levels.MaxPause {
				return cli.Usagef("--for %s: a pause lasts from 1s to 24h; repeat the command to extend it", request.Length)
			}

			return a.WithAgent(cmd.Context(), cli.CallTimeout, func(ctx context.Context, agent *cli.Agent) error {
				return pause(ctx, a, agent, request)
			})
		},
	}
	cmd.Flags().DurationVar(&request.Length, "for", time.Hour, "end the pause after this `TIME`, such as 30m or 4h; at most 24h")
	cmd.Flags().StringVar(&request.Reason, "reason", "", "show these `WORDS` as the reason in the status and the journal")

	return cmd
}

func pause(ctx context.Context, a *cli.App, agent *cli.Agent, request levels.PauseRequest) error {
	paused, err := agent.Pause(ctx, request)
	if err != nil {
		return cli.Prefixed("pause", err)
	}
	warning := ""
	if len(paused.Missed) > 0 {
		warning = fmt.Sprintf("%s not confirmed by %s; the pause holds nevertheless, and a node learns of it when it returns\n",
			a.Paint().Warn("warning:"), cli.Printable(cli.JoinNodes(paused.Missed)))
	}
	until := paused.Until.In(a.Now().Location())

	return a.PrintResult(Document{Action: "pause", Until: until, Missed: paused.Missed},
		"%s%s is paused until %s; to end it earlier: cssc resume\n", warning, scope(a), until.Format(time.DateTime))
}

// scope names what the command applies to.
func scope(a *cli.App) string { return cmp.Or(cli.Optional("group ", a.Group), "the cluster") }
