package packagelock

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/cssc-ha/cssc/levels"
)

const (
	database = dpkgDir + "lock"
	frontend = dpkgDir + "lock-frontend"
	rpmLock  = "usr/lib/sysimage/rpm/.rpm.lock"
	// locked is the text of a file that the test locks.
	locked = "locked"
)

type files = map[string]string

func TestStatesOfDpkg(t *testing.T) {
	t.Parallel()
	const journal, status = dpkgDir + "updates/0000", dpkgDir + "status"
	db := func(state string) string { return "Package: db\nStatus: " + state + "\n" }
	reconfigure := func(process, name string) files {
		return files{"proc/7/comm": "dpkg-reconfigur\n", "proc/7/status": process, "proc/7/cmdline": "perl\x00" + name + "\x00"}
	}
	const ofRoot = "Uid:\t0\t0\t0\t0\nNSpid:\t7\n"
	for name, c := range map[string]struct {
		files files
		want  levels.PackageActivity
	}{
		"nothing runs":             {nil, levels.PackagesIdle},
		"rpm is only a tool here":  {files{rpmLock: ""}, levels.PackagesIdle},
		"apt asks a question":      {files{database: locked, frontend: locked}, levels.PackagesLocked},
		"between two runs of dpkg": {files{frontend: locked, status: db("install ok unpacked")}, levels.PackagesLocked},
		"dpkg runs its script":     {files{database: locked, journal: db("install ok half-configured")}, levels.PackagesChanging},
		"its journal was moved":    {files{database: locked, status: db("hold reinstreq half-installed")}, levels.PackagesChanging},
		"dpkg has finished it": {
			files{database: locked, status: db("install ok unpacked"), journal: db("install ok installed")}, levels.PackagesLocked,
		},
		"dpkg removes it":          {files{database: locked, journal: db("deinstall ok half-configured")}, levels.PackagesLocked},
		"dpkg was killed":          {files{database: "", journal: db("install ok half-installed")}, levels.PackagesUnconfigured},
		"its script has failed":    {files{status: db("install ok half-configured")}, levels.PackagesUnconfigured},
		"it is only unpacked":      {files{status: db("install ok unpacked")}, levels.PackagesUnconfigured},
		"another one has failed":   {files{journal: "Package: libc6\nStatus: install ok unpacked\n"}, levels.PackagesIdle},
		"it is reconfigured":       {reconfigure(ofRoot, "db"), levels.PackagesChanging},
		"another is reconfigured":  {reconfigure(ofRoot, "libc6"), levels.PackagesIdle},
		"a user tries that":        {reconfigure("Uid:\t1000\t0\t0\t0\nNSpid:\t7\n", "db"), levels.PackagesIdle},
		"a container reconfigures": {reconfigure("Uid:\t0\t0\t0\t0\nNSpid:\t7\t2\n", "db"), levels.PackagesIdle},
	} {
		root := create(t, t.TempDir(), files{
			status:                   "Package: libc6\nStatus: install ok installed\n\n" + db("install ok installed"),
			dpkgDir + "info/db.list": "/lib/db.service\n",
		})
		if got := Activity(create(t, root, c.files), Unit{Name: "db.service"}); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOnlyTheOwnerCounts(t *testing.T) {
	t.Parallel()
	const open = "\nStatus: install ok half-configured\nArchitecture: amd64\n\n"
	root := create(t, t.TempDir(), files{
		database: locked, "usr/bin/redis-check-rdb": "",
		dpkgDir + "status": "Package: nginx" + open + "Package: vendor\nMulti-Arch: same" + open + "Package: libc6" + open +
			"Package: dash\nEssential: yes" + open + "Package: postgresql-17" + open + "Package: redis-tools" + open,
		dpkgDir + "info/nginx.list":         "/usr/sbin\n/usr/sbin/nginx\n",
		dpkgDir + "info/vendor:amd64.list":  "/lib/systemd/system/shop@.service\n/sbin/old\n",
		dpkgDir + "info/libc6.postinst":     "check='mysql postgresql'\n",
		dpkgDir + "info/dash.list":          "/usr/bin/sh\n",
		dpkgDir + "info/postgresql-17.list": "/usr/lib/postgresql/17/bin/postgres\n",
		dpkgDir + "info/redis-tools.list":   "/usr/bin/redis-check-rdb\n",
	})
	if err := os.Symlink("redis-check-rdb", filepath.Join(root, "usr/bin/redis-server")); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		unit, program string
		isOwned       bool
	}{
		{"nginx.service", "/usr/sbin/nginx", true},
		{"web.service", "/sbin/nginx", true},
		{"web.service", "nginx", true},
		{"old.service", "/usr/sbin/old", true},
		{"shop@1.service", "/opt/shop", true},
		{"cache.service", "/usr/bin/redis-server", true},
		{"postgresql@17-main.service", "/usr/bin/pg_ctlcluster", true},
		{"postgresql@15-main.service", "/usr/bin/pg_ctlcluster", false},
		{"mysql.service", "/usr/sbin/mysqld", false},
		{"script.service", "/bin/sh", false},
	} {
		if got := Activity(root, Unit{Name: c.unit, Programs: []string{c.program}}); (got == levels.PackagesChanging) != c.isOwned {
			t.Errorf("%s with %s: got %q", c.unit, c.program, got)
		}
	}
}

func TestRPMIsJudgedByTheFiles(t *testing.T) {
	t.Parallel()
	before, after := time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	for name, c := range map[string]struct {
		files     files
		startedAt time.Time
		want      levels.PackageActivity
	}{
		"no package manager": {nil, after, levels.PackagesIdle},
		"rpm runs":           {files{rpmLock: locked}, after, levels.PackagesChanging},
		"a new program":      {files{rpmLock: "", "usr/bin/db": ""}, before, levels.PackagesIdle},
		"a new unit file":    {files{rpmLock: "", "usr/lib/systemd/system/db.service": ""}, before, levels.PackagesIdle},
		"the old files":      {files{rpmLock: "", "usr/bin/db": ""}, after, levels.PackagesUnchanged},
	} {
		unit := Unit{Name: "db.service", Programs: []string{"/usr/bin/db"}, StartedAt: c.startedAt}
		if got := Activity(create(t, t.TempDir(), c.files), unit); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	if got := Activity(create(t, t.TempDir(), files{rpmLock: ""})); got != levels.PackagesIdle {
		t.Errorf("without a unit: got %q", got)
	}
}

// create writes files below the root, which it returns.
func create(t *testing.T, root string, texts files) string {
	t.Helper()
	for name, text := range texts {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		file, err := os.Create(path)
		if err == nil {
			_, err = file.WriteString(text)
		}
		if err == nil && text == locked {
			err = unix.FcntlFlock(file.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = file.Close() })
	}

	return root
}
