package atomicfile_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/atomicfile"
)

// requireOnly checks that the file has the content, and that no temporary file is left beside it.
func requireOnly(t *testing.T, path, want string) {
	t.Helper()
	entries, _ := os.ReadDir(filepath.Dir(path))
	if got, err := os.ReadFile(path); err != nil || string(got) != want || len(entries) != 1 {
		t.Errorf("got %q, %v among %v; want only a file with %q", got, err, entries, want)
	}
}

func TestWriteReplacesAndSetsTheMode(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o077))
	for options, want := range map[atomicfile.Options]fs.FileMode{
		{Mode: 0o644}: 0o600,
		{Mode: 0o644, IgnoreUmask: true, Durability: atomicfile.Whole}: 0o644,
		{Mode: 0o640, IsShared: true, Durability: atomicfile.Durable}:  0o640,
	} {
		path := filepath.Join(t.TempDir(), "file")
		if err := errors.Join(os.WriteFile(path, []byte("the old text"), 0o400), atomicfile.Write(path, []byte("new"), options)); err != nil {
			t.Fatal(err)
		}
		requireOnly(t, path, "new")
		if info, err := os.Stat(path); err != nil || info.Mode() != want {
			t.Errorf("%+v: got %v, %v; want mode %v", options, info, err, want)
		}
	}
}

func TestWriteReusesWhatACrashHasLeft(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	err := os.WriteFile(path+".next", []byte("a longer text"), 0o600)
	if err = errors.Join(err, atomicfile.Write(path, []byte("new"), atomicfile.Options{Mode: 0o600, Suffix: ".next"})); err != nil {
		t.Fatal(err)
	}
	requireOnly(t, path, "new")
}

func TestWriteKeepsAnExistingFile(t *testing.T) {
	path, options := filepath.Join(t.TempDir(), "file"), atomicfile.Options{Mode: 0o600, IsShared: true, KeepExisting: true}
	if err := atomicfile.Write(path, []byte("first"), options); err != nil {
		t.Fatal(err)
	}
	if err := atomicfile.Write(path, []byte("second"), options); !errors.Is(err, fs.ErrExist) {
		t.Errorf("got %v, want fs.ErrExist", err)
	}
	requireOnly(t, path, "first")
}

func TestFailedWriteLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "folder")
	if err := os.Mkdir(path, 0o700); err != nil {
		t.Fatal(err)
	}
	err := atomicfile.Write(path, []byte("new"), atomicfile.Options{Mode: 0o600})
	if entries, _ := os.ReadDir(dir); err == nil || len(entries) != 1 {
		t.Errorf("got %v and %v, want an error and only the folder", err, entries)
	}
}
