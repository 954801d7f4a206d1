package units

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// TestEveryStarterOfMemberIsFound starts a database of the master in each way that systemd knows.
func TestEveryStarterOfMemberIsFound(t *testing.T) {
	t.Parallel()
	const (
		etc   = "/etc/systemd/system/"
		self  = "cssc attach db.service --role master --level 3"
		edit  = "remove db.service there: systemctl edit --full "
		rules = "/usr/lib/udev/rules.d/90-x.rules"
	)
	booted := func(unit string) (link, to string) { return etc + "multi-user.target.wants/" + unit, "-> ../" + unit }
	web, webLink := booted("web.service")
	for _, c := range []struct {
		name  string
		files map[string]string
		want  string
	}{
		{"nothing", nil, ""},
		{"wants", map[string]string{"multi-user.target.wants/db.service": "-> ../db.service"}, "also enabled in multi-user.target, which starts it without waiting for its level; run: " + self},
		{"requires", map[string]string{etc + "x.target.requires/db.service": "-> x"}, "also enabled in x.target"},
		{"upholds", map[string]string{etc + "x.target.upholds/db.service": "-> x"}, "also enabled in x.target"},
		{"generator", map[string]string{"/run/systemd/generator/x.target.wants/db.service": "-> x"}, "also enabled in x.target"},
		{"masked link", map[string]string{"x.target.wants/db.service": "-> x", etc + "x.target.wants/db.service": "-> /dev/null"}, ""},
		{"alias", map[string]string{etc + "x.target.wants/sql.service": "-> x", "sql.service": "-> db.service"}, "also enabled in x.target"},
		{"Requires", map[string]string{"web.service": "[Unit]\nRequires=db.service\n", web: webLink}, "web.service starts it by Requires=, whatever its level; run: cssc attach web.service --role master --level 3"},
		{"Wants", map[string]string{"web.service": "[Unit]\nWants=a.service db.service\n", web: webLink}, "by Wants="},
		{"BindsTo", map[string]string{"web.service": "[Unit]\nBindsTo=db.service\n", web: webLink}, "by BindsTo="},
		{"Upholds", map[string]string{"web.service": "[Unit]\nUpholds=db.service\n", web: webLink}, "by Upholds="},
		{"OnFailure", map[string]string{"web.service": "[Unit]\nOnFailure=db.service\n", web: webLink}, "by OnFailure="},
		{"indirect", map[string]string{"web.service": "[Unit]\nWants=app.service\n", "app.service": "[Unit]\nWants=db.service\n", web: webLink}, "app.service starts it by Wants="},
		{"nothing starts it", map[string]string{"web.service": "[Unit]\nRequires=db.service\n"}, ""},
		{"target", map[string]string{"x.target": "[Unit]\nWants=db.service\n"}, "x.target starts it by Wants=, whatever its level; " + edit + "x.target"},
		{
			"drop-in",
			map[string]string{"x.target": "", etc + "x.target.d/a.conf": "[Unit]\nWants=db.service\n"},
			"remove db.service there: edit /etc/systemd/system/x.target.d/a.conf, then run: systemctl daemon-reload",
		},
		{"member of a later level", map[string]string{"web.service": "[Unit]\nRequires=db.service\n", etc + "cssc-master-4.target.wants/web.service": "-> x"}, ""},
		{"member of every node", map[string]string{"web.service": "[Unit]\nRequires=db.service\n", etc + "cssc-init-4.target.wants/web.service": "-> x"}, "web.service starts it by Requires=, whatever its level; " + edit + "web.service"},
		{"socket", map[string]string{"db.socket": "", etc + "sockets.target.wants/db.socket": "-> x"}, "db.socket starts it on demand, whatever its level; run: cssc attach db.socket --role master --level 3"},
		{"socket of instances", map[string]string{"db.socket": "[Socket]\nAccept=yes\n", etc + "sockets.target.wants/db.socket": "-> x"}, ""},
		{"socket of the level", map[string]string{"db.socket": "", etc + "cssc-master-3.target.wants/db.socket": "-> x"}, ""},
		{"socket that the member starts", map[string]string{"db.socket": "", "db.service": "[Unit]\nRequires=db.socket\n"}, "db.socket starts it on demand"},
		{"socket that stops with the member", map[string]string{"db.socket": "[Unit]\nPartOf=db.service\n", "db.service": "[Unit]\nRequires=db.socket\n"}, ""},
		{"timer", map[string]string{"x.timer": "[Timer]\nUnit=db.service\n", etc + "timers.target.wants/x.timer": "-> x"}, "x.timer starts it on demand"},
		{"path", map[string]string{"db.path": "", etc + "paths.target.wants/db.path": "-> x"}, "db.path starts it on demand"},
		{"D-Bus", map[string]string{"/usr/share/dbus-1/system-services/org.x.service": "[D-BUS Service]\nSystemdService=db.service\n"}, "D-Bus starts it when a program calls org.x, whatever its level; run: " + self},
		{"device", map[string]string{etc + "dev-sdb.device.wants/db.service": "-> x"}, "also enabled in dev-sdb.device"},
		{"udev", map[string]string{rules: `SUBSYSTEM=="block", TAG+="systemd", ENV{SYSTEMD_WANTS}+="a.service db.service"`}, "udev starts it when a device appears, whatever its level; remove SYSTEMD_WANTS from " + rules},
		{"udev, indirect", map[string]string{rules: `ENV{SYSTEMD_WANTS}="web.service"`, "web.service": "[Unit]\nWants=db.service\n"}, "web.service starts it by Wants="},
		{"udev, no start", map[string]string{rules: "# ENV{SYSTEMD_WANTS}=\"db.service\"\nENV{SYSTEMD_WANTS}==\"db.service\", ENV{SYSTEMD_WANTS}+=\"db@$name.service\"\n"}, ""},
		{"udev, replaced rules", map[string]string{rules: `ENV{SYSTEMD_WANTS}="db.service"`, "/etc/udev/rules.d/90-x.rules": "-> /dev/null"}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			files := map[string]string{"db.service": "", etc + "cssc-master-3.target.wants/db.service": "-> x"}
			maps.Copy(files, c.files)
			got := strings.Join(findStarters(writeTree(t, files), "").texts("db.service"), "\n")
			if !strings.Contains(got, c.want) || (got == "") != (c.want == "") || strings.Contains(got, "\n") {
				t.Errorf("got %q, want one text with %q", got, c.want)
			}
		})
	}
}

