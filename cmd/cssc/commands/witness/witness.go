// Package witness has cssc witness.
package witness

import (
	"errors"
	"io/fs"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
	"github.com/cssc-ha/cssc/cmd/cssc/edit"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/secretarg"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// witnessInvitation is the output of cssc witness token.
type witnessInvitation struct {
	Name    levels.NodeID `json:"name"`
	Token   string        `json:"token"`
	Command string        `json:"command"`
}

// Command returns cssc witness.
func Command(a *cli.App) *cobra.Command {
	return cli.GroupCommand("witness", "Add, replace or remove a cssc-witness, a third voter that is not a node",
		witnessAddCommand(a, false), witnessAddCommand(a, true), witnessRemoveCommand(a), witnessTokenCommand(a))
}

func witnessAddCommand(a *cli.App, replaces bool) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "add NAME=ADDRESS",
		Short: "List a witness, and print the command that gives it its key",
		Long: "Add a [[witness]] to the agreed cssc.toml, and apply it as cssc apply does. NAME is any name that no " +
			"node has. ADDRESS is where cssc-witness listens, by default on port 7948. If the witness exists, the " +
			"address replaces its own.",
		Example: "  cssc witness add w=192.0.2.9\n  cssc witness add nas=nas.example.org:8000",
	}
	if replaces {
		cmd.Use = "replace NAME=ADDRESS"
		cmd.Short = "Use another witness, or give the same one a new key"
		cmd.Long = "Replace the [[witness]] of the agreed cssc.toml, and print the command that gives the new one its " +
			"key. The former witness need not answer, and its token becomes worthless."
		cmd.Example = "  cssc witness replace w=192.0.2.10"
	}

	return configure.EditCommand(a, "", cmd, func(args []string) (edit.Edit, error) {
		e, err := edit.AddWitness(args[0], replaces)
		e.Invite = func(text *tomltext.Document) (string, string) {
			invited, err := inviteWitness(edit.WitnessOf(text))
			if err != nil { // without root
				a.PrintWarning("the command for the witness is unknown: " + err.Error() + "; to print it later: cssc witness token")
			}

			return invited.Command, "to let the witness vote, run there, with the --state of its server"
		}

		return e, err
	})
}

func witnessRemoveCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "remove [NAME]",
		Short:   "Remove the witness and its vote",
		Long:    "Remove the [[witness]] from the agreed cssc.toml, and apply it as cssc apply does. The witness need not answer.",
		Example: "  cssc witness remove",

		ValidArgsFunction: cli.CompleteFirst(cli.CompleteNodes(a, func(_ *levels.Status, node levels.NodeView) bool { return node.Witness })),
	}

	return configure.EditCommand(a, "most of the remaining voters are unreachable, or ", cmd, func(args []string) (edit.Edit, error) {
		return edit.RemoveWitness(strings.TrimSpace(cli.FirstArgument(args))), nil
	})
}

func witnessTokenCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "token",
		Short: "Print the command that gives the witness its key",
		Long: "Print the command with which a new or reinstalled witness learns of this cluster. The token lets it " +
			"vote, and nothing else. This needs root, and no agent.",
		Example: "  cssc witness token",
		RunE: func(*cobra.Command, []string) error {
			invited, err := inviteWitness("", "")
			if err != nil {
				return err
			}

			return a.PrintResult(invited, "%s\n", secretarg.Show(invited.Command, "", a.TerminalOut))
		},
	}
}

// inviteWitness returns the token for a witness. Without an ID, that is the one of the active configuration.
func inviteWitness(name levels.NodeID, id string) (witnessInvitation, error) {
	c, err := activeconfig.Load(names.RunDir, names.ConfigDir)
	switch {
	case err != nil:
		return witnessInvitation{}, cli.Refusef("witness token: %w", err)
	case id == "" && !c.Witness.IsListed():
		return witnessInvitation{}, cli.Refusef("witness token: the cluster has no witness").WithHints("add one: cssc witness add NAME=ADDRESS")
	case id == "":
		name = c.Witness.Name
		id = c.Witness.ID
	}
	ring, err := keyring.Load(c.Security.Keyring)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return witnessInvitation{}, cli.Refusef("witness token: only root can read the key of the cluster").
			WithHints("run: sudo cssc witness token")
	case err != nil:
		return witnessInvitation{}, cli.Refusef("witness token: %w", err).WithHints("run cssc witness token on another node")
	}
	secret := witness.DeriveKeys(ring, election.NodeID(name), id).Secrets[0]
	text := witness.Token{Credential: secret.Credential(), ID: id, Cluster: c.Levels.Cluster}.Text()

	return witnessInvitation{Name: name, Token: text, Command: "cssc-witness add --token " + text}, nil
}
