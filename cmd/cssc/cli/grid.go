package cli

import (
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/screen"
	"github.com/cssc-ha/cssc/internal/lists"
)

// Grid is a table whose cells may contain colours.
type Grid struct {
	Header []string
	Rows   [][]string
	// Notes follow the table on a terminal.
	Notes []string
}

// Add appends a row.
func (g *Grid) Add(cells ...string) { g.Rows = append(g.Rows, cells) }

// Drop removes a column.
func (g *Grid) Drop(header string) {
	at := slices.Index(g.Header, header)
	without := func(row []string) []string { return slices.Delete(row, at, at+1) }
	g.Header, g.Rows = without(g.Header), lists.Map(g.Rows, without)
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

// Render formats the table for a terminal of the given width; 0 = do not cut lines.
func (g *Grid) Render(p Painter, width int) string {
	lines := screen.Align(append([][]string{lists.Map(g.Header, p.Dim)}, g.Rows...))
	if width > 0 {
		lines = lists.Map(lines, func(line string) string { return screen.Cut(line, width) })
	}

	return strings.Join(append(lines, g.Notes...), "\n")
}
