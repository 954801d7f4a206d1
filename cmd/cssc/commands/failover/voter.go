package failover

import (
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

func voterCommand(a *cli.App) *cobra.Command {
	reset := cli.ActionCommand(a, cli.Action{
		Name:  "voter reset",
		Short: "Form the cluster without the unreachable nodes",
		Long: "Form the cluster without the unreachable nodes. Use this for a new cluster, or for one in which " +
			"every node has lost its saved votes. You confirm that those nodes are off and will stay off: if one " +
			"of them is master, there will be two masters. Refused if a reachable node has a record of the voters.",
		Plan: []string{
			"this node forms the cluster as its only voter; the others get a vote when they answer",
			"if an unreachable node is master, there will be two masters",
		},
		Send: (*cli.Agent).ResetVoter, Limit: cli.OperationTimeout,
		Done: "this node is forming the cluster; details: cssc explain",
	})
	forget := cli.ActionCommand(a, cli.Action{
		Name:  "voter forget",
		Short: "Make this node forget its cluster, so that it can join another one",
		Long: "Make this node forget its cluster, votes and promises. The master of the nodes in its configuration " +
			"then gives it a vote. If those nodes form several clusters, use \"cssc merge\" instead.",
		Plan: []string{
			"this node forgets its cluster, its votes and its promises",
			"it gets a vote from the master of the nodes in its configuration",
			"if other nodes of its old cluster are still running, they lose this vote",
		},
		Send: (*cli.Agent).ForgetCluster, Limit: cli.OperationTimeout,
		Done: "this node no longer belongs to a cluster and is waiting for a master; details: cssc explain",
	})

	return cli.GroupCommand("voter", "Form a cluster without the unreachable nodes, or make this node forget its cluster", reset, forget)
}
