package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

func TestCompleteLogWithoutAStatusIsQueued(t *testing.T) {
	t.Parallel()
	i := &installation{DataDirectory: t.TempDir()}
	const inherited, archived, forgotten, current, recycled = "000000010000000000000005", "000000020000000000000006",
		"000000020000000000000007", "000000020000000000000008", "000000020000000000000009"
	if err := os.MkdirAll(i.archiveStatus(""), privateDirectoryMode); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{inherited, archived, forgotten, current, recycled, "archive_status/" + archived + ".done"} {
		if err := os.WriteFile(i.path("pg_wal", name), nil, privateMode); err != nil {
			t.Fatal(err)
		}
	}
	err := i.queueBefore(current)
	if ready, _ := filepath.Glob(i.archiveStatus("*.ready")); !slices.Equal(lists.Map(ready, filepath.Base), []string{forgotten + ".ready"}) {
		t.Errorf("got %q and %v, want only %s", ready, err, forgotten)
	}
}
