package units

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

const etcUnits = systemFolder + "/"

func listedForMaster(units ...string) (l Listed) {
	for _, unit := range units {
		l.Entries = append(l.Entries, serviceunit.Entry{Unit: unit, Target: levels.RoleTarget(levels.RoleMaster, levels.Last)})
	}

	return l
}

// enabledTree has a unit of each kind, enabled in the usual way.
func enabledTree(t *testing.T, more map[string]string) string {
	t.Helper()
	files := map[string]string{
		"web.service": "[Service]", "db@.service": "[Service]", "ssh.service": "[Service]", "other.service": "[Service]",
		"job.timer": "[Timer]", "job.service": "[Service]", "api.socket": "[Socket]", "api.service": "[Service]", "srv.mount": "[Mount]",

		etcUnits + "sshd.service":                          "-> /usr/lib/systemd/system/ssh.service",
		etcUnits + "multi-user.target.wants/web.service":   "-> x",
		etcUnits + "multi-user.target.wants/db@a.service":  "-> x",
		etcUnits + "multi-user.target.wants/db@b.service":  "-> x",
		etcUnits + "multi-user.target.wants/ssh.service":   "-> x",
		etcUnits + "multi-user.target.wants/other.service": "-> x",
		etcUnits + "local-fs.target.requires/srv.mount":    "-> x",
		"timers.target.wants/job.timer":                    "-> x",
		"sockets.target.wants/api.socket":                  "-> x",
	}
	maps.Copy(files, more)

	return writeTree(t, files)
}

// TestListedUnitsAreAttached checks members, masks and conditions for each kind of unit.
func TestListedUnitsAreAttached(t *testing.T) {
	t.Parallel()
	root := enabledTree(t, nil)
	listed := listedForMaster("web.service", "db@a.service", "sshd.service", "ssh.service", "job.timer", "api.socket", "srv.mount")
	files, masks := listed.Generate(root)
	members := namesIn(files["cssc-master-last.target.d/"+serviceDropIn], "Wants")
	if want := []string{"web.service", "db@a.service", "ssh.service", "job.timer", "api.socket", "srv.mount"}; !slices.Equal(members, want) {
		t.Errorf("members %q, want %q", members, want)
	}
	want := []string{
		"local-fs.target.requires/srv.mount", "multi-user.target.wants/db@a.service", "multi-user.target.wants/ssh.service",
		"multi-user.target.wants/web.service", "sockets.target.wants/api.socket", "timers.target.wants/job.timer",
	}
	if !slices.Equal(masks, want) {
		t.Errorf("masks %q, want %q", masks, want)
	}
	conditions := RoleConditions(listed.Scan(root))
	for _, unit := range append(members, "job.service", "api.service") {
		if conditions[unit+".d/"+roleDropIn] == "" {
			t.Errorf("%s has no condition on the role", unit)
		}
	}
	if findings := listed.CheckGraph(root, defaultLevelRanges()); len(findings) > 0 {
		t.Errorf("findings: %v", findings)
	}
}

// TestFindingsOfListedUnits checks the advice about each mistake, and that a witness needs no unit.
func TestFindingsOfListedUnits(t *testing.T) {
	t.Parallel()
	root := enabledTree(t, map[string]string{
		etcUnits + "db@a.service": "-> /dev/null", etcUnits + "cssc-ready.target.wants/web.service": "-> x",
		etcUnits + "cssc-master.target.wants/ssh.service": "-> x",
	})
	listed := listedForMaster("none.service", "db@a.service", "web.service", "api.service", "ssh.service")
	want := []string{
		"double: api.service: api.socket starts it on demand, whatever its level; run: cssc service add api.socket --role master",
		"double: web.service: it is also attached to ready, which its [[service]] does not name; run: cssc detach web.service",
		"missing: db@a.service: a [[service]] lists it, but it is masked; run: systemctl unmask db@a.service",
		"missing: none.service: a [[service]] lists it, but there is no such unit; install it, or find its name: systemctl list-unit-files",
	}
	if got := fmt.Sprint(listed.CheckGraph(root, defaultLevelRanges())); got != fmt.Sprint(want) {
		t.Errorf("got %s, want %s", got, want)
	}
	listed.IsWitness = true
	if got := fmt.Sprint(listed.CheckGraph(root, defaultLevelRanges())); got != fmt.Sprint(want[:2]) {
		t.Errorf("on a witness: got %s, want %s", got, want[:2])
	}
}

// TestOutputForListedUnitsIsNoInput checks that the generator's files count neither as those of another generator, nor as a
// reason for cssc attach to leave a link, which would start the unit once it is no longer listed.
func TestOutputForListedUnitsIsNoInput(t *testing.T) {
	t.Parallel()
	listed, output := listedForMaster("web.service"), map[string]string{"/run/cssc/config.json": ""}
	files, masks := listed.Generate(enabledTree(t, nil))
	for name, text := range files {
		output[filepath.Join(normalOutput, name)] = text
	}
	for _, name := range masks {
		output[filepath.Join(earlyOutput, name)] = "-> " + os.DevNull
	}
	root := enabledTree(t, output)
	if got := activeListed(root, ""); !slices.Equal(got.Entries, listed.Entries) {
		t.Errorf("active: got %v, want %v", got, listed)
	}
	if isNew, err := (RoleFiles{Root: root, RunDir: filepath.Join(root, names.RunDir)}).RecordGenerated(); isNew || err != nil {
		t.Errorf("RecordGenerated = %v, %v; want no member of another generator", isNew, err)
	}
	if !(Listed{}).open(root, loadPath()).enabledUnits()["web.service"] {
		t.Error("web.service does not count as enabled")
	}
	attacher := Attacher{Root: root}
	if err := attacher.Detach(t.Context(), "web"); err == nil || !strings.HasSuffix(err.Error(), "run: cssc service remove web.service") {
		t.Errorf("Detach = %v, want the command that removes the service", err)
	}
	if err := attacher.takeOver("web.service", attachment{}); err != nil || exists(filepath.Join(root, etcUnits, masks[0])) {
		t.Errorf("takeOver = %v, want it to remove %s", err, masks[0])
	}
}
