package timeline

import (
	"fmt"
	"html"
	"slices"
	"strings"
	"time"
)

// Dimensions of the SVG in pixels.
const (
	pageWidth       = 1000.0
	margin          = 16.0
	plotLeft        = 104.0
	plotRight       = pageWidth - margin
	plotWidth       = plotRight - plotLeft
	rowHeight       = 18.0
	barHeight       = 13.0
	stripHeight     = 14.0
	fontSize        = 11.5
	smallSize       = 10.0
	minBarWidth     = 2.0 // the width of a bar without duration
	axisTicks       = 10
	maxFailureLines = 60 // of each list below the chart
)

// SVG draws the chart as a self-contained SVG 1.1 document without scripts, for light and dark backgrounds. Its
// height grows with the number of participants.
func (c Chart) SVG() string {
	d := &drawing{chart: c, y: margin}
	d.head()
	d.legend()
	d.axis(4)
	top := d.y
	for _, b := range c.lanes {
		d.lane(b)
	}
	bottom := d.y
	d.axis(10)
	d.list("Failures", "bad", c.failures)
	d.list("Not shown", "dim", c.notes)
	height := d.y + margin
	grid := &strings.Builder{}
	for _, mark := range ticks(c.total, axisTicks) {
		x := d.x(mark.at)
		fmt.Fprintf(grid, `<line class="grid" x1="%s" y1="%s" x2="%s" y2="%s"/>`+"\n", px(x), px(top), px(x), px(bottom))
	}
	title := html.EscapeString(c.title)

	return fmt.Sprintf(`<?xml version="1.0" encoding="UTF-8"?>
<svg xmlns="http://www.w3.org/2000/svg" version="1.1" width="%[1]s" height="%[2]s" viewBox="0 0 %[1]s %[2]s" role="img" font-family="%[3]s">
<title>%[4]s</title>
<desc>%[5]s</desc>
<style type="text/css"><![CDATA[
%[6]s]]></style>
%[7]s<rect class="page" width="%[1]s" height="%[2]s"/>
`, px(pageWidth), px(height), fonts, title, html.EscapeString(strings.Join(c.about, "\n")), styles, patterns) +
		d.back.String() + grid.String() + d.front.String() + "</svg>\n"
}

// drawing is the SVG under construction, from top to bottom. back is drawn below the grid.
type drawing struct {
	chart       Chart
	y           float64
	back, front strings.Builder
}

func (d *drawing) x(at time.Duration) float64 {
	if d.chart.total <= 0 {
		return plotLeft
	}

	return plotLeft + plotWidth*float64(min(max(at, 0), d.chart.total))/float64(d.chart.total)
}

// px formats a length with at most one decimal.
func px(length float64) string { return strings.TrimSuffix(fmt.Sprintf("%.1f", length), ".0") }

// text writes one line. The caller ensures that it fits.
func (d *drawing) text(class string, x, y, size float64, text string) {
	fmt.Fprintf(&d.front, `<text class="%s" x="%s" y="%s" font-size="%s">%s</text>`+"\n",
		class, px(x), px(y), px(size), html.EscapeString(text))
}

func (d *drawing) head() {
	for _, line := range wrap(d.chart.title, 18) {
		d.y += 18
		d.text("strong", margin, d.y, 18, line)
		d.y += 4
	}
	d.y += 2
	for _, line := range d.chart.about {
		for _, part := range wrap(line, fontSize) {
			d.y += 14
			d.text("dim", margin, d.y, fontSize, part)
			d.y += 2
		}
	}
	d.y += 8
}

// legend explains the styles that the chart uses.
func (d *drawing) legend() {
	rows := d.chart.allRows()
	x := margin
	d.y += barHeight - 2
	for style := range BarStyle(barStyles) {
		text := barNames()[style]
		if !slices.ContainsFunc(rows, func(r row) bool { return r.style == style }) {
			continue
		}
		room := 22 + width(text, smallSize) + 14
		if x+room > pageWidth-margin {
			x = margin
			d.y += stripHeight
		}
		d.bar(style, x, x+16, d.y-barHeight+3, "")
		d.text("dim", x+22, d.y, smallSize, text)
		x += room
	}
	d.y += 12
}

// axis writes the times, and leaves a space below them.
func (d *drawing) axis(space float64) {
	d.y += stripHeight
	edge := -100.0
	for _, mark := range ticks(d.chart.total, axisTicks) {
		room := width(mark.text, smallSize)
		at := min(max(d.x(mark.at)-room/2, plotLeft-room/2), pageWidth-margin/2-room)
		if at < edge+6 {
			continue
		}
		edge = at + room
		d.text("dim", at, d.y, smallSize, mark.text)
	}
	d.y += space
}

