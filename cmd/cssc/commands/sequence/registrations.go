package sequence

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func registrationsCommand(a *cli.App) *cobra.Command {
	return cli.ListCommand(a, cli.Listing[levels.Registration]{
		Noun: "component", Name: "registrations", Short: "List the callbacks that services registered on this node",
		Empty:       "no callbacks are registered",
		Entries:     func(status *levels.Status) []levels.Registration { return status.RequestedRegistrations() },
		NameOf:      func(r levels.Registration) string { return r.Component },
		Completions: cli.ComponentOffers,
		Warn: func(ctx context.Context, status *levels.Status, components []string) {
			warnOfMissed(a, "", status, components)
			for _, answer := range cli.GroupStatuses(ctx, a, a.OtherGroups(status)) {
				if answer.Err == nil {
					warnOfMissed(a.InGroup(answer.Group), "group "+answer.Group+": ", answer.Value, components)
				}
			}
		},
		Table: func(status *levels.Status, registrations []levels.Registration) *cli.Grid {
			g := cli.NewGrid("ID", "COMPONENT", "SEQUENCE", "LEVEL", "CLIENT", "UNIT", "TIMEOUT", "ON-FAILURE", "INVOKED")
			invoked := map[levels.RegistrationID]levels.Instant{}
			for _, invocation := range status.Pending {
				invoked[invocation.Registration.RequestedID()] = invocation.Started
			}
			for _, r := range registrations {
				g.Add(cli.Decimal(r.ID), cli.Printable(r.Component), r.SequenceWord(), r.Position.Level.String(),
					cli.Printable(r.Client), cli.Printable(r.Unit), cli.UnlessZero(r.Timeout), cli.UnlessZero(r.OnFailure), a.Since(invoked[r.ID]))
			}

			return g
		},
	})
}

// warnOfMissed prints the missed callbacks of the components, or of all if there are none.
func warnOfMissed(a *cli.App, prefix string, status *levels.Status, components []string) {
	for _, missed := range status.MissedCallbacks {
		if len(components) == 0 || slices.Contains(components, missed.Component) {
			a.PrintWarning(prefix + diagnose.MissedText(status.Node, missed))
		}
	}
}
