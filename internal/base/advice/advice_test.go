package advice

import (
	"fmt"
	"testing"
)

func describe(kind, text string, commands ...string) string {
	return fmt.Sprintf("%s|%s|%q", kind, text, commands)
}

func TestProblemHasKindTextAndCommands(t *testing.T) {
	t.Parallel()
	for got, want := range map[string]string{
		Problem(describe, "[a] plain"):                                  `a|plain|[]`,
		Problem(describe, "[a] %s: {x}; %d: {y %[1]s}", "n1", 2):        `a|n1: x; 2: y n1|["x" "y n1"]`,
		Problem(describe, "[a] %s\n{x %[2]s}", "shown", "n1"):           `a|shown|["x n1"]`,
		Problem(describe, "[a] it says %s; {x}", "{reboot}\n{halt} %s"): "a|it says {reboot}\n{halt} %s; x|[\"x\"]",
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestFactIsAMessageWithoutItsAdvice(t *testing.T) {
	t.Parallel()
	for message, want := range map[string]string{
		"":                                "",
		"it has failed: exit status 1":    "it has failed: exit status 1",
		fmt.Sprintf(CannotHandOver, "n2"): "this node cannot hand over, because it cannot reach n2",
	} {
		if got := Fact(message); got != want {
			t.Errorf("%q: got %q, want %q", message, got, want)
		}
	}
}
