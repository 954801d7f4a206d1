package harness

import (
	"fmt"
	"strings"

	"github.com/cssc-ha/cssc/integration/lab"
)

// StoryFile is a file of the node in which its services record their events, in order.
const StoryFile = "/var/log/story"

// ServiceLog returns the recorded lines without their times.
func (n *Node) ServiceLog() []string {
	n.T.Helper()
	var lines []string
	for line := range strings.Lines(n.ReadFile(n.T, StoryFile)) {
		_, words, _ := strings.Cut(strings.TrimSpace(line), " ")
		lines = append(lines, words)
	}

	return lines
}

// ClearServiceLog empties the service log.
func (n *Node) ClearServiceLog() { n.WriteFile(n.T, StoryFile, "") }

// Find returns the index of the first line with the prefix, starting at from, or -1.
func Find(lines []string, words string, from int) int {
	for i := max(from, 0); i < len(lines); i++ {
		if lines[i] == words || strings.HasPrefix(lines[i], words+" ") {
			return i
		}
	}

	return -1
}

// Count returns the number of lines with the prefix.
func Count(lines []string, words string) int {
	number := 0
	for at := Find(lines, words, 0); at >= 0; at = Find(lines, words, at+1) {
		number++
	}

	return number
}

// RequireOrder fails unless the service log has all groups in this order: every line of a group comes before
// those of the next. The order within a group is free.
func (n *Node) RequireOrder(groups ...[]string) {
	n.T.Helper()
	lines := n.ServiceLog()
	last, where := -1, ""
	for _, group := range groups {
		highest, highestWords := last, where
		for _, words := range group {
			at := Find(lines, words, 0)
			switch {
			case at < 0:
				n.T.Fatalf("story on %s: got no %q in\n%s", n.Suite, words, strings.Join(lines, "\n"))
			case at <= last:
				n.T.Fatalf("story on %s: got %q before %q, want it after; all:\n%s", n.Suite, words, where, strings.Join(lines, "\n"))
			case at > highest:
				highest, highestWords = at, words
			}
		}
		last, where = highest, highestWords
	}
}

// RequireNever fails if a line of the service log has the prefix.
func (n *Node) RequireNever(words string) {
	n.T.Helper()
	lines := n.ServiceLog()
	if at := Find(lines, words, 0); at >= 0 {
		n.T.Fatalf("story on %s: got %q at line %d, want none; all:\n%s", n.Suite, lines[at], at+1, strings.Join(lines, "\n"))
	}
}

// WaitServiceLog waits until the service log has the line.
func (n *Node) WaitServiceLog(words string) {
	n.T.Helper()
	lab.Eventually(n.T, UpLimit, fmt.Sprintf("%s: %q in the story", n.Suite, words), func() error {
		lines := n.ServiceLog()
		if Find(lines, words, 0) < 0 {
			return fmt.Errorf("only\n%s", strings.Join(lines, "\n"))
		}

		return nil
	})
}

// Group makes a group of lines for requireOrder.
func Group(words ...string) []string { return words }
