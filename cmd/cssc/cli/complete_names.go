package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/internal/lists"
	"github.com/cssc-ha/cssc/levels"
)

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
		configured, top := a.Levels().Sequences, levels.Level(0)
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
