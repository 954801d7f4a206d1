package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
)

func TestOnlyWorthlessDataMayBeDeletedForACopy(t *testing.T) {
	t.Parallel()
	const segment = "pg_wal/000000010000000000000003"
	const ready = "pg_wal/archive_status/000000010000000000000003.ready"
	for name, c := range map[string]struct {
		keep  bool
		files []string
		want  string
	}{
		"a standby":         {false, []string{"standby.signal", segment, ready}, "or delete these data"},
		"an archived log":   {false, []string{segment}, "or delete these data"},
		"commits":           {true, []string{segment}, "the only copy of commits that the primary lacks;"},
		"an unarchived log": {false, []string{segment, ready}, "the only copy of log files that the archive lacks (1);"},
		"commits and a log": {true, []string{segment, ready}, "the primary lacks, and of log files"},
	} {
		i := &installation{DataDirectory: t.TempDir()}
		for _, file := range c.files {
			if err := os.MkdirAll(filepath.Dir(i.path(file)), privateDirectoryMode); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(i.path(file), nil, privateMode); err != nil {
				t.Fatal(err)
			}
		}
		got := spaceAdvice(&replica.Action{Keep: c.keep}, i.countUnarchived(replica.Position{}))
		if !strings.Contains(got, c.want) || strings.Contains(got, "delete") != strings.Contains(c.want, "delete") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
