package simulation

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/simulation/history"
)

// checkAdviceWasTyped requires a step for each command of the table of advice, unless its list says that it changes nothing.
func checkAdviceWasTyped(t *testing.T, steps []history.Step) {
	t.Helper()
	list, err := os.ReadFile("../base/advice/testdata/commands.txt")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(list)) {
		command, changesNothing := strings.CutSuffix(strings.TrimSpace(line), "  changes nothing")
		command = strings.TrimSpace(command)
		isTyped := slices.ContainsFunc(steps, func(step history.Step) bool { return commandLine(step) == command })
		if strings.HasPrefix(command, "cssc") && isTyped == changesNothing {
			t.Errorf("%q: typed with success is %t; correct the list, or add a step to a history testdata/fixed/advice-*", line, isTyped)
		}
	}
}

// commandLine returns the command of a step with its flags in the order of the table, and without operands.
func commandLine(step history.Step) string {
	words := []string{"cssc", strings.Replace(step.Kind, "-", " ", 1)}
	switch step.Kind {
	case "fence":
		words = append(words, strings.Replace(step.Words[0], "status", "check", 1))
	case "sequence":
		words = append(words, step.Words[0])
	case "edit":
		words[1] = "reload"
	case "rolling-reboot":
		words[1] = "reboot --rolling"
	case "shutdown-all":
		words[1] = "shutdown --all"
	}
	for flag := range strings.FieldsSeq("accept-data-loss back cancel fenced for noboot force group last-resort role level start-period to witness") {
		if step.Has(flag) || step.Option(flag) != "" && step.Kind != "apply" {
			words = append(words, "--"+flag)
		}
	}

	return strings.Join(words, " ")
}
