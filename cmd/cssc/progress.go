package main

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/screen"
)

// progress prints permanent lines and, on a terminal, redraws a few live lines below them. It is
// not safe for concurrent use.
type progress struct {
	app *app
	// liveLines is the number of live lines on the screen.
	liveLines int
	// frame is the position in the spinner's animation.
	frame int
}

// printLines prints permanent lines above the live ones.
func (p *progress) printLines(lines ...string) {
	if p.app.asJSON {
		return
	}
	p.clearLive()
	for _, line := range lines {
		p.app.printf("%s\n", line)
	}
}

// printSteps prints lines that say how a change proceeds. A terminal shows that in its live lines, unless --verbose is given.
func (p *progress) printSteps(lines ...string) {
	if !p.app.isBrief() {
		p.printLines(lines...)
	}
}

// isBrief reports whether a change prints only its warnings and its result. The plain output is stable, and keeps all steps.
func (a *app) isBrief() bool { return a.drawsLive() && !a.isVerbose }

// doneLine formats the result of a change.
func (a *app) doneLine(text string) string {
	return a.paint().good("✓") + " " + wrapped(printable(text), 2, a.width())
}

// drawLive replaces the live lines. It does nothing without a terminal that can move its cursor.
func (p *progress) drawLive(lines ...string) {
	if !p.app.drawsLive() {
		return
	}
	p.frame++
	var drawn strings.Builder
	drawn.WriteString(p.eraseLive())
	width := p.app.width()
	for _, line := range lines {
		if width > 0 {
			line = screen.Cut(line, width-1)
		}
		drawn.WriteString(line + "\n")
	}
	p.app.printf("%s", drawn.String())
	p.liveLines = len(lines)
}

func (a *app) drawsLive() bool { return !a.asJSON && a.terminalOut && a.getenv("TERM") != "dumb" }

// clearLive removes the live lines.
func (p *progress) clearLive() { p.app.printf("%s", p.eraseLive()) }

// eraseLive returns the escape sequence that removes the live lines, and forgets them.
func (p *progress) eraseLive() (sequence string) {
	if p.liveLines > 0 {
		sequence, p.liveLines = fmt.Sprintf("\x1b[%dA\x1b[J", p.liveLines), 0
	}

	return sequence
}

// spinner returns the current character of the animation.
func (p *progress) spinner() string {
	symbols := []rune("⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏")

	return string(symbols[p.frame%len(symbols)])
}
