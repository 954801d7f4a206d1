// Package terminal runs programs on pseudo-terminals for tests and checks what the screen shows.
package terminal

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"regexp"
	"sync"
	"testing"
	"time"

	"charm.land/cvt"
	"github.com/creack/pty"
)

// Width and Height are the size of a new terminal's window.
const (
	Width  = 100
	Height = 30
)

const (
	// waitTimeout bounds each wait for output.
	waitTimeout = time.Minute
	// keyRetryInterval is the time after which keys without effect are repeated.
	keyRetryInterval = 5 * time.Second
)

// Terminal is a program on a separate terminal. Its methods run on the test's goroutine and end the test on a
// failure.
type Terminal struct {
	t       testing.TB // the test that owns the terminal
	command *exec.Cmd
	file    *os.File
	// ended is closed by the reading goroutine when the terminal is closed.
	ended chan struct{}
	// mu guards text, window and grown. The window is the visible part of the text; grown is closed and
	// replaced when text grows.
	mu     sync.Mutex
	text   bytes.Buffer
	window *cvt.Emulator
	grown  chan struct{}
}

// Start starts the command in a window of Width and Height; it is killed at the end of the test.
func Start(tb testing.TB, command *exec.Cmd) *Terminal {
	tb.Helper()
	file, err := pty.StartWithSize(command, &pty.Winsize{Rows: Height, Cols: Width})
	if err != nil {
		tb.Fatal(err)
	}
	r := &Terminal{
		t: tb, command: command, file: file, ended: make(chan struct{}), grown: make(chan struct{}),
		window: cvt.NewEmulator(Width, Height),
	}
	go r.read()
	var answers sync.WaitGroup
	answers.Go(func() { _, _ = io.Copy(file, r.window) }) // a program may query the terminal's features
	tb.Cleanup(func() {
		_ = command.Process.Kill()
		_ = file.Close()
		<-r.ended
		if pipe, ok := r.window.InputPipe().(io.Closer); ok {
			_ = pipe.Close() // ends the replies
			answers.Wait()
		}
	})

	return r
}

// read reads until two reads in a row return nothing, because Linux can report the end of the program before its
// last output.
func (r *Terminal) read() {
	defer close(r.ended)
	buffer := make([]byte, 4096)
	for empty := 0; empty < 2; {
		n, err := r.file.Read(buffer)
		r.mu.Lock()
		_, _ = r.window.Write(buffer[:n])
		r.text.Write(buffer[:n])
		close(r.grown)
		r.grown = make(chan struct{})
		r.mu.Unlock()
		if n == 0 && err != nil {
			empty++
		}
	}
}

// WaitOutput waits until the output, which includes escape sequences, matches the pattern.
func (r *Terminal) WaitOutput(pattern string) {
	r.t.Helper()
	wanted := regexp.MustCompile(pattern)
	if !r.until(waitTimeout, func() bool { return wanted.Match(r.text.Bytes()) }) {
		r.t.Fatalf("the terminal never showed %s, but:\n%q", pattern, r.Output())
	}
}

// WaitScreen waits until the screen matches the pattern. ^ and $ match at lines, and (?s) lets the pattern
// span several.
func (r *Terminal) WaitScreen(pattern string) {
	r.t.Helper()
	wanted := regexp.MustCompile("(?m)" + pattern)
	if !r.until(waitTimeout, func() bool { return wanted.MatchString(r.window.String()) }) {
		r.t.Fatalf("the screen never held %s, but:\n%s", pattern, r.screen())
	}
}

// PressUntil repeats keys that a busy program may ignore, such as the one for completion, until the screen
// matches the pattern.
func (r *Terminal) PressUntil(keys, pattern string) {
	r.t.Helper()
	wanted := regexp.MustCompile("(?m)" + pattern)
	for begin := time.Now(); ; {
		r.Type(keys)
		if r.until(keyRetryInterval, func() bool { return wanted.MatchString(r.window.String()) }) {
			return
		}
		if time.Since(begin) > waitTimeout {
			r.t.Fatalf("the keys %q never brought %s, but:\n%s", keys, pattern, r.screen())
		}
	}
}

// until waits for the condition and checks it again after each output. The caller holds the lock.
func (r *Terminal) until(limit time.Duration, condition func() bool) bool {
	deadline := time.NewTimer(limit)
	defer deadline.Stop()
	for {
		r.mu.Lock()
		holds, grown := condition(), r.grown
		r.mu.Unlock()
		if holds {
			return true
		}
		select {
		case <-grown:
		case <-deadline.C:
			return false
		}
	}
}

func (r *Terminal) screen() string {
	r.mu.Lock()
	defer r.mu.Unlock()

	return r.window.String()
}

// Output returns all output so far.
func (r *Terminal) Output() string {
	r.mu.Lock()
	defer r.mu.Unlock()

	return r.text.String()
}

// Type presses keys.
func (r *Terminal) Type(text string) {
	r.t.Helper()
	if _, err := io.WriteString(r.file, text); err != nil {
		r.t.Fatal(err)
	}
}

// Resize changes the size of the window.
func (r *Terminal) Resize(columns, rows int) {
	r.t.Helper()
	r.mu.Lock()
	r.window.Resize(columns, rows)
	r.mu.Unlock()
	if err := pty.Setsize(r.file, &pty.Winsize{Rows: uint16(rows), Cols: uint16(columns)}); err != nil {
		r.t.Fatal(err)
	}
}

// Signal sends the program a signal.
func (r *Terminal) Signal(signal os.Signal) {
	r.t.Helper()
	if err := r.command.Process.Signal(signal); err != nil {
		r.t.Fatal(err)
	}
}

// WaitExit waits for the end and compares the exit status.
func (r *Terminal) WaitExit(want int) {
	r.t.Helper()
	got := 0
	err := r.command.Wait()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		got = exit.ExitCode()
	} else if err != nil {
		r.t.Fatal(err)
	}
	<-r.ended
	if got != want {
		r.t.Fatalf("exit status %d, want %d; the terminal shows:\n%s", got, want, r.Output())
	}
}
