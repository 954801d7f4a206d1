package simulation

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// longRun is the number of histories from which each situation must occur.
const longRun = 2000

// printCounts prints the score, and in how many histories each known failure, exception and situation has occurred.
func printCounts(t *testing.T, outcomes []outcome, explained map[string]int) {
	t.Helper()
	var sum Counts
	var span time.Duration
	lies, excused, occurred := 0, map[string]int{}, map[string]int{}
	for _, o := range outcomes {
		sum.Down, sum.Avoidable, sum.MasterChanges = sum.Down+o.Down, sum.Avoidable+o.Avoidable, sum.MasterChanges+o.MasterChanges
		if span += o.Span; o.HasLied {
			lies++
		}
		for name := range o.Exceptions {
			excused[name]++
		}
		for name := range o.Situations {
			occurred[name]++
		}
	}
	var text strings.Builder
	table := func(title string, names []string, counts map[string]int) {
		_, _ = fmt.Fprintf(&text, "%s\n", title)
		for _, name := range names {
			_, _ = fmt.Fprintf(&text, "%6d  %s\n", counts[name], name)
		}
	}
	table("histories with each situation:", Situations(), occurred)
	table("histories that have used each exception:", exceptionNames(t), excused)
	printRules(&text, outcomes)
	table("violations with a known cause:", slices.Sorted(maps.Keys(explained)), explained)
	if !t.Failed() || !*stop {
		t.Logf("%.0f virtual hours; a false statement in %d histories\n%s", span.Hours(), lies, &text)
		t.Logf("score: %.0f s without service, %.0f s of them while a node could have served; %d changes of master",
			sum.Down.Seconds(), sum.Avoidable.Seconds(), sum.MasterChanges)
	}
	for _, name := range Situations() {
		if occurred[name] == 0 && len(outcomes) >= longRun && *having == "" && !t.Failed() {
			t.Errorf("the situation %q has not occurred in %d histories; add an episode to history/episodes.go", name, len(outcomes))
		}
	}
}

// exceptionNames returns the exceptions and limits that the source of the judge has.
func exceptionNames(t *testing.T) []string {
	t.Helper()
	var names []string
	files, _ := filepath.Glob("*.go") // the pattern is valid
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range regexp.MustCompile(`\.(?:except|limit)\("([^"]+)"`).FindAllSubmatch(text, -1) {
			names = append(names, string(match[1]))
		}
	}

	return slices.Compact(slices.Sorted(slices.Values(names)))
}

func TestPageListsEveryException(t *testing.T) {
	page, err := os.ReadFile("../../docs/internals/simulation.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "### Exceptions\n")
	section, _, _ = strings.Cut(section, "\n#")
	var listed []string
	for _, match := range regexp.MustCompile("(?m)^\\| `([^`]+)`").FindAllStringSubmatch(section, -1) {
		listed = append(listed, match[1])
	}
	if slices.Sort(listed); len(listed) == 0 || !slices.Equal(listed, exceptionNames(t)) {
		t.Errorf("docs/internals/simulation.md lists the exceptions %v, want %v", listed, exceptionNames(t))
	}
}

// printRules omits the rules of the recovery that have never decided.
func printRules(text *strings.Builder, outcomes []outcome) {
	all, ofOneFault := map[string]int{}, map[string]int{}
	for _, o := range outcomes {
		for rule := range o.Rules {
			all[rule]++
			ofOneFault[rule] += min(o.RulesOfOneFault[rule], 1)
		}
	}
	_, _ = fmt.Fprintln(text, "histories in which each rule of the recovery has decided, and those in which it did under one fault:")
	for _, rule := range slices.Sorted(maps.Keys(all)) {
		_, _ = fmt.Fprintf(text, "%6d %6d  %s\n", all[rule], ofOneFault[rule], rule)
	}
}
