//go:build model

package witness

import "testing"

// Goal: no state within the full bounds has a violation.
func TestModelOfTheWitnessHolds(t *testing.T) {
	requireNoViolation(t, setup{terms: 2, writes: 2, saves: 3})
}
