package cli

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/internal/wording"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// AsksFirst reports whether the user must confirm a plan. yes is the value of --yes.
func (a *App) AsksFirst(yes bool) bool { return !yes && a.TerminalIn && a.TerminalOut && !a.AsJSON }

// PrintUnasked prints a plan that no question shows. A JSON document has the plan in a field.
func (a *App) PrintUnasked(yes bool, plan []string) {
	if !a.AsksFirst(yes) && !a.AsJSON {
		a.Printf("%s", a.PlanText("", plan))
	}
}

// AddPlanFlag adds --plan, see [App.ConfirmCurrentPlan].
func AddPlanFlag(cmd *cobra.Command, id *string) {
	cmd.Flags().StringVar(id, "plan", "", "refuse unless the plan still has this `ID` of --dry-run --json")
}

var quantity = regexp.MustCompile(`\b\d[\d.]*`)

// PlanID identifies a plan that was made under a master. It ignores the numbers in warnings, because an age or a lag differs at each read.
func PlanID(master levels.NodeID, plan []string) string {
	lines := lists.Map(plan, func(line string) string {
		if strings.HasPrefix(line, levels.PlanWarning) {
			return quantity.ReplaceAllString(line, "")
		}

		return line
	})

	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%q %q", master, lines)))
}

func stalePlan(what string) error {
	return Refusef("%s: the cluster has changed since the plan was made; nothing was done", what).
		WithHints("request it again to see the new plan")
}

// ConfirmCurrentPlan is ConfirmPlan for a plan that read can make again. It refuses unless the plan then has the ID that the user has
// accepted, with --plan or with the answer.
func (a *App) ConfirmCurrentPlan(ctx context.Context, flags OperationFlags, what string, read func() ([]string, string, error)) error {
	accepted := flags.PlanID
	if a.AsksFirst(flags.Yes) {
		plan, id, err := read()
		if err == nil && len(plan) > 0 {
			accepted = cmp.Or(accepted, id)
			err = a.ConfirmPlan(ctx, false, what, plan)
		}
		if err != nil {
			return err
		}
	}
	if accepted == "" {
		return nil
	}
	_, id, err := read()
	if err == nil && id != accepted {
		return stalePlan(what)
	}

	return err
}

// ConfirmPlan prints a plan on a terminal and asks for confirmation. Only "y" and "yes" confirm. It refuses if the master has changed
// while the question was open, because each plan depends on where the services run.
func (a *App) ConfirmPlan(ctx context.Context, yes bool, what string, plan []string) error {
	if !a.AsksFirst(yes) {
		return nil
	}
	what += Optional(" in group ", a.Group)
	before := AskBriefly(ctx, a.Status) // nil on a machine that has yet to join
	a.Printf("%s will do this:\n%sContinue? [y/N] ", a.Paint().Strong(Printable(what)), a.PlanText("  ", plan))
	line, err := UntilDone(ctx, func() (string, error) { return bufio.NewReader(a.In).ReadString('\n') })
	switch answer := strings.ToLower(strings.TrimSpace(line)); {
	case answer == "y", answer == "yes":
		if before != nil && cmp.Or(AskBriefly(ctx, a.Status), before).Master != before.Master {
			return stalePlan(what)
		}

		return nil
	case err != nil && ctx.Err() != nil:
		a.Printf("\n")

		return Failedf("nothing was done: no answer")
	default:
		return Failedf("nothing was done")
	}
}

// Rewords reports whether plans are reworded for a person. The plain output is stable, and keeps the agent's lines.
func (a *App) Rewords() bool { return a.TerminalOut && !a.AsJSON && !a.IsVerbose }

// PlanText formats the steps of a plan, one per line.
func (a *App) PlanText(indent string, plan []string) string {
	if a.Rewords() {
		plan = wording.Change(plan)
	}

	return strings.Join(lists.Map(plan, func(step string) string {
		return indent + Wrapped(Printable(step), len(indent)+2, a.Width()) + "\n"
	}), "")
}
