package screen

import (
	"context"
	"errors"
	"fmt"
	"io"

	tea "charm.land/bubbletea/v2"
)

// LogLines is the maximum number of lines in the log.
const LogLines = 1000

// framesPerSecond limits the writes to the terminal.
const framesPerSecond = 15

// Content is the content of the upper part. It must not change after Show.
type Content struct {
	// Title is one line.
	Title string
	// Header and Rows form the table.
	Header []string
	Rows   []Row
	// Sections are shown below the table, the most important first.
	Sections []Section
	// Notice, if set, explains why the content is outdated.
	Notice string
}

// Row is one line of the table.
type Row struct {
	// Name identifies the row after an update.
	Name string
	// IsDefault selects the row until the user selects another.
	IsDefault bool
	Cells     []string
}

// Section is a heading with lines.
type Section struct {
	Heading string
	Lines   []string
}

// Options configures a screen.
type Options struct {
	In  io.Reader
	Out io.Writer
	// Environment is the environment of the process, for TERM and NO_COLOR.
	Environment []string
	// Colour allows colours in the frame.
	Colour bool
	// Ask returns the explanation of a row, as lines for the given width. It must return when ctx
	// ends.
	Ask func(ctx context.Context, name string, width int) []string
}

// Screen fills a terminal. New creates it.
type Screen struct{ program *tea.Program }

// New creates a screen. Nothing is drawn before Run.
func New(ctx context.Context, options Options) *Screen {
	begin := &model{ctx: ctx, options: options}
	program := tea.NewProgram(begin,
		tea.WithInput(options.In), tea.WithOutput(options.Out), tea.WithEnvironment(options.Environment),
		tea.WithFPS(framesPerSecond), tea.WithoutSignalHandler(),
	)
	context.AfterFunc(ctx, program.Quit) // tea.WithContext would close the input while another goroutine reads it

	return &Screen{program}
}

// Run uses the terminal until a key or ctx ends it, and then restores it. Both return nil.
func (s *Screen) Run() error {
	if _, err := s.program.Run(); err != nil && !errors.Is(err, tea.ErrProgramKilled) {
		return fmt.Errorf("draw on the terminal: %w", err)
	}

	return nil
}

// Show replaces the content.
func (s *Screen) Show(content Content) { s.program.Send(content) }

// Log adds lines to the log.
func (s *Screen) Log(lines ...string) { s.program.Send(logged(lines)) }

// Refresh updates an open explanation.
func (s *Screen) Refresh() { s.program.Send(stale{}) }

// Messages of the model, in addition to Content and those of the terminal.
type (
	logged    []string
	stale     struct{}
	explained struct {
		name  string
		lines []string
	}
)
