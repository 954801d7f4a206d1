package screen

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

const (
	// minLowerLines is the preferred minimum height of the lower pane without its heading.
	minLowerLines = 4
	// minHeight is the height below which the lower pane is hidden.
	minHeight = 6
)

// frame returns the whole window: exactly height lines, none wider than the window.
func (m *model) frame() string {
	if m.width <= 0 || m.height <= 0 {
		return ""
	}
	lines := m.upper()
	if m.height >= minHeight {
		for len(lines) < m.upperHeight() {
			lines = append(lines, "")
		}
		lines = append(lines, m.heading())
		lines = append(lines, m.lower()...)
	}
	lines = append(lines, m.footer())
	for i, line := range lines {
		lines[i] = Cut(line, m.width)
	}

	return strings.Join(lines[max(0, len(lines)-m.height):], "\n")
}

// upperHeight returns the height of the upper part.
func (m *model) upperHeight() int {
	if m.height < minHeight {
		return m.height - 1
	}

	return min(len(m.content(0, len(m.current.Rows)))+1, m.height-2-min(minLowerLines, m.height/4)) // +1: a line between the parts
}

func (m *model) lowerHeight() int { return max(0, m.height-m.upperHeight()-2) }

// content returns all lines of the upper part with count rows, beginning with row first.
func (m *model) content(first, count int) []string {
	lines := []string{m.current.Title}
	if !m.shown {
		lines[0] = m.dim("waiting for the agent …")
	}
	if m.current.Notice != "" {
		lines = []string{m.current.Notice, m.dim(ansi.Strip(m.current.Title))}
	}
	if count > 0 {
		if len(lines) == 1 {
			lines = append(lines, "")
		}
		lines = append(lines, m.table(first, count)...)
	}
	for _, section := range m.current.Sections {
		lines = append(append(lines, "", section.Heading), section.Lines...)
	}

	return lines
}

// upper cuts the content to its height. It first omits rows that are not selected, then the end.
func (m *model) upper() []string {
	height := m.upperHeight()
	all := m.content(0, len(m.current.Rows))
	if len(all) <= height {
		return all
	}
	rest := len(m.content(0, 0)) + 2 // the header of the table and the line before it
	room := max(1, height-rest-1)    // one line for the notice about omitted rows
	if few := max(3, height/3); room < few {
		room = min(few, max(1, height-4))
	}
	if room < len(m.current.Rows) {
		first := min(max(0, m.selectedIndex()-room/2), len(m.current.Rows)-room)
		all = m.content(first, room)
		left := m.dim(fmt.Sprintf("  … %d of %d nodes, ↑↓ shows the others", room, len(m.current.Rows)))
		all = slices.Insert(all, min(len(all), 3+room), left)
	}
	if len(all) > height {
		all = append(all[:max(0, height-1):max(0, height-1)], m.dim(fmt.Sprintf("  … %d more lines: enlarge the window", len(all)-height+1)))
	}

	return lists.Head(all, height)
}

// table formats the header and count rows, beginning with row first. The column widths depend on all rows, so that
// scrolling does not change them.
func (m *model) table(first, count int) []string {
	cells := [][]string{lists.Map(m.current.Header, m.dim)}
	for _, row := range m.current.Rows {
		cells = append(cells, row.Cells)
	}
	aligned := Align(cells)
	lines := []string{"  " + aligned[0]}
	selected := m.selectedIndex()
	for i := first; i < first+count; i++ {
		mark := " "
		if i == selected {
			mark = m.with("1;36", "▸")
		}
		lines = append(lines, mark+" "+aligned[i+1])
	}

	return lines
}

// heading returns the line above the lower pane.
func (m *model) heading() string {
	words := "events"
	switch m.pane {
	case paneExplain:
		words = "explanation"
		if len(m.current.Rows) > 0 {
			words = "explanation of " + m.current.Rows[m.selectedIndex()].Name
		}
	case paneKeys:
		words = "keys"
	case paneLog:
	}
	if hidden := len(m.lowerLines()) - m.lowerHeight(); hidden > 0 {
		switch {
		case m.pane == paneLog && m.scrollOffset > 0:
			words += fmt.Sprintf(", %d newer below", m.scrollOffset)
		case m.pane != paneLog && m.scrollOffset < hidden:
			words += fmt.Sprintf(", %d more lines: PgDn", hidden-m.scrollOffset)
		}
	}
	line := "── " + words + " "

	return m.dim(line + strings.Repeat("─", max(0, m.width-ansi.StringWidth(line))))
}

// lowerLines returns all lines of the lower pane.
func (m *model) lowerLines() []string {
	switch m.pane {
	case paneExplain:
		if len(m.current.Rows) == 0 || m.answered != m.current.Rows[m.selectedIndex()].Name {
			return []string{m.dim("loading …")}
		}

		return m.answer
	case paneKeys:
		return keys()
	case paneLog:
	}

	return m.log
}

// lower returns the visible lines of the lower pane, padded to its height.
func (m *model) lower() []string {
	lines := m.lowerLines()
	height := m.lowerHeight()
	first := m.scrollOffset
	if m.pane == paneLog {
		first = len(lines) - height - m.scrollOffset
	}
	first = min(max(0, first), max(0, len(lines)-height))
	view := make([]string, height)
	copy(view, lines[first:])

	return view
}

func keys() []string {
	return []string{
		"↑ ↓  k j      select a node             g G    first or last node",
		"Enter  Space  explain the node          e Esc  back to the events",
		"PgUp PgDn     scroll                    b f    scroll",
		"q  Ctrl-C     quit                      ? h    show or hide this help",
	}
}

// footer returns the last line, which lists the main keys.
func (m *model) footer() string {
	toggle := "Enter explain"
	if m.pane != paneLog {
		toggle = "Esc events"
	}

	return m.dim("q quit   ↑↓ node   " + toggle + "   PgUp PgDn scroll   ? keys")
}

func (m *model) dim(words string) string { return m.with("2", words) }

func (m *model) with(code, words string) string {
	if !m.options.Colour || words == "" {
		return words
	}

	return "\x1b[" + code + "m" + words + "\x1b[0m"
}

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
