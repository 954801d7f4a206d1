package recovery

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"
)

// matchesIn returns the matches of a pattern in a file.
func matchesIn(t *testing.T, file, pattern string) [][]string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}

	return regexp.MustCompile(pattern).FindAllStringSubmatch(string(text), -1)
}

func TestManualHasTheTableOfTheRecovery(t *testing.T) {
	t.Parallel()
	names := map[string]string{}
	for _, file := range []string{"rule_table.go", "facts_faults.go"} {
		for _, rule := range matchesIn(t, file, `(rule\w+) +levels.Rule = "(.+)"`) {
			names[rule[1]] = rule[2]
		}
	}
	var got, want []string
	for _, row := range matchesIn(t, "../../contrib/man/cssc-recovery.7.scd", `(?m)^\*([a-z ]+)\*: (the role stays)?.* the unit is (left alone)?`) {
		got = append(got, fmt.Sprint(row[1], row[2] != "", row[3] != ""))
	}
	for _, row := range matchesIn(t, "rule_table.go", `return row\{(\w+), (.+), (.+)\}`) {
		want = append(want, fmt.Sprint(names[row[1]], row[2] == "never", row[3] == "never"))
	}
	if len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("the rows of the manual, with whether the role stays and the unit is left alone:\ngot  %q\nwant %q", got, want)
	}
}
