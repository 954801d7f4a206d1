package takeover

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestMarkOfAFailedStartIsNoPresentFault(t *testing.T) {
	t.Parallel()
	faults := []levels.Fault{{Kind: levels.FaultStart}, {Kind: levels.FaultCheck}}
	if HasPresentFault(faults[:1]) || !HasPresentFault(faults) {
		t.Error("only the check must count")
	}
}
