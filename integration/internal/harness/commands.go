package harness

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// AwaitSuccess repeats a shell command until it succeeds.
func AwaitSuccess(t *testing.T, node *lab.Node, line string) {
	t.Helper()
	lab.Eventually(t, SettleLimit, line+" on "+node.Name, func() error {
		if output, code, err := node.Exec("sh", "-c", line); err != nil || code != 0 {
			return fmt.Errorf("exit %d, %s, %w", code, output, err)
		}

		return nil
	})
}

// AwaitOutput waits until the output of a command contains the text.
func AwaitOutput(t *testing.T, node *lab.Node, text string, argv ...string) {
	t.Helper()
	lab.Eventually(t, SettleLimit, fmt.Sprintf("%q in the output of %q on %s", text, argv, node.Name), func() error {
		output, _, err := node.Exec(argv...)
		if err == nil && !strings.Contains(output, text) {
			err = errors.New(output)
		}

		return err
	})
}

// Expect runs a shell command, and fails unless it has that exit status and its output matches all patterns.
func (c *Cluster) Expect(node *lab.Node, status int, line string, patterns ...string) {
	c.T.Helper()
	output, code, err := node.Exec("sh", "-c", line)
	c.Printf("%s# %s\n%s", node.Name, line, output)
	if err != nil || code != status {
		c.T.Errorf("%s on %s: status %d, %v; want %d:\n%s", line, node.Name, code, err, status, output)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)" + pattern).MatchString(output) {
			c.T.Errorf("%s on %s: want %q in\n%s", line, node.Name, pattern, output)
		}
	}
}

// ExpectApply is expect for an apply of the text.
func (c *Cluster) ExpectApply(node *lab.Node, status int, text, flags string, patterns ...string) {
	c.T.Helper()
	node.WriteFile(c.T, "/etc/cluster.toml", text)
	c.Expect(node, status, "cssc apply /etc/cluster.toml "+flags, patterns...)
}

// Shell runs a script that must succeed.
func Shell(t *testing.T, node *lab.Node, line string) {
	t.Helper()
	node.Run(t, "/bin/sh", "-ec", line)
}

// runWhenAccepted runs a command, and repeats it while gossip still reports an operation that has ended.
func (c *Cluster) runWhenAccepted(node *lab.Node, command ...string) (output string, code int) {
	c.T.Helper()
	lab.Eventually(c.T, SettleLimit, fmt.Sprintf("%v on %s", command, node.Name), func() (err error) {
		output, code, err = node.Exec(command...)
		if err == nil && code != 0 && strings.Contains(output, "operation in progress") {
			err = errors.New(output)
		}

		return err
	})

	return output, code
}

// RequireSuccess requires that a command succeeds.
func (c *Cluster) RequireSuccess(node *lab.Node, command ...string) {
	c.T.Helper()
	if output, code := c.runWhenAccepted(node, command...); code != 0 {
		c.T.Fatalf("%v on %s: exit status %d: %s", command, node.Name, code, output)
	}
}

// RequireRefusal requires that a command is rejected with the words, as soon as gossip has informed the node.
func (c *Cluster) RequireRefusal(node *lab.Node, command []string, words ...string) {
	c.T.Helper()
	lab.Eventually(c.T, SettleLimit, fmt.Sprintf("%v on %s to be refused", command, node.Name), func() error {
		output, code := c.runWhenAccepted(node, command...)
		if code == 0 {
			c.T.Fatalf("%v on %s: want it refused, got: %s", command, node.Name, output)
		}
		for _, word := range words {
			if !strings.Contains(output, word) {
				return fmt.Errorf("it says %q, want %q in it", output, word)
			}
		}

		return nil
	})
}

// MainPIDs returns the main processes of the units on the node.
func MainPIDs(t *testing.T, node *lab.Node, units ...string) string {
	t.Helper()

	return strings.Join(strings.Fields(node.Run(t, append([]string{"systemctl", "show", "-P", "MainPID"}, units...)...)), " ")
}

// KillUnit sends SIGKILL to all processes of the unit.
func KillUnit(node *lab.Node, unit string) {
	processes, _ := node.UnitProcesses(unit) // it may not run
	for _, process := range processes {
		_ = syscall.Kill(process, syscall.SIGKILL)
	}
}

// RequireCommand runs cssc on a node and checks its exit status and output.
func (c *Cluster) RequireCommand(node *lab.Node, code int, pattern string, args ...string) {
	c.T.Helper()
	begin := time.Now()
	output, got, err := node.Exec(append([]string{"cssc"}, args...)...)
	if err != nil || got != code || !regexp.MustCompile(pattern).MatchString(output) {
		c.T.Fatalf("cssc %s on %s: exit status %d, %v:\n%s\nwant %d and %s", strings.Join(args, " "), node.Name, got, err, output, code, pattern)
	}
	c.T.Logf("cssc %s on %s: %v", strings.Join(args, " "), node.Name, time.Since(begin).Round(time.Millisecond))
}
