package timeline

import (
	"slices"
	"strings"
	"time"
)

// Dimensions of the text chart in columns.
const (
	gutterColumns   = 14
	minBarColumns   = 16
	maxLabelColumns = 48
)

// Text draws the chart with one line for each bar, in at least 60 columns. paint colors a part of a line
// and must not change its width. It may be nil.
func (c Chart) Text(columns int, paint func(style BarStyle, text string) string) string {
	if paint == nil {
		paint = func(_ BarStyle, text string) string { return text }
	}
	columns = max(columns, 60)
	label := min(c.longestLabel(), maxLabelColumns, columns-gutterColumns-minBarColumns-2)
	t := &textChart{total: c.total, label: label, bars: columns - gutterColumns - label - 2, paint: paint}
	t.add(c.title)
	for _, line := range c.about {
		t.add(line)
	}
	t.axis()
	for _, b := range c.lanes {
		t.add(b.node + "  " + b.path)
		for _, s := range b.runs {
			t.row(s.head)
			for _, r := range s.rows {
				t.row(r)
			}
		}
	}
	t.list("Failures:", c.failures)
	t.list("Not shown:", c.notes)

	return t.out.String()
}

type textChart struct {
	total       time.Duration
	label, bars int
	paint       func(BarStyle, string) string
	out         strings.Builder
}

func (c Chart) longestLabel() int {
	longest := 0
	for _, r := range c.allRows() {
		longest = max(longest, len([]rune(r.markedLabel())))
	}

	return longest
}

func (t *textChart) add(line string) { t.out.WriteString(strings.TrimRight(line, " ") + "\n") }

func (t *textChart) list(heading string, lines []string) {
	if len(lines) == 0 {
		return
	}
	t.add("")
	t.add(heading)
	for _, line := range lines {
		t.add("  " + line)
	}
}

// axis writes the times above the bars. Each text begins at its mark.
func (t *textChart) axis() {
	line := []rune(strings.Repeat(" ", gutterColumns+t.label+2+t.bars))
	free := 0
	for _, mark := range ticks(t.total, max(1, t.bars/10)) {
		at := gutterColumns + t.label + 2 + t.eighths(mark.at)/8
		label := []rune("╷" + mark.text)
		if at < free || at+len(label) > len(line)+1 {
			continue
		}
		line = append(line[:at], append(label, line[min(len(line), at+len(label)):]...)...)
		free = at + len(label) + 1
	}
	t.add(string(line))
}

// markedLabel returns the label, with a mark if the row has failed.
func (r row) markedLabel() string {
	if r.style == BarFailed || r.style == BarFailedRun {
		return "✗ " + r.label
	}

	return r.label
}

func (t *textChart) row(r row) {
	gutter := "  " + r.gutter
	if strings.HasPrefix(r.gutter, "level ") {
		gutter = "   " + r.gutter
	}
	t.add(pad(gutter, gutterColumns) + t.paint(r.style, pad(r.markedLabel(), t.label)) + "  " + t.bar(r))
}

// bar begins at a whole column and ends at an eighth of a column.
func (t *textChart) bar(r row) string {
	first := min(t.eighths(r.begin)/8, t.bars-1)
	length := min(max(t.eighths(r.end)-8*first, 1), 8*(t.bars-first))
	body, parts := fillOf(r.style)
	bar := strings.Repeat(body, length/8)
	if rest := length % 8; rest > 0 {
		bar += parts[rest-1]
	}

	return strings.Repeat(" ", first) + t.paint(r.style, bar)
}

// fillOf returns the character of a bar and the characters for its last one to seven eighths.
func fillOf(style BarStyle) (body string, parts [7]string) {
	whole := func(body string) (string, [7]string) {
		return body, [7]string{body, body, body, body, body, body, body}
	}
	switch style {
	case BarRun, BarFailedRun:
		return whole("━")
	case BarCanceled:
		return whole("╌")
	case BarNoop:
		return whole("▪")
	case BarWaiting:
		return whole("░")
	case BarHeld:
		return whole("▒")
	case BarCallback, BarStart, BarStop, BarFailed:
	}

	return "█", [7]string{"▏", "▎", "▍", "▌", "▋", "▊", "▉"}
}

func (t *textChart) eighths(at time.Duration) int {
	if t.total <= 0 {
		return 0
	}

	return int(float64(8*t.bars) * float64(min(max(at, 0), t.total)) / float64(t.total))
}

// pad cuts or fills the text to the given number of columns.
func pad(text string, columns int) string {
	letters := []rune(text)
	if len(letters) > columns {
		return string(slices.Concat(letters[:columns-1], []rune("…")))
	}

	return text + strings.Repeat(" ", columns-len(letters))
}
