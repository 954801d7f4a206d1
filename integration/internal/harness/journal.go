package harness

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/cssc-ha/cssc/integration/lab"
)

// JournalLine is a line of a node's journal.
type JournalLine struct {
	At   float64
	Node string
	Text string
}

// JournalLines returns the lines with the text from the agent's journal, over all boots.
func (c *Cluster) JournalLines(node *lab.Node, text string) []JournalLine {
	c.T.Helper()
	var found []JournalLine
	for line := range strings.Lines(node.Journal(c.T, "-o", "short-unix", "-u", AgentUnit)) {
		stamp, rest, _ := strings.Cut(line, " ")
		at, err := strconv.ParseFloat(stamp, 64)
		if err == nil && strings.Contains(rest, text) {
			found = append(found, JournalLine{at, node.Name, strings.TrimSpace(rest)})
		}
	}

	return found
}

// Latest returns the newest line, or an empty one.
func Latest(lines []JournalLine) JournalLine {
	if len(lines) == 0 {
		return JournalLine{}
	}

	return slices.MaxFunc(lines, func(a, b JournalLine) int { return cmp.Compare(a.At, b.At) })
}
