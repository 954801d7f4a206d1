// Package manual runs the commands of the manual's pages on nodes and compares the output with the documented one.
package manual

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/creack/pty"

	"github.com/cssc-ha/cssc/integration/lab"
)

const (
	// limit bounds every command and every wait for its output.
	limit = 2 * time.Minute
	// question is how cssc asks for confirmation.
	question = "Continue? [y/N] "
)

// Reader types a page from top to bottom.
type Reader struct {
	t        lab.TB
	lab      *lab.Lab
	commands []command // those not typed yet
	token    string    // the last one that a command has printed
	// isTokenArgument means that the last release has printed the token, whose programs do not all prompt.
	isTokenArgument bool
}

// Open returns a reader at the top of the page. The pairs of old and new texts replace what the lab does not have.
func Open(t lab.TB, l *lab.Lab, page string, replacements ...string) *Reader {
	t.Helper()
	commands := parseCommands(page, strings.NewReplacer(replacements...).Replace(readPage(t, page)))
	if len(commands) < 5 {
		t.Fatalf("%s has %d commands", page, len(commands))
	}
	l.HostAddress(t)

	return &Reader{t: t, lab: l, commands: commands}
}

// OpenSection is like [Open], but the reader has only the commands of the section with this heading, and of its subsections.
func OpenSection(t lab.TB, l *lab.Lab, page, section string, replacements ...string) *Reader {
	t.Helper()
	r := Open(t, l, page, replacements...)
	r.commands = slices.DeleteFunc(r.commands, func(c command) bool { return c.section != section })
	if len(r.commands) == 0 {
		t.Fatalf("%s has no commands in the section %q", page, section)
	}

	return r
}

// Boot boots nodes on which cssc is installed but not enabled.
func Boot(t lab.TB, l *lab.Lab, nodes []lab.NodeConfig) {
	t.Helper()
	for _, config := range nodes {
		node := l.Node(t, config)
		node.Install(t)
		if err := os.Remove(filepath.Join(node.Root(), "etc/systemd/system/multi-user.target.wants/cssc-agent.service")); err != nil {
			t.Fatalf("disable the agent: %v", err)
		}
		node.PowerOn(t)
	}
	for _, node := range l.Nodes() {
		node.WaitBoot(t)
	}
}

// Follow boots the nodes and types the whole page.
func Follow(t lab.TB, l *lab.Lab, page string, nodes []lab.NodeConfig) {
	t.Helper()
	Boot(t, l, nodes)
	Open(t, l, page).TypeRest()
}

// SkipUntil skips the commands that precede the section with this heading.
func (r *Reader) SkipUntil(heading string) {
	r.t.Helper()
	r.commands = r.commands[r.indexOf(heading):]
}

// TypeUntil types the commands that precede the section with this heading.
func (r *Reader) TypeUntil(heading string) {
	r.t.Helper()
	r.typeNext(r.indexOf(heading))
}

func (r *Reader) indexOf(heading string) int {
	r.t.Helper()
	index := slices.IndexFunc(r.commands, func(c command) bool { return c.heading == heading })
	if index < 0 {
		r.t.Fatalf("no command is left under the heading %q", heading)
	}

	return index
}

// TypeRest types the remaining commands.
func (r *Reader) TypeRest() {
	r.t.Helper()
	r.typeNext(len(r.commands))
}

// TypeRestOn types the remaining commands on one node, whatever their prompts say. It confirms every question, ignores
// failures, and calls check after each command.
func (r *Reader) TypeRestOn(node *lab.Node, check func()) {
	r.t.Helper()
	for _, c := range r.commands {
		if c.node != client {
			output, err := r.run(node, c.command, true)
			r.t.Logf("%s# %s\n%s(error: %v)", node.Name, c.command, output, err)
			check()
		}
	}
	r.commands = nil
}

func (r *Reader) typeNext(count int) {
	r.t.Helper()
	for _, c := range r.commands[:count] {
		if c.node == client {
			r.request(c)
		}
		for _, node := range r.lab.Nodes() {
			if c.runsOn(node) {
				r.try(c, node)
			}
		}
	}
	r.commands = r.commands[count:]
}

