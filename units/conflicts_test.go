package units

import (
	"testing"

	"github.com/cssc-ha/cssc/levels/machine"
)

func TestStartStopsARunningConflict(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ property, pageState, mode string }{
		{"Conflicts", "active", "replace"}, {"ConflictedBy", "active", "replace"}, {"Conflicts", "inactive", "fail"},
	} {
		f := newFake(t)
		f.target("cssc-init-0.target", map[string]*fakeUnit{"a.service": {typed: map[string]any{c.property: []string{"page.service"}}}})
		f.set(func() { f.add("page.service", &fakeUnit{state: state{activeState: c.pageState}}) })
		_, err := newDriver(t, f).Start(limited(t), machine.StartUnits{Target: level(0)}, nil)
		if err != nil || f.count("EnqueueUnitJob") != 1 || f.count("EnqueueUnitJob cssc-init-0.target start "+c.mode) != 1 {
			t.Errorf("%v: got %v after %q", c, err, f.log())
		}
	}
}
