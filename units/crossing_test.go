package units

import (
	"strings"
	"testing"
)

func TestDependenciesAcrossGroups(t *testing.T) {
	t.Parallel()
	root := writeTree(t, map[string]string{
		"db.service": "[Unit]\nRequires=cache.service\n", "cache.service": "[Unit]\n", "alias.service": "-> db.service",
		"proxy.service": "[Unit]\nBindsTo=db.service\n", "app.service": "[Unit]\nWants=proxy.service\n",
		"files.service": "[Unit]\nRequiresMountsFor=/srv/data/files\n", "srv-data.mount": "[Mount]\n",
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
