package units

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestRoleConditions covers units of one role, of both and of another level as well, what members start, and units that
// never get a condition.
func TestRoleConditions(t *testing.T) {
	t.Parallel()
	etc := "/etc/systemd/system/"
	files := map[string]string{
		"job.timer": "[Timer]\nOnCalendar=daily\nUnit=work.service\n", "web.socket": "[Socket]\nListenStream=80\n",
		"group.target": "[Unit]\nWants=part.service shared.service\n", "part.service": "[Unit]\nPartOf=group.target\n",
		"i@.service": "", "real.service": "", "alias.service": "-> real.service",
	}
	for target, members := range map[string]string{
		"cssc-master-3": "db.service both.service i@x.service alias.service job.timer web.socket group.target srv-data.mount app.slice machine.slice",
		"cssc-master":   "db.service early.service", "cssc-vice-2": "both.service standby.service",
		"cssc-init-1": "early.service clock.service", "cssc-demote-0": "copy.service", "cssc-spare": "idle.service", "multi-user": "db.service",
	} {
		for member := range strings.FieldsSeq(members) {
			files[etc+target+".target.wants/"+member] = "-> ../" + member
			if _, ok := files[member]; !ok && !strings.Contains(member, "@") {
				files[member] = ""
			}
		}
	}
	root := writeTree(t, files)
	got := map[string]string{}
	for path, text := range RoleConditions(Listed{}.Scan(root)) {
		unit, ok := strings.CutSuffix(path, ".d/zz-cssc-role.conf")
		_, condition, found := strings.Cut(text, "\n[Unit]\nCondition")
		if !ok || !found {
			t.Errorf("%s: %s", path, text)
		}
		got[unit] = strings.TrimSpace(condition)
	}
	const master = "PathExists=/run/cssc/role/master\nConditionPathExists=!/run/cssc/demoting"
	want := map[string]string{"both.service": "PathExistsGlob=/run/cssc/role/*", "standby.service": "PathExists=/run/cssc/role/vice"}
	for _, unit := range []string{
		"db.service", "i@x.service", "real.service", "job.timer", "work.service", "web.socket", "web.service", "group.target", "part.service", "srv-data.mount", "app.slice",
	} {
		want[unit] = master
	}
	if !maps.Equal(got, want) {
		t.Errorf("got the conditions %v\nwant %v", got, want)
	}
}

// TestStopConditions covers a stopped unit with what it starts, except for the units that a level still needs.
func TestStopConditions(t *testing.T) {
	t.Parallel()
	root := writeTree(t, map[string]string{
		"db.service": "", "real.service": "", "alias.service": "-> real.service", "i@.service": "",
		"job.timer": "[Timer]\nOnCalendar=daily\n", "job.service": "", "dump.timer": "[Timer]\nOnCalendar=daily\nUnit=db.service\n",
		"web.socket": "[Socket]\nListenStream=80\n", "web.service": "",
		"group.target": "[Unit]\nWants=part.service shared.service\n", "part.service": "[Unit]\nPartOf=group.target\n", "shared.service": "",
		"cssc-master-3.target.wants/db.service": "-> ../db.service", "cssc-master-3.target.wants/web.socket": "-> ../web.socket",
	})
	for stopped, want := range map[string]string{
		"":              "",
		"alias.service": "real.service",
		"i@x.service":   "i@x.service",
		"job.timer":     "job.service job.timer",
		"group.target":  "group.target part.service",
		"dump.timer":    "dump.timer",
		"web.service":   "web.service",
	} {
		var got []string
		for path, text := range StopConditions(Listed{}.Scan(root), strings.Fields(stopped)) {
			got = append(got, strings.TrimSuffix(path, ".d/50-cssc-stopped.conf"))
			if !strings.HasSuffix(text, "\n[Unit]\nConditionPathExists=/run/cssc/cssc-service-start\n") {
				t.Errorf("%s: %s", path, text)
			}
		}
		if slices.Sort(got); strings.Join(got, " ") != want {
			t.Errorf("%q is stopped: conditions for %q, want %q", stopped, got, want)
		}
	}
}

