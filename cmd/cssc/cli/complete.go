package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// completionTimeout limits the requests for one completion. Without a response nothing is offered
// or printed, so that the shell neither hangs nor shows errors in its prompt.
const completionTimeout = time.Second

// Completion is one offered word with its description.
type Completion struct{ Word, About string }

// CompleteFrom offers the words that have the prefix begun, in their order, and no files.
func CompleteFrom(list []Completion, begun string) ([]string, cobra.ShellCompDirective) {
	var words []string
	for _, one := range list {
		switch {
		case !strings.HasPrefix(one.Word, begun):
		case one.About == "":
			words = append(words, Printable(one.Word))
		default:
			words = append(words, cobra.CompletionWithDesc(Printable(one.Word), Printable(one.About)))
		}
	}

	return words, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveKeepOrder
}

// WithoutGiven removes the words that the command line already has.
func WithoutGiven(list []Completion, given []string) []Completion {
	return slices.DeleteFunc(list, func(one Completion) bool { return slices.Contains(given, one.Word) })
}

// CompleteFixed offers a fixed list of words.
func CompleteFixed(words ...string) cobra.CompletionFunc {
	return CompleteListed(func() []string { return words })
}

// CompleteWith offers what list returns at the time of the completion.
func CompleteWith(list func(*cobra.Command) []Completion) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		return CompleteFrom(list(cmd), begun)
	}
}

// CompleteListed offers the words that list returns at the time of the completion.
func CompleteListed(list func() []string) cobra.CompletionFunc {
	return CompleteWith(func(*cobra.Command) []Completion {
		return lists.Map(list(), func(word string) Completion { return Completion{Word: word} })
	})
}

// CompleteFirst completes only the first argument.
func CompleteFirst(complete cobra.CompletionFunc) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, begun string) ([]string, cobra.ShellCompDirective) {
		if len(given) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}

		return complete(cmd, given, begun)
	}
}

// CompleteFiles leaves the completion to the shell, which offers files.
func CompleteFiles(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return nil, cobra.ShellCompDirectiveDefault
}

// CompleteMissingFlag offers the required flag of a command until it is given.
func CompleteMissingFlag(name string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		if cmd.Flags().Changed(name) {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}

		return CompleteFrom([]Completion{{"--" + name, cmd.Flag(name).Usage}}, begun)
	}
}

// SetCompletion sets the completion of a flag's value. It panics if the flag does not exist.
func SetCompletion(cmd *cobra.Command, flag string, complete cobra.CompletionFunc) {
	if err := cmd.RegisterFlagCompletionFunc(flag, complete); err != nil {
		panic(err)
	}
}

// AskBriefly sends one request to the agent within completionTimeout. Without a response it returns nil.
func AskBriefly[T any](ctx context.Context, send func(context.Context) (T, error)) T {
	ctx, cancel := context.WithTimeout(ctx, completionTimeout)
	defer cancel()
	response, _ := send(ctx)

	return response
}

// CompleteFromStatus offers words from the agent's status that are not yet given.
func CompleteFromStatus(a *App, list func(*levels.Status) []Completion) cobra.CompletionFunc {
	return func(cmd *cobra.Command, given []string, begun string) ([]string, cobra.ShellCompDirective) {
		status := AskBriefly(cmd.Context(), a.Status)
		if status == nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}

		return CompleteFrom(WithoutGiven(list(status), given), begun)
	}
}

// CompleteNodes offers the names of the nodes for which fit returns true, in the order of the node
// table.
func CompleteNodes(a *App, fit func(status *levels.Status, node levels.NodeView) bool) cobra.CompletionFunc {
	return CompleteFromStatus(a, NodeOffers(fit))
}

// NodeOffers returns a function that lists the nodes that fit, for CompleteFromStatus.
func NodeOffers(fit func(status *levels.Status, node levels.NodeView) bool) func(*levels.Status) []Completion {
	return func(status *levels.Status) []Completion {
		return lists.FilterMap(status.Nodes, func(node levels.NodeView) (Completion, bool) {
			return Completion{string(node.Node), nodeText(status, node)}, fit(status, node)
		})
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

// AnyNode accepts every node, for CompleteNodes.
func AnyNode(*levels.Status, levels.NodeView) bool { return true }

// ComponentOffers lists the components that have registered a callback.
func ComponentOffers(status *levels.Status) []Completion {
	var list []Completion
	for _, known := range status.Registrations {
		if !slices.ContainsFunc(list, func(one Completion) bool { return one.Word == known.Component }) {
			list = append(list, Completion{known.Component, known.Unit})
		}
	}

	return list
}

// MemberOffers lists the units of the levels.
func MemberOffers(status *levels.Status) []Completion {
	return lists.Map(status.Members, func(member levels.MemberView) Completion {
		return Completion{member.Unit, member.Target.String() + " " + member.Outcome.String()}
	})
}

// CompleteLevel offers the levels of the longest of these sequences. After a comma it omits the
// levels that are already given.
func CompleteLevel(a *App, sequences ...levels.Sequence) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		before := begun[:strings.LastIndexByte(begun, ',')+1]
		configured := a.Levels(a.Group).Sequences
		top := levels.Level(0)
		for _, sequence := range sequences {
			top = max(top, configured[sequence].LevelRange.Top)
		}
		var list []Completion
		for level := levels.Level(0); level <= top; level++ {
			list = append(list, Completion{Word: before + level.String()})
		}
		list = append(list, Completion{Word: before + levels.Last.String()})
		for named := range strings.SplitSeq(before, ",") {
			list = WithoutGiven(list, []string{before + named})
		}

		return CompleteFrom(list, begun)
	}
}

// CompleteConfiguration offers TOML files and directories.
func CompleteConfiguration() cobra.CompletionFunc {
	return CompleteFirst(cobra.FixedCompletions([]string{"toml"}, cobra.ShellCompDirectiveFilterFileExt))
}
