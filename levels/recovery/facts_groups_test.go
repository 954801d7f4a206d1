package recovery

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

func TestGroupsLearnWhyAUnitOfTheNodeWaits(t *testing.T) {
	t.Parallel()
	fault := func(unit string, isBlocking bool) *Fault {
		return &Fault{Kind: levels.FaultUnit, Name: unit, Unit: unit, isBlocking: isBlocking}
	}
	blocker := fault("disk.service", true)
	own := fault("web.service", false)
	waits := levels.Fault{Kind: levels.FaultUnit, Name: "web.service", Text: "it waits because " + blocker.String()}
	for name, c := range map[string]struct {
		faults  []*Fault
		isReady bool
		want    levels.Fault
	}{
		"init is blocked":             {faults: []*Fault{blocker}, want: waits},
		"the first cause counts":      {faults: []*Fault{blocker, fault("other.service", true)}, want: waits},
		"a fault that blocks nothing": {faults: []*Fault{fault("disk.service", false)}},
		"init is over":                {faults: []*Fault{blocker}, isReady: true},
		"its own fault comes first":   {faults: []*Fault{own, blocker}, want: own.Fault},
		"its own fault comes last":    {faults: []*Fault{blocker, own}, want: own.Fault},
	} {
		s := Supervision{Targets: &layout.Targets{}, IsReady: c.isReady, Units: &Units{}}
		if got := s.nodeUnit(&Facts{faults: c.faults}, "web.service", nil).Fault; got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
