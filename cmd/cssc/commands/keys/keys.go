// Package keys has cssc keys.
package keys

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// Command returns cssc keys.
func Command(a *cli.App) *cobra.Command {
	list := &cobra.Command{
		Use:     "list",
		Short:   "List the keys and the nodes that have them",
		Example: "  cssc keys list",
		RunE:    runKeys(a, levels.KeysList),
	}
	rotate := &cobra.Command{
		Use:   "rotate",
		Short: "Replace the keys on every node with a new one",
		Long: "Create a new key, copy it to every node, encrypt with it, and remove the old keys. If a node " +
			"does not answer, the old key stays in use: start that node, or remove it from the " +
			"configuration, and rotate again. Of several rotations at the same time, one succeeds.",
		Example: "  cssc keys rotate",
		RunE:    runKeys(a, levels.KeysRotate),
	}
	remove := &cobra.Command{
		Use:               "remove KEY",
		Short:             "Remove a key that is not in use from every node",
		Example:           "  cssc keys remove 3f9c0a77be12",
		ValidArgsFunction: cli.CompleteFirst(completeKey(a)),
		RunE:              runKeys(a, levels.KeysRemove),
	}

	return cli.GroupCommand("keys", "Create, list, rotate and remove the keys that encrypt cluster traffic",
		keysGenerateCommand(a), list, rotate, remove)
}

func keysGenerateCommand(a *cli.App) *cobra.Command {
	var file string
	var force bool
	cmd := &cobra.Command{
		Use:   "generate",
		Short: "Write a new key to a file, for a cluster without keys",
		Long: "Write a new random key to a file that only root can read. Copy the file to every node. " +
			"To replace the key of a running cluster: cssc keys rotate",
		Example: "  cssc keys generate\n  cssc keys generate --file ./keyring",
		RunE: func(*cobra.Command, []string) error {
			if err := setup.WriteNewKey(file, force); err != nil {
				return err
			}

			return a.PrintResult(KeyFileDocument{File: file},
				"%s has a new key. Copy the file to every node, readable by root only, and set on each node:\n"+
					"[security] keyring = %q\n", cli.Printable(file), file)
		},
	}
	cmd.Flags().StringVar(&file, "file", names.Keyring, "the `FILE` to write")
	cmd.Flags().BoolVar(&force, "force", false, "replace the file; nodes with the old key are then locked out")
	cli.SetCompletion(cmd, "file", cli.CompleteFiles)

	return cmd
}

// runKeys returns the function of a command that sends the verb and prints the resulting keys.
func runKeys(a *cli.App, verb levels.KeyVerb) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		keys, err := a.Keys(cmd.Context(), levels.KeyRequest{Verb: verb, Key: cli.FirstArgument(args)})
		if err != nil {
			return cli.Prefixed("keys "+verb.String(), err)
		}
		g := cli.NewGrid("KEY", "USE", "NODES", "MISSING")
		for _, key := range keys {
			use := "accepted"
			if key.Primary {
				use = a.Paint().Good("encrypts")
			}
			g.Add(cli.Printable(key.Key), use, cli.Printable(cli.JoinNodes(key.Nodes)), a.Paint().Bad(cli.Printable(cli.JoinNodes(key.Missing))))
		}

		return a.PrintList(keys, g, "no keys: cluster traffic is not encrypted")
	}
}

// completeKey offers the removable keys: those that do not encrypt.
func completeKey(a *cli.App) cobra.CompletionFunc {
	return cli.CompleteWith(func(cmd *cobra.Command) []cli.Completion {
		keys := cli.AskBriefly(cmd.Context(), a.ListKeys)

		return lists.FilterMap(keys, func(key levels.KeyView) (cli.Completion, bool) {
			return cli.Completion{Word: key.Key, About: "accepted by " + cli.JoinNodes(key.Nodes)}, !key.Primary
		})
	})
}

// KeyFileDocument names the written keyring file.
type KeyFileDocument struct {
	File string `json:"file"`
}
