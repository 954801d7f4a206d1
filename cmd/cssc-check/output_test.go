package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestKeptOutputIsPrivate(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "output", "db")
	if got := keepOutput(filepath.Dir(path), "db", "hunter2"); got != "root can read its output in "+path {
		t.Errorf("the status gets %q", got)
	}
	kept, _ := os.ReadFile(path)
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 || string(kept) != "hunter2\n" {
		t.Errorf("the file has %q, %v, %v", kept, info, err)
	}
}
