package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestEditsAreKeptWithThePermissionsOfTheFile(t *testing.T) {
	t.Parallel()
	files := configFiles{dir: t.TempDir()}
	if err := os.WriteFile(files.main(), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	var paths []string
	for _, text := range []string{"# one\n", "# two\n", "# one\n"} {
		path, err := files.KeepEdit(text)
		if err != nil {
			t.Fatal(err)
		}
		kept, _ := os.ReadFile(path)
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 || string(kept) != text {
			t.Errorf("%s: %q, %v, %v", path, kept, info, err)
		}
		paths = append(paths, path)
	}
	lost, lostErr := files.KeepLost("# lost\n")
	if lostErr != nil || !strings.Contains(lost, "cssc.toml.lost-") {
		t.Errorf("KeepLost = %q, %v", lost, lostErr)
	}
	if got, want := files.KeptEdits(), append(slices.Sorted(slices.Values(paths[:2])), lost); !slices.Equal(got, want) {
		t.Errorf("KeptEdits = %q, want %q", got, want)
	}
}

func TestCheckReplaceChangesNothing(t *testing.T) {
	t.Parallel()
	files := configFiles{dir: t.TempDir()}
	if err := files.CheckReplace("# new\n"); err != nil {
		t.Error(err)
	}
	if entries, _ := os.ReadDir(files.dir); len(entries) > 0 {
		t.Errorf("the check has left %v", entries)
	}
	if err := os.Symlink("managed.toml", files.main()); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]string{files.dir: "does not replace a link", filepath.Join(files.dir, "none"): "cannot be replaced"} {
		if err := (configFiles{dir: dir}).CheckReplace(""); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", dir, err, want)
		}
	}
}

func TestJoinedFileStaysPrivate(t *testing.T) {
	t.Parallel()
	for _, exists := range []bool{false, true} {
		files := configFiles{dir: t.TempDir()}
		var err error
		if exists {
			err = errors.Join(files.Replace(""), os.Chmod(files.main(), 0o644))
		}
		if err = errors.Join(err, files.MakePrivate(), files.Replace("# secret\n")); err != nil || files.mode() != 0o600 {
			t.Errorf("with a former file %v: the mode is %v (%v), want 0600", exists, files.mode(), err)
		}
	}
}
