package operate

import (
	"slices"
	"testing"
)

func TestPlanOfALockHasNoLevels(t *testing.T) {
	t.Parallel()
	got := lockPlan([]string{"demote (master → spare)", "  level 3: stop web.service", "release the role", "disqualify (spare → offline)"})
	if want := []string{"stop the services of its role", "release the role", "take no role until cssc unlock"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
