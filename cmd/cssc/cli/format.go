package cli

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/plaintext"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// OneOf joins words for a message: "a, b or c".
func OneOf(words []string) string {
	if len(words) < 2 {
		return strings.Join(words, "")
	}

	return strings.Join(words[:len(words)-1], ", ") + " or " + words[len(words)-1]
}

// Printable removes what a terminal would take for a command.
func Printable[Text ~string](text Text) string { return plaintext.ForTerminal(string(text)) }

// ClockText formats a time of a record for a table.
func ClockText(at string) string { return LocalTime(at, time.DateTime) }

// JoinNodes separates names by spaces.
func JoinNodes(nodes []levels.NodeID) string { return diagnose.JoinNodes(nodes, " ") }

// OrDash returns "-" for an empty cell.
func OrDash(cell string) string { return cmp.Or(cell, "-") }

// Optional returns text after its prefix, or nothing if text is empty.
func Optional(prefix, text string) string {
	if text == "" {
		return ""
	}

	return prefix + text
}

// UnlessZero formats a value, and returns "" for the zero value.
func UnlessZero[T comparable](value T) string {
	if value == *new(T) {
		return ""
	}

	return fmt.Sprint(value)
}

// Decimal formats a term, a generation or an ID.
func Decimal[T ~uint64](number T) string { return strconv.FormatUint(uint64(number), 10) }

// LocalTime converts an RFC 3339 timestamp to the layout, in local time. Any other text stays as it is.
func LocalTime(at, layout string) string {
	stamp, err := time.Parse(time.RFC3339Nano, at)
	if err != nil {
		return Printable(at)
	}

	return stamp.Local().Format(layout)
}

// DurationText formats a duration: 40ms, 1.4s, 12s, 3m 5s, 2h 10m, 3d 4h.
func DurationText(d time.Duration) string {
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

// Since returns the formatted time since then; empty if then is 0.
func (a *App) Since(then levels.Instant) string {
	if then == 0 {
		return ""
	}

	return DurationText(a.Boot().Sub(then))
}

// Calendar converts an instant of this boot to a time of day.
func (a *App) Calendar(then levels.Instant) time.Time {
	return a.Now().Add(-a.Boot().Sub(then)).Truncate(time.Millisecond)
}

// YesNo formats a value of the plain output.
func YesNo(value bool) string {
	if value {
		return "yes"
	}

	return "no"
}

// Quoted formats a value of a plain line: "-" if it is empty, in quotation marks if it is not a
// single word.
func Quoted[Text ~string](text Text) string {
	value := string(text)
	if value == "" {
		return "-"
	}
	if value == "-" || strings.ContainsAny(value, " \"'=\\") || strconv.Quote(value) != `"`+value+`"` {
		return strconv.Quote(value)
	}

	return value
}

// Painter adds colours to text if on is set.
type Painter struct{ On bool }

// Paint returns a Painter that is on if standard output shows colors.
func (a *App) Paint() Painter {
	return Painter{On: a.TerminalOut && a.Getenv("NO_COLOR") == "" && a.Getenv("TERM") != "dumb"}
}

// With applies an SGR code of ECMA-48.
func (p Painter) With(code, words string) string {
	if !p.On || words == "" {
		return words
	}

	return "\x1b[" + code + "m" + words + "\x1b[0m"
}

// Good is green.
func (p Painter) Good(words string) string { return p.With("32", words) }

// Bad is red and bold.
func (p Painter) Bad(words string) string { return p.With("1;31", words) }

// Warn is yellow.
func (p Painter) Warn(words string) string { return p.With("33", words) }

// Dim is faint.
func (p Painter) Dim(words string) string { return p.With("2", words) }

// Strong is bold.
func (p Painter) Strong(words string) string { return p.With("1", words) }

// Name formats the name of a node.
func (p Painter) Name(node levels.NodeID) string { return p.Strong(Printable(node)) }
