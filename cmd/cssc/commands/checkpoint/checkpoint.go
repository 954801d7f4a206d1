// Package checkpoint has cssc checkpoint.
package checkpoint

import (
	"context"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/levels"
)

// Document is the JSON of "cssc checkpoint get" and "set".
type Document struct {
	Component string      `json:"component"`
	Version   uint64      `json:"version"`
	Term      levels.Term `json:"term"`
	// Data is in base64.
	Data []byte `json:"data,omitempty"`
}

// Command returns cssc checkpoint.
func Command(a *cli.App) *cobra.Command {
	list := cli.ListCommand(a, cli.Listing[levels.CheckpointView]{
		Name: "list", Noun: "component", Short: "List the checkpoints that this node knows", Empty: "no service has a checkpoint",
		Entries:     func(status *levels.Status) []levels.CheckpointView { return status.Checkpoints },
		NameOf:      func(view levels.CheckpointView) string { return view.Component },
		InGroup:     func(view *levels.CheckpointView, group string) { view.Group = group },
		Completions: checkpointOffers,
		Table: func(_ *levels.Status, views []levels.CheckpointView) *cli.Grid {
			g := cli.NewGrid("COMPONENT", "BYTES", "VERSION", "TERM")
			for _, view := range views {
				g.Add(cli.Printable(view.Component), strconv.Itoa(view.Size), cli.Decimal(view.Version), cli.Decimal(view.Term))
			}
			g.AddGroups(a, lists.Map(views, func(view levels.CheckpointView) string { return view.Group }))

			return g
		},
	})
	list.Example = "  cssc checkpoint list"
	commands := []*cobra.Command{checkpointGetCommand(a), checkpointSetCommand(a), checkpointDeleteCommand(a)}
	for _, cmd := range commands {
		cmd.ValidArgsFunction = cli.CompleteFirst(cli.CompleteFromStatus(a, checkpointOffers))
	}

	return cli.GroupCommand("checkpoint", "Save and read a little state of a service", append(commands, list)...)
}

func checkpointGetCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "get COMPONENT",
		Short: "Print the newest checkpoint of a service",
		Long: "Print the newest checkpoint of a service, or nothing if it has none. This works on every node, " +
			"and the master confirms the answer.",
		Example: "  cssc checkpoint get scheduler >state",
		RunE: a.OnAgent(cli.CallTimeout, func(ctx context.Context, agent *cli.Agent, args []string) error {
			found, err := agent.Checkpoint(ctx, args[0])
			if err != nil {
				return err
			}
			text := string(found.Data)
			if a.TerminalOut {
				text = plaintext.ForTerminal(text)
			}

			return a.PrintResult(Document{args[0], found.Version, found.Term, found.Data}, "%s", text)
		}),
	}
}

func checkpointSetCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "set COMPONENT",
		Short: "Save standard input as the checkpoint of a service",
		Long: "Save up to 8 KiB from standard input as the checkpoint of a service. This is for the service on " +
			"the master. When the command has succeeded, the next master reads these data.",
		Example: "  cssc checkpoint set scheduler --term 7 <state",
	}
	readTerm := cli.AddTermFlag(a, cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		term, err := readTerm()
		if err != nil {
			return err
		}
		data, err := cli.UntilDone(cmd.Context(), func() ([]byte, error) { return io.ReadAll(io.LimitReader(a.In, levels.MaxCheckpoint+1)) })
		switch {
		case err != nil:
			return fmt.Errorf("read the checkpoint from standard input: %w", err)
		case len(data) == 0: // as after a failure earlier in a pipeline
			return cli.Refusef("save the checkpoint: standard input is empty").
				WithHints("to delete it: cssc checkpoint delete " + shell.Quote(args[0]))
		}
		version, err := cli.Ask(cmd.Context(), a, cli.CallTimeout, func(ctx context.Context, agent *cli.Agent) (uint64, error) {
			return agent.SetCheckpoint(ctx, args[0], term, data)
		})
		if err != nil {
			return err
		}

		return a.PrintResult(Document{Component: args[0], Version: version, Term: term}, "")
	}

	return cmd
}

func checkpointDeleteCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:     "delete COMPONENT",
		Short:   "Delete the checkpoint of a service",
		Long:    "Delete the checkpoint of a service. Run it on the master.",
		Example: "  cssc checkpoint delete scheduler",
		RunE: a.OnStatus(cli.CallTimeout, func(ctx context.Context, agent *cli.Agent, status *levels.Status, args []string) error {
			if _, err := agent.SetCheckpoint(ctx, args[0], status.Term, nil); err != nil {
				return err
			}

			return a.PrintResult(Document{Component: args[0]}, "%s has no checkpoint\n", cli.Printable(args[0]))
		}),
	}
}

func checkpointOffers(status *levels.Status) []cli.Completion {
	return lists.Map(status.Checkpoints, func(view levels.CheckpointView) cli.Completion {
		return cli.Completion{Word: view.Component, About: strconv.Itoa(view.Size) + " bytes"}
	})
}
