package store

import (
	"testing"

	"github.com/cssc-ha/cssc/agent/releasetest"
)

// storedTypes returns one value of each type that is saved, by its name in the data of the release.
func storedTypes() map[string]any {
	values := map[string]any{
		"snapshot": snapshotRecord{}, "state": durableRecord{}, "config": configRecord{}, "history": HistoryEntry{},
	}
	for name, event := range eventNames() {
		values["event "+name] = event
	}

	return values
}

// TestStoredNamesMatchRelease compares every type that is saved, except the vote state. 0.7 reads and writes the same bytes.
func TestStoredNamesMatchRelease(t *testing.T) {
	releasetest.Compare(t, "testdata/0.7/values.jsonl", storedTypes())
}
