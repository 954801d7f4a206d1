package sim

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

var errPasses = errors.New("it passes; if it is fixed, move it to testdata")

// ReadPlans returns the plans of a folder by their paths. A missing folder has none.
func ReadPlans(folder string) (map[string]Plan, error) {
	files, err := filepath.Glob(filepath.Join(folder, "*.plan"))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", folder, err)
	}
	plans := map[string]Plan{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err == nil {
			plans[file], err = ParsePlan(string(text))
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
	}

	return plans, nil
}

// KnownFailures runs the plans of a folder, for Batch.Known. Each must still fail, and may cost nothing but availability: every other
// invariant guards against lost data or a second master.
func KnownFailures(folder string) ([]Failure, error) {
	excusable := []string{"L1", "L3", "L4", "L5", "L7", "M2", "M4", "busy", "grace", "sits", "timing", "vice"}
	plans, err := ReadPlans(folder)
	var known []Failure
	for _, file := range slices.Sorted(maps.Keys(plans)) {
		switch broken := new(Runner).Run(plans[file]).Violation; {
		case broken == nil:
			err = errors.Join(err, fmt.Errorf("%s: %w", file, errPasses))
		case !slices.Contains(excusable, broken.Name):
			err = errors.Join(err, fmt.Errorf("%s: a violation of safety cannot be a known failure: %w", file, broken))
		default:
			known = append(known, Failure{plans[file].Seed, broken})
		}
	}

	return known, err
}

func (f Failure) isSame(other Failure) bool {
	return f.Seed == other.Seed && f.Violation.Name == other.Violation.Name
}
