package shell

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestHiddenTextRunsAsItIs(t *testing.T) {
	t.Parallel()
	const text = "# hunter2\nA='$b \"c\"'; echo \"$A\" $0 $1 $CSSC_COMMAND; tr '\\0' ' ' </proc/$$/cmdline; exit 3"
	arguments, environment := HideText([]string{Program, "-c", text, "zero", "one"})
	command := exec.CommandContext(t.Context(), arguments[0], arguments[1:]...)
	command.Env = environment
	output, _ := command.Output()
	got := string(output)
	if !strings.HasPrefix(got, "$b \"c\" zero one\n/bin/sh -c") || strings.Contains(got, "hunter2") || command.ProcessState.ExitCode() != 3 {
		t.Errorf("got %q and %v", got, command.ProcessState)
	}
	for _, words := range [][]string{{"psql", "-c", "select 1"}, {"sh", "-c", "-e", "true"}, {"sh", "-c"}} {
		if arguments, environment = HideText(words); !slices.Equal(arguments, words) || environment != nil {
			t.Errorf("%q has become %q with %q", words, arguments, environment)
		}
	}
}
