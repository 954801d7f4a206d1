package simulation

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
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

func TestFixedFailuresStayFixed(t *testing.T) {
	paths, err := filepath.Glob("testdata/fixed/*.history")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no histories in testdata/fixed (%v)", err)
	}
	for _, path := range paths {
		for _, v := range simulate(t, readHistory(t, path), nil, plantNone).Violations {
			t.Errorf("%v\n%s", v, replayHint(path))
		}
	}
}
