package report

import (
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/commands/report/bundle"
	"github.com/cssc-ha/cssc/units"
)

// TestReportHidesArgumentsWithBlanks redacts the properties of a unit as they arrive from the bus.
func TestReportHidesArgumentsWithBlanks(t *testing.T) {
	t.Parallel()
	lines := propertyLines(units.Properties{
		"After":     []string{"a.service", "b.service"},
		"ExecStart": [][]any{{"/usr/bin/x", []string{"x", "-p", "hunter2\nor 3", "--fast"}, false, uint64(5)}},
		"NRestarts": uint32(0),
	})
	got, _ := bundle.NewSecrets().Redact(lines)
	const want = "After=[a.service b.service]\nExecStart=[[/usr/bin/x [left out]\nNRestarts=0\n"
	if string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
