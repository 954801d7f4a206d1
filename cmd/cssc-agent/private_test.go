package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestFilesBecomePrivateOnce(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	set := func(name string, mode fs.FileMode) {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, mode), os.Chmod(path, mode)); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(modes map[string]fs.FileMode) {
		t.Helper()
		if err := protectNewFiles(dir); err != nil {
			t.Fatal(err)
		}
		for name, want := range modes {
			if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Mode().Perm() != want {
				t.Errorf("%s: %v, %v; want the mode %v", name, info, err, want)
			}
		}
	}
	expect(nil) // the agent starts before there is a file
	set("cssc.toml", 0o644)
	set("cssc.toml.edited-1", 0o644)
	set("conf.d/team.toml", 0o640)
	expect(map[string]fs.FileMode{"cssc.toml": 0o600, "cssc.toml.edited-1": 0o600, "conf.d/team.toml": 0o640})
	set("cssc.toml", 0o644)
	set("conf.d/new.toml", 0o644)
	expect(map[string]fs.FileMode{"cssc.toml": 0o644, "conf.d/new.toml": 0o600})
}
