package main

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/levels"
)

func (a *app) keysCommand() *cobra.Command {
	list := &cobra.Command{
		Use:     "list",
		Short:   "List the keys and the nodes that have them",
		Example: "  cssc keys list",
		Args:    arguments(0),
		RunE:    a.runKeys(levels.KeysList),
	}
	rotate := &cobra.Command{
		Use:   "rotate",
		Short: "Replace the keys on every node with a new one",
		Long: "Create a new key, copy it to every node, encrypt with it, and remove the old keys. If a node\n" +
			"does not answer, the old key stays in use: start that node, or remove it from the\n" +
			"configuration, and rotate again. Of several rotations at the same time, one succeeds.",
		Example: "  cssc keys rotate",
		Args:    arguments(0),
		RunE:    a.runKeys(levels.KeysRotate),
	}
	remove := &cobra.Command{
		Use:               "remove KEY",
		Short:             "Remove a key that is not in use from every node",
		Example:           "  cssc keys remove 3f9c0a77be12",
		Args:              arguments(1, "KEY"),
		ValidArgsFunction: completeFirst(a.completeKey),
		RunE:              a.runKeys(levels.KeysRemove),
	}

	return groupCommand("keys", "Create, list, rotate and remove the keys that encrypt cluster traffic",
		a.keysGenerateCommand(), list, rotate, remove)
}

func (a *app) keysGenerateCommand() *cobra.Command {
	var file string
	var force bool
	cmd := &cobra.Command{
		Use:   "generate",
		Short: "Write a new key to a file, for a cluster without keys",
		Long: "Write a new random key to a file that only root can read. Copy the file to every node.\n" +
			"To replace the key of a running cluster: cssc keys rotate",
		Example: "  cssc keys generate\n  cssc keys generate --file ./keyring",
		Args:    arguments(0),
		RunE: func(*cobra.Command, []string) error {
			if err := setup.WriteNewKey(file, force); err != nil {
				return err
			}

			return a.printResult(keyFileDocument{File: file},
				"%s has a new key. Copy the file to every node, readable by root only, and set on each node:\n"+
					"[security] keyring = %q\n", printable(file), file)
		},
	}
	cmd.Flags().StringVar(&file, "file", names.Keyring, "the `FILE` to write")
	cmd.Flags().BoolVar(&force, "force", false, "replace the file; nodes with the old key are then locked out")
	setCompletion(cmd, "file", files)

	return cmd
}

// runKeys returns the function of a command that sends the verb and prints the resulting keys.
func (a *app) runKeys(verb levels.KeyVerb) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		keys, err := a.keys(cmd.Context(), levels.KeyRequest{Verb: verb, Key: first(args)})
		if err != nil {
			return cli.Prefixed("keys "+verb.String(), err)
		}
		g := &grid{header: []string{"KEY", "USE", "NODES", "MISSING"}}
		for _, key := range keys {
			use := "accepted"
			if key.Primary {
				use = a.paint().good("encrypts")
			}
			g.add(printable(key.Key), use, printable(joinNodes(key.Nodes)), a.paint().bad(printable(joinNodes(key.Missing))))
		}

		return a.printList(keys, g, "no keys: cluster traffic is not encrypted")
	}
}

// keys sends a key request to the agent, which contacts every node.
func (a *app) keys(ctx context.Context, request levels.KeyRequest) ([]levels.KeyView, error) {
	return ask(ctx, a, keysTimeout, func(ctx context.Context, agent *connection) ([]levels.KeyView, error) {
		return agent.Keys(ctx, request)
	})
}

func (a *app) listKeys(ctx context.Context) ([]levels.KeyView, error) {
	return a.keys(ctx, levels.KeyRequest{Verb: levels.KeysList})
}

func joinNodes(nodes []levels.NodeID) string { return diagnose.JoinNodes(nodes, " ") }
