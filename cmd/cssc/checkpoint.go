package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/plaintext"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/levels"
)

// checkpointDocument is the JSON of "cssc checkpoint get" and "set".
type checkpointDocument struct {
	Component string      `json:"component"`
	Version   uint64      `json:"version"`
	Term      levels.Term `json:"term"`
	// Data is in base64.
	Data []byte `json:"data,omitempty"`
}

func (a *app) checkpointCommand() *cobra.Command {
	list := listCommand(a, listing[levels.CheckpointView]{
		name: "list", noun: "component", short: "List the checkpoints that this node knows", empty: "no service has a checkpoint",
		entries:     func(status *levels.Status) []levels.CheckpointView { return status.Checkpoints },
		nameOf:      func(view levels.CheckpointView) string { return view.Component },
		completions: checkpointOffers,
		table: func(_ *levels.Status, views []levels.CheckpointView) *grid {
			g := &grid{header: []string{"COMPONENT", "BYTES", "VERSION", "TERM"}}
			for _, view := range views {
				g.add(printable(view.Component), strconv.Itoa(view.Size), decimal(view.Version), decimal(view.Term))
			}

			return g
		},
	})
	list.Example = "  cssc checkpoint list"
	commands := []*cobra.Command{a.checkpointGetCommand(), a.checkpointSetCommand(), a.checkpointDeleteCommand()}
	for _, cmd := range commands {
		cmd.Args, cmd.ValidArgsFunction = arguments(1, "COMPONENT"), completeFirst(a.fromStatus(checkpointOffers))
	}

	return groupCommand("checkpoint", "Save and read a little state of a service", append(commands, list)...)
}

func (a *app) checkpointGetCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "get COMPONENT",
		Short: "Print the newest checkpoint of a service",
		Long: "Print the newest checkpoint of a service, or nothing if it has none. This works on every node,\n" +
			"and the master confirms the answer.",
		Example: "  cssc checkpoint get scheduler >state",
		RunE: func(cmd *cobra.Command, args []string) error {
			found, err := ask(cmd.Context(), a, callTimeout, func(ctx context.Context, agent *connection) (levels.Checkpoint, error) {
				return agent.Checkpoint(ctx, args[0])
			})
			if err != nil {
				return err
			}
			text := string(found.Data)
			if a.terminalOut {
				text = plaintext.ForTerminal(text)
			}

			return a.printResult(checkpointDocument{args[0], found.Version, found.Term, found.Data}, "%s", text)
		},
	}
}

func (a *app) checkpointSetCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "set COMPONENT",
		Short: "Save standard input as the checkpoint of a service",
		Long: "Save up to 8 KiB from standard input as the checkpoint of a service. This is for the service on\n" +
			"the master. When the command has succeeded, the next master reads these data.",
		Example: "  cssc checkpoint set scheduler --term 7 <state",
	}
	readTerm := a.addTermFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		term, err := readTerm()
		if err != nil {
			return err
		}
		data, err := untilDone(cmd.Context(), func() ([]byte, error) { return io.ReadAll(io.LimitReader(a.in, levels.MaxCheckpoint+1)) })
		switch {
		case err != nil:
			return fmt.Errorf("read the checkpoint from standard input: %w", err)
		case len(data) == 0: // as after a failure earlier in a pipeline
			return cli.Fail(cli.Refused, errors.New("save the checkpoint: standard input is empty"),
				"to delete it: cssc checkpoint delete "+shell.Quote(args[0]))
		}
		version, err := ask(cmd.Context(), a, callTimeout, func(ctx context.Context, agent *connection) (uint64, error) {
			return agent.SetCheckpoint(ctx, args[0], term, data)
		})
		if err != nil {
			return err
		}

		return a.printResult(checkpointDocument{Component: args[0], Version: version, Term: term}, "")
	}

	return cmd
}

func (a *app) checkpointDeleteCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "delete COMPONENT",
		Short:   "Delete the checkpoint of a service",
		Long:    "Delete the checkpoint of a service. Run it on the master.",
		Example: "  cssc checkpoint delete scheduler",
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.withAgent(cmd.Context(), callTimeout, func(ctx context.Context, agent *connection) error {
				status, err := agent.Status(ctx)
				if err == nil {
					_, err = agent.SetCheckpoint(ctx, args[0], status.Term, nil)
				}
				if err != nil {
					return err
				}

				return a.printResult(checkpointDocument{Component: args[0]}, "%s has no checkpoint\n", printable(args[0]))
			})
		},
	}
}

func checkpointOffers(status *levels.Status) []completion {
	return cli.Map(status.Checkpoints, func(view levels.CheckpointView) completion {
		return completion{view.Component, strconv.Itoa(view.Size) + " bytes"}
	})
}
