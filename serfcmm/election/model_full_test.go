//go:build integration && model

package election_test

import (
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Goal: as in TestModelHolds. Method: complete exploration of three masterships, and of a planned restart.
func TestModelHoldsInLargerConfigurations(t *testing.T) {
	t.Parallel()
	for name, set := range map[string]values{
		"three masterships": {"CYCLE": 2, "TERMS": 3, "STALE": 0, "SEEN": 0},
		"a planned restart": {"CYCLE": 2, "TERMS": 2, "PLANNED": 1, "STALE": 0, "SEEN": 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			requireModelHolds(t, set)
		})
	}
}

// Goal: each planted bug of the model is found by the expected violation.
// Method: the check of the model with one bug at a time. If two masters would take too long to find, their
// cause is checked.
func TestModelFindsPlantedBugs(t *testing.T) {
	t.Parallel()
	two := "I1 one master at most"
	fall := "I2 terms of masters do not fall"
	holders := "I2 one holder of each term"
	support := "I8 support is promised"
	fine := values{"CYCLE": 3, "TERMS": 2, "LEMMA": 0}
	cause := values{"CYCLE": 3, "TERMS": 3}
	planned := values{"CYCLE": 2, "TERMS": 2, "PLANNED": 1}
	bugs := map[string]struct {
		set   values
		found string
	}{
		"MAJORITY_SHORT":            {fine, holders},
		"PROMISE_WITHOUT_DRIFT":     {fine, two},
		"LEASE_WITHOUT_DRIFT":       {fine, two},
		"LEASE_FROM_RECEIPT":        {fine, two},
		"LEASE_TAKEN_BACK":          {fine, fall},
		"VOTE_TWICE":                {fine, holders},
		"VOTE_WHILE_PROMISED":       {fine, two},
		"RENEWAL_WHILE_PROMISED":    {cause, support},
		"RENEWAL_LEAVES_PROMISE":    {cause, support},
		"CANDIDATE_WHILE_PROMISED":  {fine, two},
		"RESTART_FORGETS_PROMISE":   {fine, two},
		"RESTART_FORGETS_VOTE":      {fine, fall},
		"RESTART_FORGETS_LENGTH":    {planned, support},
		"SHORT_PROMISE_CUTS_LONG":   {planned, support},
		"RELEASE_BEFORE_STOP":       {fine, two},
		"RELEASE_OF_OLDER_TERM":     {cause, support},
		"RELEASE_COUNTS_AS_VOTE":    {fine, holders},
		"ABANDON_NOT_FINAL":         {fine, two},
		"STALE_RENEWAL_LOWERS_TERM": {cause, support},
		"GIVEN_BACK_OUT_OF_ORDER":   {planned, support},
		"GIVEN_BACK_AFTER_RESTART":  {planned, support},
		"GIVEN_BACK_BUT_USED":       {planned, support},
	}
	listed := plantedBugs(t)
	if names := slices.Sorted(maps.Keys(listed)); !slices.Equal(names, slices.Sorted(maps.Keys(bugs))) {
		t.Fatalf("the model lists %v, this test looks for %v", names, slices.Sorted(maps.Keys(bugs)))
	}
	for name, bug := range bugs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			set := maps.Clone(bug.set)
			set["BUG"] = listed[name]
			said, err := checkModel(t, set, "-O1")
			if exit := (*exec.ExitError)(nil); !errors.As(err, &exit) || !strings.Contains(said, bug.found) {
				t.Fatalf("with %v: %v, want a violation of %q\n%s", set, err, bug.found, said)
			}
		})
	}
}

// plantedBugs returns the planted bugs with their numbers.
func plantedBugs(t *testing.T) values {
	t.Helper()
	_, list, found := strings.Cut(model(t), "-- Planted bugs.")
	list, _, ended := strings.Cut(list, "\ntype\n")
	if !found || !ended {
		t.Fatal("lease.m has no list of planted bugs")
	}
	bugs := values{}
	for _, match := range regexp.MustCompile(`(?m)^  ([A-Z_]+): (\d+);$`).FindAllStringSubmatch(list, -1) {
		number := 0
		if _, err := fmt.Sscan(match[2], &number); err != nil {
			t.Fatal(err)
		}
		bugs[match[1]] = number
	}

	return bugs
}
