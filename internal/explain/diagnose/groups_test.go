package diagnose

import (
	"testing"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

func TestIdleDefaultGroupWithoutMasterIsAWarning(t *testing.T) {
	t.Parallel()
	for component, want := range map[string]levels.Severity{names.GroupsComponent: levels.SeverityWarning, "shop": levels.SeverityError} {
		status := &levels.Status{
			Node: "n1", Registrations: []levels.Registration{{Component: component}},
			Headless: true, Nodes: []levels.NodeView{{Node: "n1", Self: true, Eligible: true}}, Groups: []levels.GroupView{{Name: "db"}},
		}
		if got := Attention(status)[0]; got.Kind != levels.ProblemNoMaster || got.Severity != want {
			t.Errorf("with the callback %s: got %+v, want no master as %s", component, got, want)
		}
	}
}
