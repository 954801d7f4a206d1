// Package operate has the commands that request an operation and follow it, and cssc operations, which lists them.
package operate

import (
	"cmp"
	"context"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/follow"
	"github.com/cssc-ha/cssc/cmd/cssc/internal/wording"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{
		shutdownCommand(a), rebootCommand(a), startCommand(a), switchoverCommand(a), lockCommand(a), unlockCommand(a),
		operationsCommand(a), rewordCommand(a),
	}
}

// addFlags is cli.OperationFlags.Add with --plan.
func addFlags(cmd *cobra.Command, flags *cli.OperationFlags, forced string) {
	flags.Add(cmd, forced)
	cli.AddPlanFlag(cmd, &flags.PlanID)
}

// noSuccessor is what --force overrides.
const noSuccessor = "no other node can take over"

// operate requests an operation and tracks it. On a terminal it first shows the plan and asks for
// confirmation.
func operate(ctx context.Context, a *cli.App, flags cli.OperationFlags, wanted dbusapi.OperationRequest) error {
	wanted.Force = flags.Force
	wanted.Reason = flags.Reason
	limit := cli.OperationTimeout
	if wanted.Kind.OfCluster() {
		limit = cli.ClusterTimeout
	}

	return a.WithAgent(ctx, limit, func(ctx context.Context, agent *cli.Agent) error {
		if flags.DryRun {
			plan, err := planOf(ctx, agent, wanted)
			if err != nil {
				return err
			}

			return a.PrintResult(plan, "%s", a.PlanText("", plan.shown(a)))
		}
		what := strings.Replace(follow.RequestText(wanted), levels.OperationDisqualify.String(), "lock", 1)
		if err := a.ConfirmCurrentPlan(ctx, flags, what, func() ([]string, string, error) {
			plan, err := planOf(ctx, agent, wanted)

			return plan.shown(a), plan.ID, err
		}); err != nil {
			return err
		}
		if !flags.NoWait {
			return follow.Operation(ctx, a, agent, wanted)
		}
		id, err := agent.RequestOperation(ctx, wanted)
		if err != nil {
			return cli.Prefixed(follow.RequestText(wanted), err)
		}
		if a.AsJSON {
			return a.PrintJSONLine(follow.Result{Operation: id, Kind: wanted.Kind, Node: string(wanted.Node), Mode: wanted.Mode})
		}
		a.Printf("operation %d has started; progress: cssc operations\n", id)

		return nil
	})
}

func planOf(ctx context.Context, agent *cli.Agent, wanted dbusapi.OperationRequest) (PlanDocument, error) {
	plan, planErr := agent.PlanOperation(ctx, wanted)
	status, statusErr := agent.Status(ctx)
	if err := cmp.Or(planErr, statusErr); err != nil {
		return PlanDocument{}, cli.Prefixed(follow.RequestText(wanted), err)
	}
	plan = append(plan, overridden(ctx, agent, wanted)...)
	actor := cmp.Or(wanted.Node, status.Node)
	if wanted.Kind == levels.OperationSwitchover {
		actor = cmp.Or(status.Master, "the master")
	}
	description := wording.Operation(string(actor), plan)
	if wanted.Kind == levels.OperationClusterShutdown {
		description = append(description, levels.PlanWarning+"the service ends on all nodes")
	}
	id := cli.PlanID(status.Master, description)
	if wanted.Cancels { // its plan has the progress of what it ends, which differs at each read
		id = cli.PlanID(status.Master, nil)
	}

	return PlanDocument{wanted.Kind, string(wanted.Node), wanted.Mode, plan, description, id}, nil
}

// overridden returns a warning for each objection that --force removes from the plan.
func overridden(ctx context.Context, agent *cli.Agent, wanted dbusapi.OperationRequest) []string {
	if !wanted.Force || wanted.Cancels {
		return nil
	}
	wanted.Force = false
	obstacles, err := agent.ListObstacles(ctx, wanted)
	if err != nil { // such as another operation, which a forced shutdown replaces
		obstacles = []levels.Problem{{Text: err.Error()}}
	}

	return lists.Map(obstacles, func(p levels.Problem) string {
		return levels.PlanWarning + "forced despite an objection" + cli.Optional(" to ", string(p.Node)) + ": " + p.Text
	})
}

// rewordCommand gives Cockpit the wording of a terminal. It filters the lines of the plan of an edit.
func rewordCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use: "__reword", Hidden: true,
		RunE: func(*cobra.Command, []string) error {
			text, err := io.ReadAll(a.In)

			return cmp.Or(err, a.PrintJSON(wording.Change(strings.Split(string(text), "\n"))))
		},
	}
}

// PlanDocument is the output of --dry-run.
type PlanDocument struct {
	Kind levels.OperationKind `json:"kind"`
	Node string               `json:"node"`
	Mode levels.Mode          `json:"mode"`
	Plan []string             `json:"plan"`
	// Description is Plan in the words of a terminal.
	Description []string `json:"description,omitempty"`
	ID          string   `json:"plan_id,omitempty"`
}

func (d PlanDocument) shown(a *cli.App) []string {
	if a.Rewords() {
		return d.Description
	}

	return d.Plan
}
