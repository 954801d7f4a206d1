package packagelock

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/levels"
)

func TestActivity(t *testing.T) {
	t.Parallel()
	const database, frontend, journal = "var/lib/dpkg/lock", "var/lib/dpkg/lock-frontend", "var/lib/dpkg/tmp.ci/preinst"
	for name, c := range map[string]struct {
		files map[string]bool // whether each is locked
		want  levels.PackageActivity
	}{
		"no package manager":       {nil, levels.PackagesIdle},
		"dpkg was killed":          {map[string]bool{database: false, frontend: false, journal: false}, levels.PackagesIdle},
		"apt asks a question":      {map[string]bool{database: true, frontend: true}, levels.PackagesLocked},
		"between two runs of dpkg": {map[string]bool{database: false, frontend: true}, levels.PackagesLocked},
		"dpkg runs":                {map[string]bool{database: true, frontend: true, journal: false}, levels.PackagesChanging},
		"rpm runs":                 {map[string]bool{"usr/lib/sysimage/rpm/.rpm.lock": true}, levels.PackagesChanging},
	} {
		root := t.TempDir()
		for path, isLocked := range c.files {
			create(t, filepath.Join(root, path), isLocked)
		}
		if got := Activity(root, "db.service"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func create(t *testing.T, path string, isLocked bool) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	file, err := os.Create(path)
	if err == nil {
		_, err = file.WriteString("systemctl stop db\n")
	}
	if err == nil && isLocked {
		err = unix.FcntlFlock(file.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = file.Close() })
}
