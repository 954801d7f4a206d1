package main

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// completionTimeout limits the requests for one completion. Without a response nothing is offered
// or printed, so that the shell neither hangs nor shows errors in its prompt.
const completionTimeout = time.Second

// completion is one offered word with its description.
type completion struct{ text, about string }

// completeFrom offers the words that have the prefix begun, in their order, and no files.
func completeFrom(list []completion, begun string) ([]string, cobra.ShellCompDirective) {
	var words []string
	for _, one := range list {
		switch {
		case !strings.HasPrefix(one.text, begun):
		case one.about == "":
			words = append(words, printable(one.text))
		default:
			words = append(words, cobra.CompletionWithDesc(printable(one.text), printable(one.about)))
		}
	}

	return words, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveKeepOrder
}

// withoutGiven removes the words that the command line already has.
func withoutGiven(list []completion, given []string) []completion {
	return slices.DeleteFunc(list, func(one completion) bool { return slices.Contains(given, one.text) })
}

// completeFixed offers a fixed list of words.
func completeFixed(words ...string) cobra.CompletionFunc {
	return completeListed(func() []string { return words })
}

// completeListed offers the words that list returns at the time of the completion.
func completeListed(list func() []string) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		return completeFrom(cli.Map(list(), func(word string) completion { return completion{text: word} }), begun)
	}
}

// completeFirst completes only the first argument.
func completeFirst(complete cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, begun string) ([]string, cobra.ShellCompDirective) {
		if len(given) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}

		return complete(cmd, given, begun)
	}
}

// noCompletion offers nothing for the values of these flags.
func noCompletion(cmd *cobra.Command, flags ...string) {
	for _, flag := range flags {
		setCompletion(cmd, flag, cobra.NoFileCompletions)
	}
}

// files leaves the completion to the shell, which offers files.
func files(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return nil, cobra.ShellCompDirectiveDefault
}

// completeMissingFlag offers the required flag of a command until it is given.
func completeMissingFlag(name string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		if cmd.Flags().Changed(name) {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}

		return completeFrom([]completion{{"--" + name, cmd.Flag(name).Usage}}, begun)
	}
}

// setCompletion sets the completion of a flag's value. It panics if the flag does not exist.
func setCompletion(cmd *cobra.Command, flag string, complete cobra.CompletionFunc) {
	if err := cmd.RegisterFlagCompletionFunc(flag, complete); err != nil {
		panic(err)
	}
}

// askBriefly sends one request to the agent within completionTimeout. Without a response it returns nil.
func askBriefly[T any](ctx context.Context, send func(context.Context) (T, error)) T {
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	response, _ := send(ctx)

	return response
}

// fromStatus offers words from the agent's status that are not yet given.
func (a *app) fromStatus(list func(*levels.Status) []completion) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, begun string) ([]string, cobra.ShellCompDirective) {
		status := askBriefly(cmd.Context(), a.status)
		if status == nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}

		return completeFrom(withoutGiven(list(status), given), begun)
	}
}

// nodesThat offers the names of the nodes for which fit returns true, in the order of the node
// table.
func (a *app) nodesThat(fit func(status *levels.Status, node levels.NodeView) bool) cobra.CompletionFunc {
	return a.fromStatus(nodeOffers(fit))
}

func nodeOffers(fit func(status *levels.Status, node levels.NodeView) bool) func(*levels.Status) []completion {
	return func(status *levels.Status) []completion {
		var list []completion
		for _, node := range status.Nodes {
			if fit(status, node) {
				list = append(list, completion{string(node.Node), nodeText(status, node)})
			}
		}

		return list
	}
}

// nodeText describes a node for the completion: role, state, and whether it is this node.
func nodeText(status *levels.Status, node levels.NodeView) string {
	words := []string{node.Role.String(), node.State.String()}
	if !node.Self && !node.Alive {
		words = []string{"unreachable"}
	}
	if node.Self && len(status.Nodes) > 1 {
		words = append(words, "this node")
	}

	return strings.Join(words, ", ")
}

func anyNode(*levels.Status, levels.NodeView) bool { return true }

// lockable reports whether the node can be locked; isLockedOrInBackoff, whether it can be unlocked
// after a lock or a failed promote.
func lockable(_ *levels.Status, node levels.NodeView) bool { return node.Eligible && node.Qualified }

func isLockedOrInBackoff(_ *levels.Status, node levels.NodeView) bool {
	return node.Eligible && !node.Qualified || diagnose.InBackoff(node)
}

// successor reports whether the node can be the target of a switchover.
func successor(status *levels.Status, node levels.NodeView) bool {
	return lockable(status, node) && node.Node != status.Master && (node.Self || node.Alive)
}

// silentVoter reports whether cssc failover can name the node.
func silentVoter(_ *levels.Status, node levels.NodeView) bool {
	return (node.Vote || node.Eligible) && !node.Self && !node.Alive
}
