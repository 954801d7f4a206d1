package units

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

func TestDependenciesAcrossGroups(t *testing.T) {
	t.Parallel()
	root := writeTree(t, map[string]string{
		"db.service": "[Unit]\nRequires=cache.service\n", "cache.service": "[Unit]\n", "alias.service": "-> db.service",
		"proxy.service": "[Unit]\nBindsTo=db.service\n", "app.service": "[Unit]\nWants=proxy.service\n",
		"files.service": "[Unit]\nRequiresMountsFor=/srv/data/files\n", "srv-data.mount": "[Unit]\nAfter=cssc-drbd@data.service\n",
		"ordered.service": "[Unit]\nAfter=db.service\n",
		"/etc/systemd/system/cssc-master-0@disk.target.wants/srv-data.mount": "-> /usr/lib/systemd/system/srv-data.mount",
	})
	listed := Listed{Foreign: map[string]string{"alias.service": "db"}}
	files := listed.open(root, searchPath())
	for unit, want := range map[string]string{
		"db.service":      "it is in the group db already",
		"app.service":     "it depends on db.service of the group db",
		"cache.service":   "db.service of the group db depends on it",
		"files.service":   "it depends on srv-data.mount of the group disk",
		"ordered.service": "",
	} {
		if got := files.crossing(unit, listed.foreignUnits(files)); !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", unit, got, want)
		}
	}
}

func TestNamedGroupRunsOnlyListedUnits(t *testing.T) {
	t.Parallel()
	files := map[string]string{"job.service": "[Service]\n", "alias.service": "-> listed.service"}
	for unit, target := range map[string]string{
		"own.service": "master@db", "reader.service": "vice-1@db", "job.timer": "master-2@db", "other.mount": "master-0@db",
		"listed.service": "master@db", "stopped.service": "master@db", "srv.mount": "master-0@db", "cssc-postgresql.service": "master-0@db",
		"hook.service": "promote-1@db", "web.service": "master", "of-default.service": "master@db", "of-db.service": "master",
	} {
		files[unit] = "[Unit]\n"
		files["/etc/systemd/system/cssc-"+target+".target.wants/"+unit] = "-> /usr/lib/systemd/system/" + unit
	}
	files["srv.mount"] += "After=cssc-drbd@data.service\n"
	files["/etc/systemd/system/cssc-mine.service"] = "[Unit]\n"
	files["/etc/systemd/system/cssc-master@db.target.requires/cssc-mine.service"] = "-> ../cssc-mine.service"
	root := writeTree(t, files)
	ofDB := Listed{
		Group: "db", Entries: []serviceunit.Entry{{Unit: "alias.service", Target: levels.PlainTarget("master")}},
		Stopped: []string{"stopped.service"}, Foreign: map[string]string{"of-default.service": ""},
	}.Scan(root)
	ofDefault := Listed{Foreign: map[string]string{"of-db.service": "db"}}.Scan(root)
	if text := describeUnlisted("reader.service", ofDB.unlisted()["reader.service"]); !strings.Contains(text, "db --role vice --level 1;") {
		t.Errorf("the advice changes the target: %s", text)
	}
	if ofDB.UnlistedConditions()["job.service.d/"+unlistedDropIn] == "" {
		t.Error("the service of an unlisted timer may start")
	}
	for want, got := range map[string][]string{
		"cssc-mine.service job.timer other.mount own.service reader.service":            sortedUnits(ofDB.unlisted()),
		"cssc-postgresql.service hook.service listed.service srv.mount stopped.service": allUnits(ofDB.Wanted),
		"":                                       sortedUnits(ofDefault.unlisted()),
		"web.service":                            allUnits(ofDefault.Wanted),
		"cssc-master.target.wants/of-db.service": ofDefault.IgnoredLinks(),
	} {
		if strings.Join(got, " ") != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestDropInOfATargetCountsLikeALink(t *testing.T) {
	t.Parallel()
	const dropIn = "cssc-master@db.target.d/own.conf"
	root := writeTree(t, map[string]string{
		"web.service": "[Unit]\n", "own.service": "[Unit]\n",
		"/etc/systemd/system/cssc-vice@.target.wants/linked.service": "-> /usr/lib/systemd/system/linked.service",
		"/etc/systemd/system/cssc-master@.target.d/own.conf": "[Unit]\nWants=web.service \\\n cssc-x.service\n" +
			"Requires=own.service x@%i.service\nAfter=web.service\n",
	})
	ofDB := Listed{Group: "db", Foreign: map[string]string{"web.service": ""}}.Scan(root)
	if got := ofDB.Replacements()[dropIn]; !strings.HasSuffix(got, "\n[Unit]\nWants=cssc-x.service\nRequires=\nAfter=web.service\n") {
		t.Errorf("the copy is %q", got)
	}
	if got := strings.Join(ofDB.IgnoredLinks(), " "); got != "cssc-vice@db.target.wants/linked.service" {
		t.Errorf("the masks are %q", got)
	}
	if ofDB.UnlistedConditions()["own.service.d/"+unlistedDropIn] != "" {
		t.Error("a dependency cannot start for other units")
	}
	if got := RoleConditions(ofDB)["web.service.d/"+roleDropIn]; got != "" {
		t.Errorf("web gets a condition of db: %s", got)
	}
}

func TestUnitsOfANamedGroup(t *testing.T) {
	t.Parallel()
	root := writeTree(t, map[string]string{
		"counter.service": "[Service]\nEnvironmentFile=/run/cssc/role.env\n", "plain.service": "[Service]\n",
	})
	target := levels.RoleTarget(levels.RoleMaster, 3)
	entries := []serviceunit.Entry{{Unit: "counter.service", Target: target}, {Unit: "plain.service", Target: target}}
	installed := Listed{Group: "db", Entries: entries}.Scan(root)
	for name, text := range installed.GenerateGroupVariable() {
		if strings.Contains(text, "EnvironmentFile=/run/cssc/groups/db/role.env\n") != strings.HasPrefix(name, "counter") {
			t.Errorf("%s:\n%s", name, text)
		}
	}
	files := Generate(LevelRangesOf(machine.DefaultConfig("")), installed).Files
	if files["cssc-master-2@db.target"] == "" || !strings.Contains(files["cssc-agent-order.target"], "cssc-master-3@db.target") {
		t.Error("an empty level has no file, or one with members is not loaded")
	}
	for name, text := range files {
		if strings.Contains(text, "cssc-master-2@db.target") {
			t.Errorf("%s makes systemd load an empty level", name)
		}
	}
}
