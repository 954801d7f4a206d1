package lab

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/fstest"
)

// TestOnlySourcesCauseANewBuild adds or replaces one file at a time.
func TestOnlySourcesCauseANewBuild(t *testing.T) {
	t.Parallel()
	hash := func(version, changed string) string {
		files := fstest.MapFS{"agent/loop.go": {Data: []byte("old")}}
		if changed != "" {
			files[changed] = &fstest.MapFile{Data: []byte("new")}
		}
		name, err := hashSources(files, version)
		if err != nil {
			t.Fatal(err)
		}

		return name
	}
	for path, want := range map[string]bool{
		"agent/loop.go": true, "contrib/dist/new.service": true, "contrib/build/script": true,
		"agent/loop_test.go": false, "build/bin/cssc": false, ".git/index": false, "contrib/python/__pycache__/x.pyc": false,
	} {
		if got := hash("1", path) != hash("1", ""); got != want {
			t.Errorf("a change of %s causes a build: %v, want %v", path, got, want)
		}
	}
	if hash("1", "") == hash("2", "") {
		t.Error("another version causes no build")
	}
}

// TestResultsStayWhileTheyAreUsed opens the folders of three states of the sources, and gives up the second.
func TestResultsStayWhileTheyAreUsed(t *testing.T) {
	t.Parallel()
	parent := filepath.Join(t.TempDir(), "results")
	for _, name := range []string{"used", "ended", "new", "new"} {
		folder, err := useResults(parent, name)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = folder.Close() })
		// Close would not end the lock while a child of another test has a copy of the descriptor.
		if name == "ended" {
			if err := syscall.Flock(int(folder.Fd()), syscall.LOCK_UN); err != nil {
				t.Fatal(err)
			}
		}
	}
	entries, err := os.ReadDir(parent)
	if err != nil || len(entries) != 2 || entries[0].Name() != "new" || entries[1].Name() != "used" {
		t.Errorf("got %v (%v), want new and used", entries, err)
	}
}
