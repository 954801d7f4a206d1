package screen

import (
	"regexp"
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// Cut truncates a line to a width and ends it with "…". It omits a number or a time that does not fit, because a
// part of it is another number: "18m" for "18ms".
func Cut(line string, width int) string {
	if ansi.StringWidth(line) <= width {
		return line
	}
	plain := ansi.Strip(line)
	end := len(ansi.Truncate(plain, max(0, width-1), ""))
	for _, number := range regexp.MustCompile(`\d+[dhm] \d+[hms]|[^ ]*\d[^ ]*`).FindAllStringIndex(plain, -1) {
		if number[0] < end && end < number[1] {
			end = number[0]
		}
	}

	return ansi.Truncate(line, ansi.StringWidth(plain[:end])+1, "…")
}

// Align formats rows of cells as lines with left-aligned columns.
func Align(rows [][]string) []string {
	widths := map[int]int{}
	for _, row := range rows {
		for column, cell := range row {
			widths[column] = max(widths[column], ansi.StringWidth(cell))
		}
	}
	lines := make([]string, len(rows))
	for i, row := range rows {
		for column, cell := range row {
			lines[i] += cell + strings.Repeat(" ", widths[column]-ansi.StringWidth(cell)+2)
		}
		lines[i] = strings.TrimRight(lines[i], " ")
	}

	return lines
}
