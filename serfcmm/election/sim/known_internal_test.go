package sim

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// Goal: a known failure excuses its own invariant in its own seed, and nothing else.
func TestKnownFailureExcusesOneSeed(t *testing.T) {
	t.Parallel()
	known := []Failure{{7, &ViolationError{Name: "L7"}}}
	for _, c := range []struct {
		seed  uint64
		name  string
		isNew bool
	}{{7, "L7", false}, {8, "L7", true}, {7, "I1", true}} {
		var report Report
		isNew := report.add(c.seed, Outcome{Violation: &ViolationError{Name: c.name}}, known)
		if isNew != c.isNew || (len(report.Failures) == 1) != c.isNew || (len(report.Known) == 1) == c.isNew {
			t.Errorf("%+v: got the failures %v and the known ones %v", c, report.Failures, report.Known)
		}
	}
}

// Goal: the folder of known failures may be missing, and takes no plan that passes or violates safety. Method: clocks beyond their bound.
func TestOnlyAvailabilityIsExcusable(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	if known, err := KnownFailures(filepath.Join(folder, "missing")); len(known) > 0 || err != nil {
		t.Errorf("without a folder: got %v and %v", known, err)
	}
	read := func(plan Plan) ([]Failure, error) {
		if err := os.WriteFile(filepath.Join(folder, "a.plan"), []byte(plan.String()), 0o600); err != nil {
			t.Fatal(err)
		}

		return KnownFailures(folder)
	}
	if _, err := read(Generate(1)); !errors.Is(err, errPasses) {
		t.Errorf("a plan that passes: got %v", err)
	}
	var r Runner
	for seed := range uint64(3000) {
		plan := Generate(seed)
		for i := range plan.ClockErrors {
			plan.ClockErrors[i] *= 3
		}
		if broken := r.Run(plan).Violation; broken != nil && (broken.Name == "I1" || broken.Name == "I6" || broken.Name == "P1") {
			if known, err := read(plan); len(known) > 0 || err == nil {
				t.Errorf("%v: got %v and %v, want a refusal", broken, known, err)
			}

			return
		}
	}
	t.Error("no plan violates safety")
}
