package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/creack/pty"
	"golang.org/x/term"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// exitAttention is the exit status of "cssc status --check" if a node needs attention.
	exitAttention = 6
	// commandTimeout bounds every command.
	commandTimeout = 2 * time.Minute
)

// demo is the node on which commands run, and the state of the output. One goroutine owns it.
type demo struct {
	ctx  func() context.Context
	t    lab.TB
	node *lab.Node
	// readServiceLog returns the services' records.
	readServiceLog func() string
	shown          int
	// conclusions has what the stories have shown, for the summary.
	conclusions []string
	// since is the start of the current step.
	since time.Time
	// interactive is true on a terminal, for color and progress.
	interactive bool
}

func newDemo(ctx context.Context, t lab.TB) *demo {
	return &demo{
		ctx: func() context.Context { return ctx }, t: t,
		interactive: term.IsTerminal(int(os.Stdout.Fd())) && os.Getenv("NO_COLOR") == "",
	}
}

func (d *demo) chapter(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if d.interactive {
		text = "\x1b[1;36m" + text + "\x1b[0m"
	}
	fmt.Printf("\n━━ %s\n\n", text)
}

func (d *demo) printf(format string, args ...any) { fmt.Printf("   "+format+"\n", args...) }

func (d *demo) conclude(format string, args ...any) {
	d.conclusions = append(d.conclusions, fmt.Sprintf(format, args...))
}

// run runs a command in the node on a terminal and shows its output. Another exit status than the expected
// one ends the demo.
func (d *demo) run(want int, argv ...string) {
	prompt := d.node.Name + "#"
	if d.interactive {
		prompt = "\x1b[1m" + prompt + "\x1b[0m"
	}
	fmt.Printf("\n%s %s\n", prompt, strings.Join(quoteArgs(argv), " "))
	ctx, cancel := context.WithTimeout(d.ctx(), commandTimeout)
	defer cancel()
	command := d.node.Command(ctx, 0, argv...)
	command.Env = slices.DeleteFunc(command.Env, func(pair string) bool { return strings.HasPrefix(pair, "TERM=") })
	if d.interactive {
		command.Env = append(command.Env, "TERM=xterm-256color")
	} else {
		command.Env = append(command.Env, "TERM=dumb", "NO_COLOR=1")
	}
	code, err := onTerminal(command)
	if err != nil || code != want {
		d.t.Fatalf("%s: exit status %d, want %d: %v", strings.Join(argv, " "), code, want, err)
	}
	fmt.Println()
}

// onTerminal runs a command on a pseudo-terminal and copies its output.
func onTerminal(command *exec.Cmd) (code int, err error) {
	terminal, err := pty.StartWithSize(command, &pty.Winsize{Rows: 40, Cols: 110})
	if err != nil {
		return -1, err
	}
	defer func() { _ = terminal.Close() }()
	// A read fails with EIO when the last process on the terminal has ended.
	if _, err := io.Copy(os.Stdout, terminal); err != nil && !errors.Is(err, syscall.EIO) {
		return -1, err
	}
	err = command.Wait()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode(), nil
	}

	return 0, err
}

func quoteArgs(argv []string) []string {
	words := slices.Clone(argv)
	for i, word := range words {
		if strings.Contains(word, " ") {
			words[i] = "'" + word + "'"
		}
	}

	return words
}

// printServiceLog prints the new records of the services.
func (d *demo) printServiceLog() {
	lines := strings.SplitAfter(d.readServiceLog(), "\n")
	for ; d.shown < len(lines)-1; d.shown++ {
		fmt.Print("      │ " + lines[d.shown])
	}
}

// waitExit waits for the node's end and prints the services' records of it.
func (d *demo) waitExit(want lab.Exit) {
	exit := d.node.WaitExit(d.t)
	if exit != want {
		d.t.Fatalf("the node has %v, want %v", exit, want)
	}
	d.printf("The records of the services:")
	d.printServiceLog()
	d.printf("The node has %v.", exit)
}
