package cli

import (
	"bufio"
	"context"
	"errors"
	"strings"

	"github.com/cssc-ha/cssc/internal/lists"
)

// AsksFirst reports whether the user must confirm a plan. yes is the value of --yes.
func (a *App) AsksFirst(yes bool) bool { return !yes && a.TerminalIn && a.TerminalOut && !a.AsJSON }

// ConfirmPlan prints a plan on a terminal and asks for confirmation. Only "y" and "yes" confirm.
func (a *App) ConfirmPlan(ctx context.Context, yes bool, what string, plan []string) error {
	if !a.AsksFirst(yes) {
		return nil
	}
	a.Printf("%s will do this:\n%sContinue? [y/N] ", a.Paint().Strong(Printable(what)), a.PlanText("  ", plan))
	line, err := UntilDone(ctx, func() (string, error) { return bufio.NewReader(a.In).ReadString('\n') })
	switch answer := strings.ToLower(strings.TrimSpace(line)); {
	case answer == "y", answer == "yes":
		return nil
	case err != nil && ctx.Err() != nil:
		a.Printf("\n")

		return Fail(Failed, errors.New("nothing was done: no answer"))
	default:
		return Fail(Failed, errors.New("nothing was done"))
	}
}

// PlanText formats the steps of a plan, one per line.
func (a *App) PlanText(indent string, plan []string) string {
	return strings.Join(lists.Map(plan, func(step string) string {
		return indent + Wrapped(Printable(step), len(indent)+2, a.Width()) + "\n"
	}), "")
}
