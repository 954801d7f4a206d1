package install

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/setup"
	"github.com/cssc-ha/cssc/internal/base/secretarg"
)

// twoNodeChoices follows the warning that two nodes do not fail over.
const twoNodeChoices = `  without data:      two_node = "available"; a split network gives two masters
  a third machine:   a witness: cssc witness add NAME=ADDRESS
  fence devices:     two_node = "fence"; the vice powers a lost master off
`

func (a installer) initCommand() *cobra.Command {
	var (
		dryRun     bool
		votingOnly []string
		port       uint16
		twoNode    string
	)
	cmd := &cobra.Command{
		Use:   "init CLUSTER NODE=ADDRESS …",
		Short: "Found a cluster on this machine, and print the command with which the others join",
		Long: "Found a cluster of the listed nodes, with this machine as its first master. Create the key and " +
			"/etc/cssc/cssc.toml, enable and start the agent, and print the command for the other nodes. " +
			"NODE is a host name. List the nodes in order of preference for roles, this machine first. " +
			"For several networks, give each node its addresses with commas between them.",
		Example: "  cssc init web n1=192.0.2.1 n2=192.0.2.2 n3=192.0.2.3\n" +
			"  cssc init web n1=192.0.2.1 n2=192.0.2.2 --two-node available\n" +
			"  cssc init db n1=192.0.2.1 n2=192.0.2.2   # and then: cssc witness add\n" +
			"  cssc init db n1=192.0.2.1,198.51.100.1 n2=192.0.2.2,198.51.100.2",
		Args: cobra.ArbitraryArgs, // ParseNewCluster has better messages
		RunE: func(cmd *cobra.Command, args []string) error {
			wanted, err := setup.ParseNewCluster(args, votingOnly, port)
			if err == nil && cmd.Flags().Changed("two-node") {
				wanted, err = wanted.WithTwoNode(twoNode)
			}
			if err != nil {
				return err
			}
			ctx, cancel := a.Limited(cmd.Context(), cli.OperationTimeout)
			defer cancel()
			result, err := a.newSetup().Init(ctx, wanted, dryRun)
			if err != nil {
				return err
			}

			return showInit(a.App, result, dryRun)
		},
	}
	cli.AddDryRunFlag(cmd, &dryRun)
	cmd.Flags().StringSliceVar(&votingOnly, "voting-only", nil, "this `NODE` runs no services, but has the cluster's key")
	cli.AcceptWitnessFlag(cmd)
	cmd.Flags().Uint16Var(&port, "port", config.DefaultPort, "the `PORT` for cluster traffic, TCP and UDP")
	cmd.Flags().StringVar(&twoNode, "two-node", "", "`MODE` of two nodes: hold (default), or available to fail over without data")
	modes := []string{config.TwoNodeAvailable, config.TwoNodeHold}
	cli.SetCompletion(cmd, "two-node", cobra.FixedCompletions(modes, cobra.ShellCompDirectiveNoFileComp))

	return cmd
}

func showInit(a *cli.App, result setup.InitResult, isPlan bool) error {
	document := result.Document
	text := fmt.Sprintf("%s has founded the cluster %s and is its master\n", document.Node, document.Cluster)
	switch {
	case !document.Changed:
		text = fmt.Sprintf("nothing to change: %s is a member of the cluster %s\n", document.Node, document.Cluster)
	case isPlan:
		text = a.PlanText("", document.Plan)
	case !result.IsNew:
		text = fmt.Sprintf("%s is a member of the cluster %s; its agent is now enabled and runs\n", document.Node, document.Cluster)
	}
	switch join := secretarg.Show(document.Command, "  ", a.TerminalOut); {
	case document.Command != "" && !result.IsNew:
		text += "A node that has not joined yet needs this command:\n\n" + join + "\n\n"
	case document.Command != "":
		text += fmt.Sprintf("Run this as root on %s:\n\n%s\n\n", result.Others, join)
	case !isPlan:
		text += "add nodes with: cssc node add NODE=ADDRESS\n"
	}
	if document.Token != "" {
		text += "Keep the token secret: it contains the key of the cluster. To print it again: cssc token\n"
	}
	if result.NeedsAddress && !isPlan {
		text += "After the join, add the clients' address before any service: cssc address add ADDRESS/LENGTH\n"
	}
	if err := a.PrintResult(document, "%s", text); err != nil || a.AsJSON {
		return err
	}
	for _, warning := range document.Warnings {
		a.PrintWarning(warning)
	}
	if result.NeedsChoice {
		a.PrintErrorf("%s", twoNodeChoices)
	}

	return nil
}