// TestEveryStarterOfMountIsFound mounts the disk of the master for a path that another unit needs.
func TestEveryStarterOfMountIsFound(t *testing.T) {
	t.Parallel()
	const etc = "/etc/systemd/system/"
	for _, c := range []struct{ name, unit, text, want string }{
		{"automount", "var-lib-db.automount", "", "var-lib-db.automount starts it on demand, whatever its level; run: cssc attach var-lib-db.automount --role master --level 1"},
		{"path", "x.service", "[Unit]\nRequiresMountsFor=/srv /var/lib/db/main\n", "x.service starts it by RequiresMountsFor=, whatever its level; run: cssc attach x.service"},
		{"working directory", "x.service", "[Service]\nWorkingDirectory=-/var/lib/db\n", "by WorkingDirectory="},
		{"state directory", "x.service", "[Service]\nStateDirectory=db:link\n", "by StateDirectory="},
		{"mount below it", "var-lib-db-logs.mount", "[Mount]\nWhere=/var/lib/db/logs\n", "by Where="},
		{"other paths", "x.service", "[Unit]\nRequiresMountsFor=/var/lib /var/lib/db2 %S/db\n[Service]\nWorkingDirectory=~\n", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			root := writeTree(t, map[string]string{
				"var-lib-db.mount": "[Mount]\nWhere=/var/lib/db\n", etc + "cssc-master-1.target.wants/var-lib-db.mount": "-> x",
				c.unit: c.text, etc + "multi-user.target.wants/" + c.unit: "-> x",
			})
			if got := strings.Join(findStarters(root, "").texts("var-lib-db.mount"), "\n"); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// TestDetachRestoresWhatAttachRemoved compares the files before attach and after detach. Package
// integration repeats it with a real systemd.
func TestDetachRestoresWhatAttachRemoved(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-3.target", map[string]*fakeUnit{"a.service": {}, "gen.service": {state: state{loadState: "masked"}}})
	f.target("cssc-shut-0.target", nil)
	const etc = "/etc/systemd/system/"
	root := writeTree(t, map[string]string{
		"a.service": "[Install]\nWantedBy=multi-user.target\n",
		etc + "multi-user.target.wants/a.service":                       "-> /usr/lib/systemd/system/a.service",
		"multi-user.target.wants/a.service":                             "-> ../a.service",
		"/run/systemd/generator/x.service.wants/a.service":              "-> /usr/lib/systemd/system/a.service",
		etc + "multi-user.target.wants/x.service":                       "-> /usr/lib/systemd/system/x.service",
		"/usr/share/dbus-1/system-services/org.x.service":               "[D-BUS Service]\nSystemdService=a.service\n",
		"/usr/local/share/dbus-1/system-services/org.other.service":     "",
		"/usr/lib/systemd/system/sockets.target.wants/unrelated.socket": "-> x",
	})
	before := treeText(t, root)
	a := Attacher{Root: root, Address: f.bus.Address()}
	for _, target := range []levels.Target{level(3), level(3), levels.SequenceTarget(levels.Position{Sequence: levels.Shut})} {
		if warnings, err := a.Attach(limited(t), "a", []levels.Target{target}); err != nil || len(warnings) != 0 {
			t.Errorf("attach: %v, %v", warnings, err)
		}
	}
	text, err := os.ReadFile(root + etc + "a.service.d/50-cssc.conf")
	if want := `[Install]
WantedBy=
RequiredBy=
WantedBy=cssc-init-3.target
WantedBy=cssc-shut-0.target

[X-cssc]
RemovedLink=/etc/systemd/system/multi-user.target.wants/a.service /usr/lib/systemd/system/a.service
AddedFile=/usr/local/share/dbus-1/system-services/org.x.service
AddedFile=/etc/systemd/system/x.service.wants/a.service
AddedFile=/etc/systemd/system/multi-user.target.wants/a.service
`; err != nil || !strings.HasSuffix(string(text), want) {
		t.Errorf("drop-in: %s, %v, want %s", text, err, want)
	}
	for unit, targets := range map[string][]levels.Target{
		"none.service": {level(3)}, "gen.service": {level(3)}, "a.service": {level(9)}, "cssc-agent.service": {level(3)}, "x@.service": {level(3)}, "a": nil,
	} {
		if _, err := a.Attach(limited(t), unit, targets); !errors.Is(err, levels.ErrInvalid) || !strings.HasPrefix(err.Error(), "attach ") {
			t.Errorf("%s: got %v, want ErrInvalid", unit, err)
		}
	}
	if err := a.Detach(limited(t), "a.service"); err != nil {
		t.Error(err)
	}
	if after := treeText(t, root); !slices.Equal(after, before) {
		t.Errorf("after detach:\n%s\nbefore attach:\n%s", strings.Join(after, "\n"), strings.Join(before, "\n"))
	}
	if err := a.Detach(limited(t), "a.service"); !errors.Is(err, levels.ErrInvalid) {
		t.Errorf("detach twice: %v", err)
	}
}

// treeText lists the files and links below a directory.
func treeText(t *testing.T, root string) []string {
	t.Helper()
	var out []string
	err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			link, _ := os.Readlink(path)
			out = append(out, strings.TrimPrefix(path, root)+" -> "+link)
		}

		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	return out
}
