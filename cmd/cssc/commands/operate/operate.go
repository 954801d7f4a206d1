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
	"github.com/cssc-ha/cssc/levels"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{
		shutdownCommand(a), rebootCommand(a), startCommand(a), switchoverCommand(a), lockCommand(a), unlockCommand(a),
		operationsCommand(a), rewordCommand(a),
	}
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
		if flags.DryRun || a.AsksFirst(flags.Yes) {
			plan, err := planOf(ctx, a, agent, wanted)
			if err != nil {
				return cli.Prefixed(follow.RequestText(wanted), err)
			}
			if flags.DryRun {
				return a.PrintResult(PlanDocument{wanted.Kind, string(wanted.Node), wanted.Mode, plan}, "%s", a.PlanText("", plan))
			}
			if err := confirmOperation(ctx, a, flags.Yes, wanted, plan); err != nil {
				return err
			}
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

func planOf(ctx context.Context, a *cli.App, agent *cli.Agent, wanted dbusapi.OperationRequest) ([]string, error) {
	plan, err := agent.PlanOperation(ctx, wanted)
	if err == nil && a.Rewords() {
		plan = reword(ctx, agent, wanted.Kind.String(), wanted.Node, plan)
	}

	return plan, err
}

// confirmOperation is ConfirmPlan with the name of the command.
func confirmOperation(ctx context.Context, a *cli.App, yes bool, wanted dbusapi.OperationRequest, plan []string) error {
	if wanted.Kind != levels.OperationDisqualify {
		return a.ConfirmPlan(ctx, yes, follow.RequestText(wanted), plan)
	}

	return a.ConfirmPlan(ctx, yes, "lock"+cli.Optional(" ", string(wanted.Node)), plan)
}

// reword names the node that acts in each step. It keeps the plan if that node is unknown.
func reword(ctx context.Context, agent *cli.Agent, kind string, node levels.NodeID, plan []string) []string {
	status, err := agent.Status(ctx)
	if err != nil {
		return plan
	}
	if kind == levels.OperationSwitchover.String() {
		node = cmp.Or(status.Master, "the master")
	}

	return wording.Operation(string(cmp.Or(node, status.Node)), plan)
}

// rewordCommand gives Cockpit the wording of a terminal. It filters the lines of a plan; that of an edit has no OPERATION.
func rewordCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use: "__reword [OPERATION] [NODE]", Hidden: true,
		RunE: a.OnAgent(cli.CallTimeout, func(ctx context.Context, agent *cli.Agent, args []string) error {
			text, err := io.ReadAll(a.In)
			plan := wording.Change(strings.Split(string(text), "\n"))
			if len(args) > 0 {
				plan = reword(ctx, agent, args[0], levels.NodeID(cli.FirstArgument(args[1:])), plan)
			}

			return cmp.Or(err, a.PrintJSON(plan))
		}),
	}
}

// PlanDocument is the output of --dry-run.
type PlanDocument struct {
	Kind levels.OperationKind `json:"kind"`
	Node string               `json:"node"`
	Mode levels.Mode          `json:"mode"`
	Plan []string             `json:"plan"`
}
