package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
)

func TestOnlyTheToolOfTheMoveIsRetired(t *testing.T) {
	t.Parallel()
	for record, want := range map[string]string{
		`damaged`: "",
		`{"tool":"keepalived","found":[{"name":"snap.service"}]}`: "keepalived snap",
		`{"tool":"pacemaker"}`: "corosync-qdevice corosync pacemaker sbd",
	} {
		root, out := t.TempDir(), t.TempDir()
		dir := filepath.Join(root, names.StateDir)
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, names.MigrationName), []byte(record), 0o600)); err != nil {
			t.Fatal(err)
		}
		run([]string{out, out, out}, root, io.Discard)
		const suffix = ".service.d/zz-cssc-retired.conf"
		found, _ := filepath.Glob(out + "/*" + suffix)
		found = lists.Map(found, func(path string) string { return filepath.Base(strings.TrimSuffix(path, suffix)) })
		if got := strings.Join(found, " "); got != want {
			t.Errorf("%s: got %q, want %q", record, got, want)
		}
	}
}
