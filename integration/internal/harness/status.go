package harness

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/levels"
)

// DoctorResult is one result of cssc doctor.
type DoctorResult struct {
	Check   string   `json:"check"`
	Verdict string   `json:"verdict"`
	Text    string   `json:"text"`
	Do      []string `json:"do"`
}

// RequireOneInit checks that a node has started init once in this boot, and completed it.
func (c *Cluster) RequireOneInit() {
	c.T.Helper()
	for _, node := range c.Members() {
		var runs []string
		for line := range strings.Lines(node.Journal(c.T, "-b", "-u", AgentUnit, "-o", "cat")) {
			if strings.HasPrefix(line, "sequence ") && !strings.HasPrefix(line, "sequence waits") && strings.Contains(line, "sequence=init") {
				runs = append(runs, strings.TrimSpace(line))
			}
		}
		if len(runs) != 2 || !strings.Contains(runs[1], "outcome=completed") {
			c.T.Errorf("%s: want one init that is completed, got\n%s", node.Name, strings.Join(runs, "\n"))
		}
	}
}

// RequireNoProblems checks that no agent reports a problem.
func (c *Cluster) RequireNoProblems() {
	c.T.Helper()
	for _, node := range c.Members() {
		lab.Eventually(c.T, SettleLimit, "no problem on "+node.Name, func() error {
			view, err := node.View(c.T.Context())
			if err == nil && len(view.Problems) > 0 {
				err = fmt.Errorf("problems: %q", view.Problems)
			}

			return err
		})
	}
}

// WaitProblem waits until the agent of the unlisted node or of a cluster node has one of the words in its
// problems or its journal.
func (c *Cluster) WaitProblem(extra *lab.Node, words ...string) {
	c.T.Helper()
	lab.Eventually(c.T, SettleLimit, fmt.Sprintf("one of %q said about %s", words, extra.Name), func() error {
		var said strings.Builder
		for _, node := range append([]*lab.Node{extra}, c.Members()...) {
			if view, err := node.View(c.T.Context()); err == nil {
				said.WriteString(strings.Join(append(view.Problems, view.Reason), "\n"))
			}
			said.WriteString(node.Journal(c.T, "-u", "cssc-agent", "-o", "cat"))
		}
		for _, word := range words {
			if strings.Contains(said.String(), word) {
				return nil
			}
		}

		return fmt.Errorf("only\n%s", said.String())
	})
}

// WaitView waits until the view of the node's agent meets the condition.
func (c *Cluster) WaitView(node *lab.Node, what string, is func(lab.View) bool) lab.View {
	c.T.Helper()
	var view lab.View
	lab.Eventually(c.T, SettleLimit, node.Name+" to be "+what, func() error {
		var err error
		view, err = node.View(context.Background())
		if err == nil && !is(view) {
			err = fmt.Errorf("it is %+v", view)
		}

		return err
	})

	return view
}

// statusText returns the output of "cssc status" on a node.
func (c *Cluster) statusText(node *lab.Node) string {
	c.T.Helper()

	return node.Run(c.T, "cssc", "status")
}

// WaitStatusText waits until "cssc status" on the node shows all of the words.
func (c *Cluster) WaitStatusText(node *lab.Node, words ...string) {
	c.T.Helper()
	lab.Eventually(c.T, SettleLimit, fmt.Sprintf("cssc status on %s with %q", node.Name, words), func() error {
		screen := c.statusText(node)
		for _, word := range words {
			if !strings.Contains(screen, word) {
				return fmt.Errorf("no %q in\n%s", word, screen)
			}
		}

		return nil
	})
}

// Succession returns what the status of the node says about a failover.
func Succession(node *lab.Node) (levels.Succession, error) {
	if !node.Running() {
		return levels.Succession{}, fmt.Errorf("%s is off", node.Name)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	output, _, err := node.ExecContext(ctx, "cssc", "status", "--json")
	var status struct{ Succession levels.Succession }
	if err = errors.Join(err, json.Unmarshal([]byte(output), &status)); err != nil {
		return levels.Succession{}, fmt.Errorf("status of %s: %w: %s", node.Name, err, output)
	}

	return status.Succession, nil
}

// WaitCheck waits until "cssc status --check" has the exit status on every node, and prints the text.
func (c *Cluster) WaitCheck(status int, text string) {
	c.T.Helper()
	for _, node := range c.Members() {
		lab.Eventually(c.T, SettleLimit, fmt.Sprintf("status %d and %q on %s", status, text, node.Name), func() error {
			output, code, err := node.Exec("cssc", "status", "--check")
			if err == nil && (code != status || !strings.Contains(strings.Join(strings.Fields(output), " "), text)) {
				err = fmt.Errorf("status %d:\n%s", code, output)
			}

			return err
		})
	}
}

// AwaitCheck waits until "cssc status --check" exits with the status and its output contains the text.
func (n *Node) AwaitCheck(want int, text string) {
	n.T.Helper()
	lab.Eventually(n.T, UpLimit, fmt.Sprintf("%s: cssc status --check to exit with %d", n.Suite, want), func() error {
		output, code, err := n.Exec("cssc", "status", "--check")
		if err == nil && (code != want || !strings.Contains(output, text)) {
			err = fmt.Errorf("got %d, want %q in\n%s", code, text, output)
		}

		return err
	})
}
