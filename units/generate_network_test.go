package units

import (
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/names"
)

func TestUnitBeforeTheNetworkIsNoMistake(t *testing.T) {
	t.Parallel()
	for later, wantsFinding := range map[string]bool{"network.target": false, "low.service": true} {
		installed := &Installed{
			Wanted: map[string][]string{"cssc-init-1.target": {"low.service"}, "cssc-init-2.target": {"router.service"}},
			Before: map[string][]string{"router.service": {later}, "network.target": {names.AgentUnit}},
		}
		builder := newOrderBuilder(defaultLevelRanges(), installed)
		hasFinding := slices.ContainsFunc(builder.findings(), func(f Finding) bool { return f.Kind == FindingCycle })
		if cycle := builder.graph().cycle(); cycle != nil || hasFinding != wantsFinding {
			t.Errorf("before %s: got the cycle %v and %v", later, cycle, builder.findings())
		}
	}
}
