package screen

import (
	"context"
	"slices"

	tea "charm.land/bubbletea/v2"
)

// pane selects the content of the lower pane.
type pane uint8

const (
	paneLog pane = iota
	paneExplain
	paneKeys
)

// model is the state of the screen. Only the event loop of the program accesses it.
type model struct {
	ctx     context.Context //nolint:containedctx // the library passes no context
	options Options

	width, height int
	current       Content
	shown         bool // Show was called
	log           []string
	// selected is the name of the selected row. If there is no such row, the default one is
	// selected.
	selected string
	pane     pane
	// scrollOffset is the number of scrolled lines: up from the end of the log, or down from the
	// beginning of other panes.
	scrollOffset int
	// answer is the explanation of the row answered. requestOpen means that a request is in
	// progress, askAgain that another one must follow.
	answered              string
	answer                []string
	requestOpen, askAgain bool
}

// Init implements tea.Model. The terminal reports its size without a request.
func (m *model) Init() tea.Cmd { return nil }

// Update handles one message.
func (m *model) Update(message tea.Msg) (tea.Model, tea.Cmd) {
	switch message := message.(type) {
	case tea.WindowSizeMsg:
		m.width = message.Width
		m.height = message.Height

		return m, m.updateExplanation() // for the new width
	case Content:
		m.current = message
		m.shown = true
	case logged:
		m.appendLog(message)
	case stale:
		return m, m.updateExplanation()
	case explained:
		m.requestOpen = false
		m.answered = message.name
		m.answer = message.lines
		if m.askAgain {
			return m, m.ask()
		}
	case tea.KeyPressMsg:
		return m, m.press(message.String())
	}

	return m, nil
}

// View returns the frame.
func (m *model) View() tea.View {
	view := tea.NewView(m.frame())
	view.AltScreen = true

	return view
}

// appendLog adds lines to the log. If the log is scrolled back, the visible lines stay in place.
func (m *model) appendLog(lines []string) {
	m.log = append(m.log, lines...)
	if m.pane == paneLog && m.scrollOffset > 0 {
		m.scrollOffset += len(lines)
	}
	if more := len(m.log) - LogLines; more > 0 {
		m.log = append(m.log[:0:0], m.log[more:]...)
	}
}

// press handles a key.
func (m *model) press(key string) tea.Cmd {
	switch key {
	case "ctrl+c", "q":
		return tea.Quit
	case "esc":
		if m.pane == paneLog {
			return tea.Quit
		}
		m.open(paneLog)
	case "up", "k":
		return m.move(-1)
	case "down", "j":
		return m.move(1)
	case "home", "g":
		return m.move(-len(m.current.Rows))
	case "end", "G":
		return m.move(len(m.current.Rows))
	case "pgup", "b":
		m.scroll(-1)
	case "pgdown", "f":
		m.scroll(1)
	case "enter", "space":
		m.toggle(paneExplain)

		return m.updateExplanation()
	case "x":
		m.open(paneExplain)

		return m.ask()
	case "e":
		m.open(paneLog)
	case "?", "h":
		m.toggle(paneKeys)
	}

	return nil
}

func (m *model) open(pane pane) {
	m.pane = pane
	m.scrollOffset = 0
}

// toggle opens the pane, or returns to the log if it is already open.
func (m *model) toggle(pane pane) {
	if m.pane == pane {
		pane = paneLog
	}
	m.open(pane)
}

// updateExplanation requests the explanation again if it is open.
func (m *model) updateExplanation() tea.Cmd {
	if m.pane != paneExplain {
		return nil
	}

	return m.ask()
}

// move selects another row and updates an open explanation.
func (m *model) move(by int) tea.Cmd {
	rows := m.current.Rows
	if len(rows) == 0 {
		return nil
	}
	m.selected = rows[min(max(m.selectedIndex()+by, 0), len(rows)-1)].Name
	if m.pane != paneExplain {
		return nil
	}
	m.scrollOffset = 0

	return m.ask()
}

// selectedIndex returns the index of the selected row.
func (m *model) selectedIndex() int {
	if at := slices.IndexFunc(m.current.Rows, func(row Row) bool { return row.Name == m.selected }); at >= 0 {
		return at
	}

	return max(0, slices.IndexFunc(m.current.Rows, func(row Row) bool { return row.IsDefault }))
}

// scroll moves the lower pane by half its height: 1 = down, -1 = up.
func (m *model) scroll(down int) {
	half := max(1, m.lowerHeight()/2)
	if m.pane == paneLog {
		down = -down
	}
	m.scrollOffset = min(max(0, m.scrollOffset+down*half), max(0, len(m.lowerLines())-m.lowerHeight()))
}

// ask requests the explanation of the selected row. Only one request runs at a time.
func (m *model) ask() tea.Cmd {
	if m.options.Ask == nil || len(m.current.Rows) == 0 {
		return nil
	}
	if m.requestOpen {
		m.askAgain = true

		return nil
	}
	m.requestOpen = true
	m.askAgain = false
	name := m.current.Rows[m.selectedIndex()].Name
	width := m.width
	ctx := m.ctx
	ask := m.options.Ask

	return func() tea.Msg { return explained{name, ask(ctx, name, width)} }
}
