package written

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
)

func TestStartDuringTheFirstLookIsSeen(t *testing.T) {
	t.Parallel()
	unit := serviceunit.Writer{Groups: []string{filepath.Join(t.TempDir(), "store.service")}}
	started := time.Unix(1_800_000_000, 0)
	w := Watch{Settings: func(context.Context) (serviceunit.Writer, error) {
		answer := unit
		unit.IsActive = true
		unit.Started = started

		return answer, os.MkdirAll(unit.Groups[0], 0o700)
	}}
	if err := w.readSettings(t.Context()); err != nil {
		t.Fatal(err)
	}
	if !w.unit.Started.Equal(started) {
		t.Errorf("changes count since %v, want the start at %v", w.unit.Started, started)
	}
}
