package simulation

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/simulation/history"
)

// checkAdviceWasTyped requires a step for each command of the table of advice, unless its list gives a reason.
func checkAdviceWasTyped(t *testing.T, steps []history.Step) {
	t.Helper()
	list, err := os.ReadFile("../advice/testdata/commands.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(list)) {
		command, _, hasReason := strings.Cut(strings.TrimSpace(line), "  ")
		isTyped := slices.ContainsFunc(steps, func(step history.Step) bool { return commandLine(step) == command })
		if strings.HasPrefix(command, "cssc") && isTyped == hasReason {
			t.Errorf("%q: typed with success is %t; correct the list, or add a step to a history testdata/fixed/advice-*", line, isTyped)
		}
	}
}

// commandLine returns the command of a step with its flags in alphabetical order, and without operands.
func commandLine(step history.Step) string {
	words := []string{"cssc", strings.Replace(step.Kind, "-", " ", 1)}
	switch step.Kind {
	case "fence":
		words = append(words, strings.Replace(step.Words[0], "status", "check", 1))
	case "sequence":
		words = append(words, step.Words[0])
	case "edit":
		words[1] = "reload"
	}
	for _, flag := range []string{"accept-data-loss", "fenced", "for", "force", "noboot", "to"} {
		if step.Has(flag) || step.Option(flag) != "" {
			words = append(words, "--"+flag)
		}
	}

	return strings.Join(words, " ")
}
