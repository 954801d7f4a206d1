// Package operate has the commands that request an operation and follow it, and cssc operations, which lists them.
package operate

import (
	"context"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/follow"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{
		shutdownCommand(a), rebootCommand(a), startCommand(a), switchoverCommand(a), lockCommand(a), unlockCommand(a),
		operationsCommand(a),
	}
}

// noSuccessor is what --force overrides.
const noSuccessor = "no other node can take over"

// operate requests an operation and tracks it. On a terminal it first shows the plan and asks for
// confirmation.
func operate(ctx context.Context, a *cli.App, flags cli.OperationFlags, wanted dbusapi.OperationRequest) error {
	wanted.Force, wanted.Reason = flags.Force, flags.Reason
	limit := cli.OperationTimeout
	if wanted.Kind.OfCluster() {
		limit = cli.ClusterTimeout
	}

	return a.WithAgent(ctx, limit, func(ctx context.Context, agent *cli.Agent) error {
		if flags.DryRun || a.AsksFirst(flags.Yes) {
			plan, err := agent.PlanOperation(ctx, wanted)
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

// confirmOperation is ConfirmPlan with the name of the command.
func confirmOperation(ctx context.Context, a *cli.App, yes bool, wanted dbusapi.OperationRequest, plan []string) error {
	if wanted.Kind != levels.OperationDisqualify {
		return a.ConfirmPlan(ctx, yes, follow.RequestText(wanted), plan)
	}
	if !a.IsVerbose {
		plan = lockPlan(plan)
	}

	return a.ConfirmPlan(ctx, yes, "lock"+cli.Optional(" ", string(wanted.Node)), plan)
}

// lockPlan says the plan of a lock without its sequences and levels.
func lockPlan(plan []string) (brief []string) {
	for _, step := range plan {
		group := regexp.MustCompile(`^group \S+: `).FindString(step)
		switch sequence, _, _ := strings.Cut(step[len(group):], " "); sequence { // the line of a sequence begins with its name
		case "": // its levels are indented
		case levels.Demote.String():
			brief = append(brief, group+"stop the services of its role")
		case levels.Disqualify.String():
			if group == "" {
				brief = append(brief, "take no role until cssc unlock")
			}
		default:
			brief = append(brief, step)
		}
	}

	return brief
}

// PlanDocument is the output of --dry-run.
type PlanDocument struct {
	Kind levels.OperationKind `json:"kind"`
	Node string               `json:"node"`
	Mode levels.Mode          `json:"mode"`
	Plan []string             `json:"plan"`
}
