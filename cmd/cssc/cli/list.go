package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/screen"
	"github.com/cssc-ha/cssc/internal/base/lists"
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
	// InGroup, if set, marks an entry with its group. The list then covers all groups, except with separate_groups.
	InGroup func(entry *T, group string)
	// Warn, if set, prints warnings after the list. It gets the arguments of the command.
	Warn func(ctx context.Context, status *levels.Status, names []string)
}

// ListCommand returns the command for a Listing.
func ListCommand[T any](a *App, l Listing[T]) *cobra.Command {
	return &cobra.Command{
		Use:               fmt.Sprintf("%s [%s ...]", l.Name, strings.ToUpper(l.Noun)),
		Short:             l.Short,
		Long:              fmt.Sprintf("%s. With %s, list only the named ones.", l.Short, strings.ToUpper(l.Noun)),
		Example:           "  cssc " + l.Name + "\n  cssc " + l.Name + " --json",
		ValidArgsFunction: CompleteFromStatus(a, l.Completions),
		RunE: a.OnStatus(CallTimeout, func(ctx context.Context, _ *Agent, status *levels.Status, args []string) error {
			if l.Warn != nil {
				defer l.Warn(ctx, status, args)
			}
			entries, err := l.named(status, append(l.Entries(status), l.ofOtherGroups(ctx, a, status)...), args)
			if err != nil {
				return err
			}

			return a.PrintList(entries, l.Table(status, entries), l.Empty)
		}),
	}
}

func (l Listing[T]) ofOtherGroups(ctx context.Context, a *App, status *levels.Status) (entries []T) {
	if l.InGroup == nil {
		return nil
	}
	for _, answer := range GroupStatuses(ctx, a, a.OtherGroups(status)) {
		if answer.Err != nil {
			a.PrintWarning("not shown: " + answer.Err.Error())

			continue
		}
		for _, entry := range l.Entries(answer.Value) {
			l.InGroup(&entry, answer.Group)
			entries = append(entries, entry)
		}
	}

	return entries
}

// named returns the named entries, or all if there are no names. For an unknown name, the error lists the available ones.
func (l Listing[T]) named(status *levels.Status, entries []T, names []string) ([]T, error) {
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

// Grid is a table whose cells may contain colours.
type Grid struct {
	Header []string
	Rows   [][]string
	// Notes follow the table on a terminal.
	Notes []string
}

// NewGrid returns a grid with these columns and no rows.
func NewGrid(header ...string) *Grid { return &Grid{Header: header} }

// Add appends a row.
func (g *Grid) Add(cells ...string) { g.Rows = append(g.Rows, cells) }

// Drop removes a column.
func (g *Grid) Drop(header string) {
	at := slices.Index(g.Header, header)
	without := func(row []string) []string { return slices.Delete(row, at, at+1) }
	g.Header = without(g.Header)
	g.Rows = lists.Map(g.Rows, without)
}

// PrintList writes the document with --json, and otherwise the table: aligned on a terminal, and elsewhere
// with tabs between the cells and "-" for an empty one.
func (a *App) PrintList(document any, g *Grid, nothing string) error {
	switch {
	case a.AsJSON:
		return a.PrintJSON(document)
	case len(g.Rows) == 0 && a.TerminalOut:
		a.Printf("%s\n", a.Paint().Dim(nothing))
	case a.TerminalOut:
		a.Printf("%s\n", g.Render(a.Paint(), a.Width()))
	default:
		a.Printf("%s\n", strings.Join(g.Header, "\t"))
		for _, row := range g.Rows {
			a.Printf("%s\n", strings.Join(lists.Map(row, OrDash), "\t"))
		}
	}

	return nil
}

// Render formats the table for a terminal of the given width; 0 = do not cut lines. It drops an empty column WHY.
func (g *Grid) Render(p Painter, width int) string {
	if at := slices.Index(g.Header, "WHY"); at >= 0 && !slices.ContainsFunc(g.Rows, func(row []string) bool { return row[at] != "" }) {
		g.Drop("WHY")
	}
	lines := screen.Align(append([][]string{lists.Map(g.Header, p.Dim)}, g.Rows...))
	if width > 0 {
		lines = lists.Map(lines, func(line string) string { return screen.Cut(line, width) })
	}

	return strings.Join(append(lines, g.Notes...), "\n")
}