// request runs "curl URL" from the lab's network, until the page matches.
func (r *Reader) request(c command) {
	r.t.Helper()
	what := fmt.Sprintf("%s: %s$ %s", c.place, client, c.command)
	url, isCurl := strings.CutPrefix(c.command, "curl ")
	if !isCurl || len(c.claims) == 0 {
		r.t.Fatalf("%s: want curl URL, and its output", what)
	}
	lab.Eventually(r.t, limit, what, func() error {
		body, ok := r.lab.Get(context.Background(), url)
		if !ok {
			return fmt.Errorf("no response with status 200: %q", body)
		}

		return c.compareOutput(body)
	})
	r.t.Logf("%s$ %s\n%s", client, c.command, strings.Join(c.claims, "\n"))
}

// try runs the command. A command that only shows something is repeated until its output matches.
func (r *Reader) try(c command, node *lab.Node) {
	r.t.Helper()
	what := fmt.Sprintf("%s: %s# %s", c.place, node.Name, c.command)
	if from, to, copies := strings.Cut(strings.TrimPrefix(c.command, "scp "), " "); copies && strings.HasPrefix(c.command, "scp ") {
		CopyBetweenNodes(r.t, r.lab, node, from, to)

		return
	}
	output, begin := "", time.Now()
	check := func() (err error) {
		output, err = r.run(node, c.command, slices.Contains(c.claims, question+"y"))
		if (err != nil) != c.isRefused() {
			return errors.Join(fmt.Errorf("unexpected exit status after\n%s", output), err)
		}

		return c.compareOutput(output)
	}
	if regexp.MustCompile(`^(cat /|cssc (status|insync list|explain|members|registrations|plot))`).MatchString(c.command) {
		lab.Eventually(r.t, limit, what, check)
	} else if err := check(); err != nil {
		r.t.Fatalf("%s: %v", what, err)
	}
	r.t.Logf("%s# %s (%v)\n%s", node.Name, c.command, time.Since(begin).Round(time.Millisecond), output)
}

// run runs a command, which may ask for the last printed token, and keeps a token that the command prints.
func (r *Reader) run(node *lab.Node, command string, confirms bool) (string, error) {
	if r.isTokenArgument {
		command = strings.Replace(command, "--token -", "--token "+r.token, 1)
	}
	output, err := onTerminal(node, command, r.token, confirms)
	if printed := regexp.MustCompile(`(?m)^It asks for this token:\s+(\S{20,})$|cssc.* --token (\S{20,})$`).FindStringSubmatch(output); printed != nil {
		r.token, r.isTokenArgument = printed[1]+printed[2], printed[2] != ""
	}

	return output, err
}

// onTerminal runs a command on a terminal in root's home directory, and answers a question of cssc and the prompt for a token.
func onTerminal(node *lab.Node, command, token string, confirms bool) (string, error) {
	answer := "n\n"
	if confirms {
		answer = "y\n"
	}
	if vm := node.VM(); vm != nil {
		command = strings.Replace(command, "--token -", "--token "+token, 1) // this terminal answers only one question

		return vm.ExecOnTerminal("export NO_COLOR=1; cd; "+command, question, answer)
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	process := node.Command(ctx, 0, "/bin/sh", "-c", "cd; "+command)
	process.Env = append(process.Env, "NO_COLOR=1")
	terminal, err := pty.StartWithSize(process, &pty.Winsize{Rows: 50, Cols: 110})
	if err != nil {
		return "", err
	}
	defer func() { _ = terminal.Close() }()
	var output strings.Builder
	prompt := regexp.MustCompile(`Token( \(.*\))?: $`)
	for buffer := make([]byte, 4096); err == nil; {
		var count int
		count, err = terminal.Read(buffer)
		output.Write(buffer[:count])
		if err == nil && strings.HasSuffix(output.String(), question) {
			_, err = terminal.WriteString(answer)
		}
		if err == nil && prompt.MatchString(output.String()) {
			_, err = terminal.WriteString(token + "\n")
		}
	}
	if errors.Is(err, syscall.EIO) { // the last process on the terminal has ended
		err = nil
	}

	return strings.ReplaceAll(output.String(), "\r\n", "\n"), errors.Join(err, process.Wait())
}

// CopyBetweenNodes runs "scp FILE NODE:FILE", for which the nodes have no program.
func CopyBetweenNodes(t lab.TB, l *lab.Lab, from *lab.Node, source, target string) {
	t.Helper()
	name, path, _ := strings.Cut(target, ":")
	for _, node := range l.Nodes() {
		if node.Name == name {
			node.WriteFile(t, path, from.ReadFile(t, source))
			node.Run(t, "chmod", "600", path)
		}
	}
}
