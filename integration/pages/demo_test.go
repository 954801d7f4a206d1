//go:build integration

package pages_test

import (
	"context"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

// demoLimit bounds a whole demo on a busy machine.
const demoLimit = 15 * time.Minute

// TestDemoRunsToTheEnd plays the README's stories, and those of a node and a cluster. The program checks every
// exit status itself. This test checks its last lines, and that the clients of the cluster found all
// acknowledged entries after each step.
func TestDemoRunsToTheEnd(t *testing.T) {
	t.Parallel()
	runDemos(t, map[string][]string{
		"README":     {"-suite", lab.Bookworm},
		lab.Bookworm: {"-story", "node", "-suite", lab.Bookworm},
		"cluster":    {"-story", "cluster"},
	})
}

// runDemos runs the demo with each list of arguments.
func runDemos(t *testing.T, stories map[string][]string) {
	t.Helper()
	program := lab.BuildProgram(t, "./integration/cmd/demo")
	for name, args := range stories {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), demoLimit)
			defer cancel()
			command := exec.CommandContext(ctx, program, args...)
			command.Env = append(os.Environ(), "CSSC_JOURNALS=yes")
			text, err := command.CombinedOutput()
			output := string(text)
			if err != nil || !strings.Contains(output, "The demo took ") {
				t.Errorf("demo %v: %v\n%s", args, err, output)
			}
			switch name {
			case "README":
				checkSummary(t, output)
			case "cluster":
				checkPairOutput(t, output)
			}
		})
	}
}

// checkSummary checks the length and the end of the default demo. The progress of the preparation depends on the caches.
func checkSummary(t *testing.T, output string) {
	t.Helper()
	const mostLines = 270
	_, stories, _ := strings.Cut(output, "━━ A primary")
	stories, summary, _ := strings.Cut(stories, "━━ What you have seen")
	if lines := strings.Count(stories, "\n"); lines > mostLines {
		t.Errorf("the stories have %d lines, want at most %d", lines, mostLines)
	}
	for _, want := range []string{"a primary", "lost its power", "STORY=cluster", "STORY=node", "STORY=database"} {
		if !strings.Contains(summary, want) {
			t.Errorf("the summary lacks %q:\n%s", want, summary)
		}
	}
}

// checkPairOutput checks the output of "tally check" after each step.
func checkPairOutput(t *testing.T, output string) {
	t.Helper()
	const steps = 10
	verdicts := regexp.MustCompile(`(?m)^all: (\d+) acknowledged, (\d+) lost, (\d+) out of order.*$`).FindAllStringSubmatch(output, -1)
	if len(verdicts) < steps {
		t.Errorf("the numbers were compared %d times, want %d", len(verdicts), steps)
	}
	for _, verdict := range verdicts {
		t.Log(strings.TrimSpace(verdict[0]))
		if verdict[1] == "0" || verdict[2] != "0" || verdict[3] != "0" {
			t.Errorf("got %q, want some acknowledged, none lost, none out of order", verdict[0])
		}
	}
}