// TestMembersOfOtherGenerators
//
// Goal: a unit of another generator, such as Podman's for Quadlet, gets the order and the condition of its level.
// Method: cssc-generator runs before and after the agent has recorded the unit. A removed unit is forgotten.
func TestMembersOfOtherGenerators(t *testing.T) {
	t.Parallel()
	const link = "/run/systemd/generator/cssc-master-2.target.wants/box.service"
	root := writeTree(t, map[string]string{
		link: "-> ../box.service", "/run/systemd/generator/box.service": "", "/run/cssc/role/": "",
		"/run/systemd/generator/cssc-master.target.d/" + addressDropIn: "[Unit]\nWants=cssc-address@192.0.2.100.service\n",
	})
	files := RoleFiles{RunDir: filepath.Join(root, "run/cssc"), Root: root}
	record := func(want bool) {
		t.Helper()
		if isNew, err := files.RecordGenerated(); isNew != want || err != nil {
			t.Fatalf("RecordGenerated = %v, %v, want %v", isNew, err, want)
		}
	}
	ranges := LevelRangesOf(machine.DefaultConfig("n1"))
	if target := Generate(ranges, Listed{}.Scan(root)).Files["cssc-master-1.target"]; strings.Contains(target, "box.service") {
		t.Errorf("cssc-generator has read the output of another generator:\n%s", target)
	}
	record(true)
	record(false)
	installed := Listed{}.Scan(root)
	generated := Generate(ranges, installed)
	if target := generated.Files["cssc-master-1.target"]; !strings.Contains(target, "Before=box.service") || len(generated.Findings) > 0 {
		t.Errorf("findings %v, target:\n%s\nwant Before=box.service", generated.Findings, target)
	}
	if condition := RoleConditions(installed)["box.service.d/"+roleDropIn]; !strings.Contains(condition, "role/master") {
		t.Errorf("condition %q, want that of the master", condition)
	}
	if members := installed.Wanted["cssc-master.target"]; len(members) > 0 {
		t.Errorf("cssc-generator has its own %v from another generator", members)
	}
	if err := os.Remove(filepath.Join(root, link)); err != nil {
		t.Fatal(err)
	}
	record(false)
	if members := (Listed{}).Scan(root).Wanted["cssc-master-2.target"]; len(members) > 0 {
		t.Errorf("members %v after the unit was removed, want none", members)
	}
}

// TestRoleFiles checks that both methods can be repeated, and that a missing folder is an error only for a new file.
func TestRoleFiles(t *testing.T) {
	t.Parallel()
	files := RoleFiles{RunDir: t.TempDir()}
	if err := files.Set(levels.RoleMaster, false); err != nil {
		t.Errorf("remove a file without its folder: %v", err)
	}
	if err := files.Set(levels.RoleMaster, true); err == nil || !strings.Contains(err.Error(), "systemd starts none of its units") {
		t.Errorf("create a file without its folder: %v", err)
	}
	for range 2 {
		if err := files.Create(); err != nil {
			t.Errorf("Create = %v", err)
		}
	}
	for _, step := range []struct {
		role   levels.Role
		exists bool
		want   []string
	}{
		{levels.RoleMaster, true, []string{"master"}},
		{levels.RoleMaster, true, []string{"master"}},
		{levels.RoleVice, true, []string{"master", "vice"}},
		{levels.RoleMaster, false, []string{"vice"}},
		{levels.RoleMaster, false, []string{"vice"}},
	} {
		if err := files.Set(step.role, step.exists); err != nil {
			t.Error(err)
		}
		paths, err := filepath.Glob(filepath.Join(files.folder(), "*"))
		for i := range paths {
			paths[i] = filepath.Base(paths[i])
		}
		if err != nil || !slices.Equal(paths, step.want) {
			t.Errorf("after %+v: %q, %v", step, paths, err)
		}
	}
}
