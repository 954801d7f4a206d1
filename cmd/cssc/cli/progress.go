package cli

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/cmd/cssc/screen"
)

// Progress prints permanent lines and, on a terminal, redraws a few live lines below them. It is
// not safe for concurrent use.
type Progress struct {
	App *App
	// liveLines is the number of live lines on the screen.
	liveLines int
	// frame is the position in the spinner's animation.
	frame int
}

// PrintLines prints permanent lines above the live ones.
func (p *Progress) PrintLines(lines ...string) {
	if p.App.AsJSON {
		return
	}
	p.ClearLive()
	for _, line := range lines {
		p.App.Printf("%s\n", line)
	}
}

// PrintSteps prints lines that say how a change proceeds. A terminal shows that in its live lines, unless --verbose is given.
func (p *Progress) PrintSteps(lines ...string) {
	if !p.App.IsBrief() {
		p.PrintLines(lines...)
	}
}

// IsBrief reports whether a change prints only its warnings and its result. The plain output is stable, and keeps all steps.
func (a *App) IsBrief() bool { return a.drawsLive() && !a.IsVerbose }

// DoneLine formats the result of a change.
func (a *App) DoneLine(text string) string {
	return a.Paint().Good("✓") + " " + Wrapped(Printable(text), 2, a.Width())
}

// DrawLive replaces the live lines. It does nothing without a terminal that can move its cursor.
func (p *Progress) DrawLive(lines ...string) {
	if !p.App.drawsLive() {
		return
	}
	p.frame++
	var drawn strings.Builder
	drawn.WriteString(p.eraseLive())
	width := p.App.Width()
	for _, line := range lines {
		if width > 0 {
			line = screen.Cut(line, width-1)
		}
		drawn.WriteString(line + "\n")
	}
	p.App.Printf("%s", drawn.String())
	p.liveLines = len(lines)
}

func (a *App) drawsLive() bool { return !a.AsJSON && a.TerminalOut && a.Getenv("TERM") != "dumb" }

// ClearLive removes the live lines.
func (p *Progress) ClearLive() { p.App.Printf("%s", p.eraseLive()) }

// eraseLive returns the escape sequence that removes the live lines, and forgets them.
func (p *Progress) eraseLive() (sequence string) {
	if p.liveLines > 0 {
		sequence = fmt.Sprintf("\x1b[%dA\x1b[J", p.liveLines)
		p.liveLines = 0
	}

	return sequence
}

// Spinner returns the current character of the animation.
func (p *Progress) Spinner() string {
	symbols := []rune("⠋⠙⠹⠸⠼⠴⠦⠧⠇⠏")

	return string(symbols[p.frame%len(symbols)])
}
