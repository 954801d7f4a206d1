package operate

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

func operationOffers(status *levels.Status) []cli.Completion {
	return lists.Map(status.Operations, func(operation levels.OperationView) cli.Completion {
		return cli.Completion{
			Word:  cli.Decimal(operation.ID),
			About: fmt.Sprintf("%s of %s, %s", operation.Kind, operation.Node, operation.Result),
		}
	})
}

func operationsCommand(a *cli.App) *cobra.Command {
	return cli.ListCommand(a, cli.Listing[levels.OperationView]{
		Noun: "operation", Name: "operations", Short: "List running and recent operations",
		Empty:       "no operations on this node since its agent started; for those of all nodes: cssc log",
		Entries:     func(status *levels.Status) []levels.OperationView { return status.Operations },
		NameOf:      func(operation levels.OperationView) string { return cli.Decimal(operation.ID) },
		Completions: operationOffers,
		Table: func(_ *levels.Status, operations []levels.OperationView) *cli.Grid {
			g := cli.NewGrid("ID", "OPERATION", "NODE", "MODE", "BY", "STARTED", "TOOK", "RESULT", "STEP")
			for _, o := range operations {
				took := a.Since(o.Started)
				about := o.Step
				if o.Result != levels.ResultRunning {
					took = cli.DurationText(o.Ended.Sub(o.Started))
					about = o.Error
				}
				g.Add(cli.Decimal(o.ID), o.Kind.String(), cli.Printable(o.Node), cli.UnlessZero(o.Mode), cli.Printable(o.By),
					a.Calendar(o.Started).Format(time.TimeOnly), took, o.Result.String(), cli.Printable(about))
			}

			return g
		},
	})
}
