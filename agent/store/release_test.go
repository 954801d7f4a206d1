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

// TestStoredNamesMatchRelease compares every type that is saved, except the vote state.
func TestStoredNamesMatchRelease(t *testing.T) {
	releasetest.Compare(t, "testdata/e0a7443/values.jsonl", storedTypes())
}
