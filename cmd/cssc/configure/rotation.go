package configure

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/levels"
)

// AddKeepKeysFlag adds --keep-keys to a command that can remove a node.
func AddKeepKeysFlag(cmd *cobra.Command, keepsKeys *bool) {
	cmd.Flags().BoolVar(keepsKeys, "keep-keys", false, "do not rotate the keys; a removed machine keeps root access to every node")
}

// awaitRotation waits until the master has rotated the keys, so that a token of the next command stays valid. The removal has succeeded
// even if the rotation remains owed.
func (c changer) awaitRotation(ctx context.Context, p *plannedChange) {
	if len(p.plan.Nodes(levels.ConfigStepRotateKeys)) == 0 || c.flags.NoWait {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, cli.KeysTimeout)
	defer cancel()
	warning := "it is not known whether the keys are rotated; see: cssc status"
	_ = cli.PollStatus(ctx, "the rotation of the keys", c.Status, func(status *levels.Status) bool { // the warning describes a failure
		at := slices.IndexFunc(status.Diagnosis, func(problem levels.Problem) bool { return problem.Kind == levels.ProblemKeysIncomplete })
		warning = ""
		if at >= 0 {
			warning = status.Diagnosis[at].Text
		}
		isAway := func(node levels.NodeView) bool { return !node.Alive && !node.Unlisted && !node.Witness }

		return at < 0 || slices.ContainsFunc(status.Nodes, isAway)
	})
	if warning != "" {
		c.PrintWarning(warning)
	}
}
