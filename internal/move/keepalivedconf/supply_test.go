package keepalivedconf

import (
	"crypto/rand"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// collect writes files, in which DIR is their directory, and returns what an agent's peer gets of the file main.
func collect(t *testing.T, files map[string]string) (_ Supply, dir string) {
	t.Helper()
	dir = t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(strings.ReplaceAll(text, "DIR", dir)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600); err != nil {
		t.Fatal(err)
	}
	supply, err := Unpack(Collect(filepath.Join(dir, "main")).Pack())
	if err != nil {
		t.Fatal(err)
	}

	return supply, dir
}

func TestLinesHaveIncludesAndNoPassword(t *testing.T) {
	t.Parallel()
	supply, _ := collect(t, map[string]string{
		"main":   "# hunter2\n$SECRET=hunter2\ninclude *.conf\nauth_pass $SECRET\nrouter_id caf\xe9",
		"a.conf": "authentication { auth_type PASS; auth_pass hunter2}\nauth_pass \"hunter2 hunter2\"\nauth_pass a}hunter2",
	})
	var got []string
	for _, line := range supply.Config.Lines {
		got = append(got, filepath.Base(line.File)+": "+string(line.Text))
	}
	want := []string{
		"a.conf: authentication { auth_type PASS; auth_pass hidden}", `a.conf: auth_pass "hidden"`, "a.conf: auth_pass hidden",
		"main: auth_pass hidden", "main: router_id caf\xe9",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyScriptsAreSupplied(t *testing.T) {
	t.Parallel()
	supply, dir := collect(t, map[string]string{
		"main": "vrrp_script a { script \"DIR/check --key DIR/key\" }\nnotify \"/bin/bash DIR/sourced\"\n" +
			"notify_stop \"timeout 3 DIR/wrapped\"\nnotify_fault DIR/program\n" +
			"notify_backup DIR/pipe\nnotify_master DIR/missing\nrouter_id DIR/other",
		"check": "true", "key": "secret", "sourced": "true", "wrapped": "#!/bin/sh", "program": "\x7fELF\x00", "other": "#!/bin/sh",
	})
	want := []string{dir + "/check", dir + "/sourced", dir + "/wrapped"}
	if got := slices.Sorted(maps.Keys(supply.Config.Scripts)); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSupplyNamesItsProblem(t *testing.T) {
	t.Parallel()
	var large strings.Builder
	for range 20_000 {
		large.WriteString(rand.Text() + "\n")
	}
	for want, text := range map[string]string{
		"gone: no such file": "include gone", "too large": large.String(), "includes itself": "include main",
	} {
		if supply, _ := collect(t, map[string]string{"main": text}); supply.Config != nil || !strings.Contains(supply.Problem, want) {
			t.Errorf("got the problem %q, want %q", supply.Problem, want)
		}
	}
	for _, files := range []map[string]string{nil, {"main": ""}} {
		if supply, _ := collect(t, files); supply != (Supply{}) {
			t.Errorf("got %v for a node without a configuration", supply)
		}
	}
}
