package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/screen"
	"github.com/cssc-ha/cssc/levels"
)

// painter adds colours to text if on is set.
type painter struct{ on bool }

func (a *app) paint() painter {
	return painter{on: a.terminalOut && a.getenv("NO_COLOR") == "" && a.getenv("TERM") != "dumb"}
}

func (p painter) with(code, words string) string {
	if !p.on || words == "" {
		return words
	}

	return "\x1b[" + code + "m" + words + "\x1b[0m"
}

func (p painter) good(words string) string   { return p.with("32", words) }
func (p painter) bad(words string) string    { return p.with("1;31", words) }
func (p painter) warn(words string) string   { return p.with("33", words) }
func (p painter) dim(words string) string    { return p.with("2", words) }
func (p painter) strong(words string) string { return p.with("1", words) }

func (p painter) name(node levels.NodeID) string { return p.strong(printable(string(node))) }

// printf writes to standard output. The caller must make the arguments printable.
func (a *app) printf(format string, args ...any) { _, _ = fmt.Fprintf(a.out, format, args...) }

// printErrorf writes to standard error.
func (a *app) printErrorf(format string, args ...any) { _, _ = fmt.Fprintf(a.err, format, args...) }

// printJSON writes an indented document.
func (a *app) printJSON(document any) error {
	whole, err := indented(document)
	if err != nil {
		return err
	}

	return a.write(whole)
}

// printResult writes the document with --json, and otherwise the formatted text.
func (a *app) printResult(document any, format string, args ...any) error {
	if a.asJSON {
		return a.printJSON(document)
	}
	a.printf(format, args...)

	return nil
}

// write writes a complete document to standard output.
func (a *app) write(document string) error {
	_, err := io.WriteString(a.out, document)

	return err
}

// indented returns the output of printJSON.
func indented(document any) (string, error) {
	var whole strings.Builder
	encoder := json.NewEncoder(&whole)
	encoder.SetIndent("", "  ")
	err := encoder.Encode(withEmptyLists(document))

	return whole.String(), err
}

// printJSONLine writes a document on one line, for streams.
func (a *app) printJSONLine(document any) error {
	return json.NewEncoder(a.out).Encode(withEmptyLists(document))
}

// withEmptyLists returns a copy of a document whose nil slices are empty. JSON shows them as [] and not as
// null, which breaks programs that expect a list.
func withEmptyLists(document any) any {
	if document == nil {
		return nil
	}

	return copyWithEmptyLists(reflect.ValueOf(document)).Interface()
}

func copyWithEmptyLists(value reflect.Value) reflect.Value {
	made := reflect.New(value.Type()).Elem()
	made.Set(value)
	switch value.Kind() { //nolint:exhaustive // the other kinds contain no lists
	case reflect.Slice:
		if value.Type().Elem().Kind() == reflect.Uint8 { // text, such as json.RawMessage
			return value
		}
		made.Set(reflect.MakeSlice(value.Type(), value.Len(), value.Len()))
		for i := range value.Len() {
			made.Index(i).Set(copyWithEmptyLists(value.Index(i)))
		}
	case reflect.Struct:
		for i := range value.NumField() {
			if value.Type().Field(i).IsExported() {
				made.Field(i).Set(copyWithEmptyLists(value.Field(i)))
			}
		}
	case reflect.Pointer:
		if !value.IsNil() {
			made.Set(reflect.New(value.Type().Elem()))
			made.Elem().Set(copyWithEmptyLists(value.Elem()))
		}
	case reflect.Interface:
		if !value.IsNil() {
			made.Set(copyWithEmptyLists(value.Elem()))
		}
	case reflect.Map:
		if !value.IsNil() {
			made.Set(reflect.MakeMap(value.Type()))
		}
		for _, key := range value.MapKeys() {
			made.SetMapIndex(key, copyWithEmptyLists(value.MapIndex(key)))
		}
	}

	return made
}

// grid is a table whose cells may contain colours.
type grid struct {
	header []string
	rows   [][]string
	// notes follow the table on a terminal.
	notes []string
}

func (g *grid) add(cells ...string) { g.rows = append(g.rows, cells) }

// printList writes the document with --json, and otherwise the table: aligned on a terminal, and elsewhere
// with tabs between the cells and "-" for an empty one.
func (a *app) printList(document any, g *grid, nothing string) error {
	switch {
	case a.asJSON:
		return a.printJSON(document)
	case len(g.rows) == 0 && a.terminalOut:
		a.printf("%s\n", a.paint().dim(nothing))
	case a.terminalOut:
		a.printf("%s\n", g.render(a.paint(), a.width()))
	default:
		a.printf("%s\n", strings.Join(g.header, "\t"))
		for _, row := range g.rows {
			a.printf("%s\n", strings.Join(cli.Map(row, orDash), "\t"))
		}
	}

	return nil
}

// render formats the table for a terminal of the given width; 0 = do not cut lines.
func (g *grid) render(p painter, width int) string {
	lines := screen.Align(append([][]string{cli.Map(g.header, p.dim)}, g.rows...))
	if width > 0 {
		lines = cli.Map(lines, func(line string) string { return screen.Cut(line, width) })
	}

	return strings.Join(append(lines, g.notes...), "\n")
}

// orDash returns "-" for an empty cell.
func orDash(cell string) string { return cmp.Or(cell, "-") }

// optional returns text after its prefix, or nothing if text is empty.
func optional(prefix, text string) string {
	if text == "" {
		return ""
	}

	return prefix + text
}

// unlessZero formats a value, and returns "" for the zero value.
func unlessZero[T comparable](value T) string {
	if value == *new(T) {
		return ""
	}

	return fmt.Sprint(value)
}

func decimal[T ~uint64](number T) string { return strconv.FormatUint(uint64(number), 10) }

// localTime converts an RFC 3339 timestamp to the layout, in local time. Any other text stays as it is.
func localTime(at, layout string) string {
	stamp, err := time.Parse(time.RFC3339Nano, at)
	if err != nil {
		return printable(at)
	}

	return stamp.Local().Format(layout)
}

// durationText formats a duration: 40ms, 1.4s, 12s, 3m 5s, 2h 10m, 3d 4h.
func durationText(d time.Duration) string {
	switch {
	case d <= 0:
		return "0s"
	case d < time.Second:
		return fmt.Sprintf("%dms", max(d.Milliseconds(), 1))
	case d < 10*time.Second:
		return fmt.Sprintf("%.1fs", d.Seconds())
	case d < time.Minute:
		return fmt.Sprintf("%ds", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%dm %ds", int(d.Minutes()), int(d.Seconds())%60)
	case d < 24*time.Hour:
		return fmt.Sprintf("%dh %dm", int(d.Hours()), int(d.Minutes())%60)
	default:
		return fmt.Sprintf("%dd %dh", int(d.Hours())/24, int(d.Hours())%24)
	}
}

// since returns the formatted time since then; empty if then is 0.
func (a *app) since(then levels.Instant) string {
	if then == 0 {
		return ""
	}

	return durationText(a.boot().Sub(then))
}

// calendar converts an instant of this boot to a time of day.
func (a *app) calendar(then levels.Instant) time.Time {
	return a.now().Add(-a.boot().Sub(then)).Truncate(time.Millisecond)
}

func yesNo(value bool) string {
	if value {
		return "yes"
	}

	return "no"
}
