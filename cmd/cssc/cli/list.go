package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/internal/lists"
	"github.com/cssc-ha/cssc/levels"
)

// Listing describes a command that prints one list of the status, complete or by name.
type Listing[T any] struct {
	// Name is the command, and noun is what its arguments name.
	Name, Noun, Short string
	// Empty is the text for an empty list.
	Empty       string
	Entries     func(*levels.Status) []T
	NameOf      func(T) string
	Completions func(*levels.Status) []Completion
	Table       func(*levels.Status, []T) *Grid
	// Hint, if set, returns advice about a name that is not in the list, or "".
	Hint func(*levels.Status, string) string
}

// ListCommand returns the command for a Listing.
func ListCommand[T any](a *App, l Listing[T]) *cobra.Command {
	return &cobra.Command{
		Use:               fmt.Sprintf("%s [%s ...]", l.Name, strings.ToUpper(l.Noun)),
		Short:             l.Short,
		Long:              fmt.Sprintf("%s. With %s, list only the named ones.", l.Short, strings.ToUpper(l.Noun)),
		Example:           "  cssc " + l.Name + "\n  cssc " + l.Name + " --json",
		ValidArgsFunction: CompleteFromStatus(a, l.Completions),
		RunE: a.OnStatus(CallTimeout, func(_ context.Context, _ *Agent, status *levels.Status, args []string) error {
			entries, err := l.named(status, args)
			if err != nil {
				return err
			}

			return a.PrintList(entries, l.Table(status, entries), l.Empty)
		}),
	}
}

// named returns the named entries, or all if there are no names. For an unknown name, the error lists the available ones.
func (l Listing[T]) named(status *levels.Status, names []string) ([]T, error) {
	entries := l.Entries(status)
	known := lists.AppendNew(nil, lists.Map(entries, l.NameOf)...)
	for _, name := range names {
		switch err := fmt.Errorf("%s %q: not found", l.Noun, name); {
		case !slices.Contains(known, name) && l.Hint != nil && l.Hint(status, name) != "":
			return nil, Fail(Refused, err, l.Hint(status, name))
		case len(known) == 0:
			return nil, Fail(Refused, err)
		case !slices.Contains(known, name):
			return nil, Fail(Refused, err, "available: "+strings.Join(known, ", "))
		}
	}

	return slices.DeleteFunc(entries, func(entry T) bool { return len(names) > 0 && !slices.Contains(names, l.NameOf(entry)) }), nil
}
