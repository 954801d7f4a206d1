package lease

import (
	"path/filepath"
	"testing"
)

// TestTrailerOfAnotherWriteIsIgnored writes slots without their trailers.
func TestTrailerOfAnotherWriteIsIgnored(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "lease")
	w, r := openFile(t, path), openReader(t, path)
	record := Record{Held: true, Term: 1, Until: 9, KillAt: 8, StopAt: 7, MayOutlast: true}
	w.Write(record)
	if got, err := r.Inspect(); withoutStamp(got) != record || err != nil {
		t.Fatalf("read %+v, %v, want %+v", got, err, record)
	}
	record.StopAt, record.MayOutlast = 0, false
	for record.Seq = 2; record.Seq <= 3; record.Seq++ {
		words := record.words()
		for step := range putSteps {
			w.page.putStep(&words, w.page.slot(record.Seq), step)
		}
		if got, err := r.Inspect(); got != record || err != nil {
			t.Errorf("read %+v, %v, want %+v", got, err, record)
		}
	}
}
