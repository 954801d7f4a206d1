package simulation

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/simulation/history"
)

func loadKnown(t *testing.T) []Known {
	t.Helper()
	paths, err := filepath.Glob("testdata/known/*.history")
	if err != nil {
		t.Fatal(err)
	}
	var list []Known
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		k, err := ParseKnown(strings.TrimSuffix(filepath.Base(path), ".history"), string(text))
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, k)
	}

	return list
}

// TestKnownFailuresStillFail keeps the list honest: a failure that is fixed must no longer excuse violations.
func TestKnownFailuresStillFail(t *testing.T) {
	for _, k := range loadKnown(t) {
		t.Run(k.Name, func(t *testing.T) {
			var seen []Violation
			for range 3 { // a history does not fix the schedule
				seen = simulate(t, k.History, nil, plantNone).Violations
				if slices.ContainsFunc(seen, func(v Violation) bool { return v.Invariant == k.Violates && k.Explains(v) }) {
					return
				}
			}
			t.Errorf("the history no longer violates %q for that cause; its violations: %v\n"+
				"if you have fixed it, move testdata/known/%s.history to testdata/fixed", k.Violates, seen, k.Name)
		})
	}
}

// usualCost is the avoidable time without service that a fixed history may have, unless a line "# may cost TIME" gives another.
const usualCost = 45 * time.Second

// TestFixedFailuresStayFixed also bounds the score of each history, because many of them were a poor policy and no violation.
func TestFixedFailuresStayFixed(t *testing.T) {
	paths, err := filepath.Glob("testdata/fixed/*.history")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no histories in testdata/fixed (%v)", err)
	}
	var typed []history.Step
	decided := map[string]int{}
	for _, path := range paths {
		result := simulate(t, readHistory(t, path), nil, plantNone)
		typed = append(typed, result.Typed...)
		maps.Copy(decided, result.Rules)
		for _, v := range result.Violations {
			t.Errorf("%v\n%s", v, replayHint(path))
		}
		if limit := allowedCost(t, path); result.Avoidable > limit {
			t.Errorf("%v without service while a node could have served, want at most %v\n%s", result.Avoidable, limit, replayHint(path))
		}
	}
	checkAdviceWasTyped(t, typed)
	checkRulesHaveDecided(t, decided)
}

// checkRulesHaveDecided fails for a rule of the recovery that no saved history reaches, because nothing would show what it is good for.
func checkRulesHaveDecided(t *testing.T, decided map[string]int) {
	t.Helper()
	paths, _ := filepath.Glob("../../levels/recovery/*.go") // the pattern is valid
	rules := 0
	for _, path := range append(paths, "../../levels/recovery.go") {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range regexp.MustCompile(`Rule = "([a-z -]+)"`).FindAllStringSubmatch(string(text), -1) {
			rules++
			if decided[match[1]] == 0 {
				t.Errorf("the rule %q decides in no history of testdata/fixed; add one, or remove the rule", match[1])
			}
		}
	}
	if rules < len(decided) {
		t.Errorf("%d rules have decided, but the sources declare only %d", len(decided), rules)
	}
}

func allowedCost(t *testing.T, path string) time.Duration {
	t.Helper()
	text, err := os.ReadFile(path)
	_, rest, found := strings.Cut(string(text), "# may cost ")
	if err == nil && !found {
		return usualCost
	}
	line, _, _ := strings.Cut(rest, "\n")
	limit, parseErr := time.ParseDuration(line)
	if err = cmp.Or(err, parseErr); err != nil {
		t.Fatalf("read %s: %v", path, err)
	}

	return limit
}