func (d *drawing) list(heading, class string, lines []string) {
	if len(lines) == 0 {
		return
	}
	d.y += 16
	d.text(class+" strong", margin, d.y, fontSize, heading)
	for i, line := range lines {
		if i == maxFailureLines {
			d.y += 16
			d.text("dim", margin, d.y, fontSize, fmt.Sprintf("and %d more", len(lines)-maxFailureLines))

			break
		}
		for _, part := range wrap(line, fontSize) {
			d.y += 16
			d.text("", margin, d.y, fontSize, part)
		}
	}
	d.y += 8
}

// lane draws one node.
func (d *drawing) lane(b nodeLane) {
	fmt.Fprintf(&d.back, `<line class="edge" x1="%s" y1="%s" x2="%s" y2="%s"/>`+"\n", px(margin), px(d.y), px(plotRight), px(d.y))
	d.y += 18
	name := fit(b.node, 14, 400)
	d.text("strong", margin, d.y, 14, name)
	d.text("dim", margin+width(name, 14)+10, d.y, fontSize, fit(b.path, fontSize, 400))
	d.y += 6
	for _, s := range b.runs {
		d.run(s)
	}
	d.y += 4
}

// run draws one run: its own bar, the names of its levels, and the bars of the participants.
func (d *drawing) run(s runBlock) {
	d.row(s.head)
	if len(s.columns) == 0 {
		return
	}
	top := d.y
	bottom := top + stripHeight + rowHeight*float64(len(s.rows)) + 2
	edge := 0.0
	for i, col := range s.columns {
		left := d.x(col.begin)
		right := d.x(col.end)
		right = max(right, left+1)
		fmt.Fprintf(&d.back, `<rect class="column%d" x="%s" y="%s" width="%s" height="%s"><title>%s</title></rect>`+"\n",
			i%2, px(left), px(top), px(right-left), px(bottom-top), html.EscapeString(col.title))
		room := width(col.level, smallSize)
		if at := (left + right - room) / 2; right-left >= room+4 && at > edge {
			d.text("dim", at, top+11, smallSize, col.level)
			edge = at + room + 4
		}
	}
	d.y += stripHeight
	for _, r := range s.rows {
		d.row(r)
	}
	d.y += 4
}

// row draws a bar with its label and the text at the left margin.
func (d *drawing) row(r row) {
	base := d.y + rowHeight - 5
	class := "dim"
	if r.style <= BarCanceled && !strings.HasPrefix(r.gutter, "level ") {
		class = "strong"
	}
	if r.gutter != "" {
		d.text(class, margin, base, fontSize, fit(r.gutter, fontSize, plotLeft-margin-8))
	}
	left := d.x(r.begin)
	right := d.x(max(r.end, r.begin))
	right = max(right, left+minBarWidth)
	if right > plotRight {
		left = plotRight - minBarWidth
		right = plotRight
	}
	d.bar(r.style, left, right, d.y+(rowHeight-barHeight)/2, r.title)
	d.label(r, left, right, base)
	d.y += rowHeight
}

// label writes the label after the bar, before it or on it. If it fits nowhere, it is shortened for the largest
// space. The label of a run is written on its bar if it fits.
func (d *drawing) label(r row, left, right, base float64) {
	const space = 6.0
	text := r.markedLabel()
	class := "label"
	if r.style == BarFailed || r.style == BarFailedRun {
		class = "bad"
	}
	need := width(text, fontSize)
	after := plotRight - right - space
	before := left - plotLeft - space
	inside := right - left - 2*space
	best := max(after, before, inside)
	isRun := r.style == BarRun || r.style == BarFailedRun
	switch {
	case isRun && inside >= need:
		d.labelInside(r.style, text, left+space, base, inside)
	case after >= need || after == best && before < need && inside < need:
		d.text(class, right+space, base, fontSize, fit(text, fontSize, after))
	case before >= need || before == best && inside < need:
		d.text(class+" end", left-space, base, fontSize, fit(text, fontSize, before))
	default:
		d.labelInside(r.style, text, left+space, base, inside)
	}
}

// labelInside writes on the bar. On a hatched bar the text has a plain background.
func (d *drawing) labelInside(style BarStyle, text string, x, base, room float64) {
	text = fit(text, fontSize, room)
	class := "on"
	if style == BarNoop {
		class = "label"
	}
	if style == BarCanceled || style == BarWaiting || style == BarHeld {
		class = "label"
		fmt.Fprintf(&d.front, `<rect class="plate" x="%s" y="%s" width="%s" height="%s"/>`+"\n",
			px(x-2), px(base-10), px(width(text, fontSize)+4), px(barHeight-1))
	}
	d.text(class, x, base, fontSize, text)
}

// bar draws a bar with its tooltip.
func (d *drawing) bar(style BarStyle, left, right, top float64, title string) {
	fmt.Fprintf(&d.front, `<rect class="%s" x="%s" y="%s" width="%s" height="%s" rx="2">`,
		barClasses()[style], px(left), px(top), px(right-left), px(barHeight))
	if title != "" {
		fmt.Fprintf(&d.front, "<title>%s</title>", html.EscapeString(title))
	}
	d.front.WriteString("</rect>\n")
}
