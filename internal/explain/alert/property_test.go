package alert

import (
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"
	"unicode/utf8"

	"pgregory.net/rapid"

	"github.com/cssc-ha/cssc/levels"
)

// TestRandomHistoriesEndWithTheTruth plays faults of nodes, agents and commands. In the end the operator must know the master,
// the absent nodes and the problems, from an event or from a summary, and no node may have exceeded its rate.
func TestRandomHistoriesEndWithTheTruth(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		c := newTestCluster(t, rapid.IntRange(3, 5).Draw(t, "size"))
		for range rapid.IntRange(1, 25).Draw(t, "steps") {
			playStep(t, c, c.nodes[rapid.IntRange(0, len(c.nodes)-1).Draw(t, "node")])
			c.run(rapid.SampledFrom([]time.Duration{tick, 2 * time.Second, testDelay, 7 * time.Second, 70 * time.Second}).Draw(t, "pause"))
		}
		for _, n := range c.nodes {
			n.isFailing, n.hangs = false, false
			n.machine.Retry()
		}
		c.run(3 * time.Minute)
		checkKnowledge(t, c)
		checkRate(t, c)
	})
}

// playStep keeps a majority, and the last node up. No node knows what was reported before all of them booted. A node
// that dies right after its start loses the reports that it has postponed.
func playStep(t *rapid.T, c *testCluster, n *testNode) {
	live := slices.DeleteFunc(slices.Clone(c.nodes), func(other *testNode) bool { return other.isDown || other == n })
	switch step := rapid.SampledFrom([]string{"power", "switchover", "restart", "problem", "fail", "hang"}).Draw(t, "step"); {
	case n.isDown:
		c.boot(n.name)
	case step == "power" && c.now >= n.reliableAt && 2*len(live) > len(c.nodes) && n != c.nodes[len(c.nodes)-1]:
		if c.cutPower(n.name); c.master == "" {
			c.elect(live[rapid.IntRange(0, len(live)-1).Draw(t, "successor")].name, true)
		}
	case step == "switchover":
		c.elect(n.name, false)
	case step == "restart":
		c.restore(n, true)
	case step == "problem" && n.problems == nil:
		c.raise(n.name, levels.ProblemHeld, "held")
	case step == "problem":
		n.problems = nil
	case step == "fail":
		n.isFailing = !n.isFailing
	case step == "hang":
		n.hangs = !n.hangs
	}
}

func checkKnowledge(t *rapid.T, c *testCluster) {
	// What a dead node could not deliver stays on its disk.
	if slices.ContainsFunc(c.nodes, func(n *testNode) bool {
		return n.isDown && (n.machine.state.Outbox.Missed.Count > 0 || len(n.machine.state.Outbox.Queue) > 0)
	}) {
		return
	}
	knows := func(isAbout func(delivery) bool, truth Event, isDefault bool) bool {
		var newest *delivery
		for i, one := range c.delivered {
			if (one.Event == Summary || isAbout(one)) && (newest == nil || !one.Time.Before(newest.Time)) {
				newest = &c.delivered[i]
			}
		}

		return newest == nil && isDefault || newest != nil && (newest.Event == Summary || newest.Event == truth)
	}
	if !slices.ContainsFunc(c.delivered, func(d delivery) bool { return d.Master == c.master && d.Term == c.term }) {
		t.Fatalf("no alert names the master %s of term %d: %v", c.master, c.term, c.delivered)
	}
	for _, n := range c.nodes {
		presence := map[bool]Event{true: NodeLost, false: NodeReturned}[n.isDown]
		if !knows(func(d delivery) bool { return d.Node == n.name && strings.HasPrefix(string(d.Event), "node-") }, presence, !n.isDown) {
			t.Fatalf("the last alert about %s is not %s: %v", n.name, presence, c.delivered)
		}
		health := map[bool]Event{true: ProblemEnded, false: ProblemBegan}[n.problems == nil]
		if !n.isDown && !knows(func(d delivery) bool { return d.Node == n.name && d.Kind != "" }, health, n.problems == nil) {
			t.Fatalf("the last alert about the problem of %s is not %s: %v", n.name, health, c.delivered)
		}
	}
}

func checkRate(t *rapid.T, c *testCluster) {
	for _, n := range c.nodes {
		own := slices.DeleteFunc(slices.Clone(c.attempts), func(d delivery) bool { return d.reporter != n.name })
		if wasDown := n.changedAt != 0; !wasDown && len(own) > maxBurst+int(time.Duration(c.now)/rateInterval) {
			t.Fatalf("%s has run %d alerts in %v", n.name, len(own), time.Duration(c.now))
		}
	}
}

// TestEnvironmentIsPrintableAndBounded gives the texts any bytes.
func TestEnvironmentIsPrintableAndBounded(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Repeat(string(rapid.SliceOf(rapid.Byte()).Draw(t, "bytes"))+rapid.String().Draw(t, "text"), 50)
		status := &levels.Status{Diagnosis: slices.Repeat([]levels.Problem{levels.NewProblem(levels.ProblemHeld, text)}, 30)}
		for _, variable := range (Notice{Text: text, Unit: text}).Environment("mail", status) {
			name, value, _ := strings.Cut(variable, "=")
			lines := strings.Split(value, "\n")
			if len(lines) > 1 && name != "CSSC_STATUS" || len(lines) > maxLines+1 {
				t.Fatalf("%s has %d lines", name, len(lines))
			}
			for _, line := range lines {
				if len(line) > maxText || !utf8.ValidString(line) || strings.ContainsFunc(line, func(r rune) bool { return !unicode.IsPrint(r) }) {
					t.Fatalf("%s has the line %q", name, line)
				}
			}
		}
	})
}
