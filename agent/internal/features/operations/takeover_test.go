package operations

import (
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/levels"
)

// TestManyObstaclesFitIntoAResponse checks that the details do not cost the master the obstacles themselves.
func TestManyObstaclesFitIntoAResponse(t *testing.T) {
	obstacle := levels.NewProblem(levels.ProblemUnitDetached, strings.Repeat("x", 200))
	for count, details := range map[int]int{10: 10, 1000: 0} {
		data := peer.EncodeResponse(newTakeoverResponse(slices.Repeat([]levels.Problem{obstacle}, count), levels.Standing{}), nil)
		got, err := peer.DecodeResponse[takeoverResponse]("n2", data)
		if err != nil || len(got.Obstacles) != count || len(got.Details) != details {
			t.Errorf("%d obstacles and %d details, %v; want %d and %d", len(got.Obstacles), len(got.Details), err, count, details)
		}
	}
}
