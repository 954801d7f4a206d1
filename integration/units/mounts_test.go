//go:build integration

package units_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/units"
)

// TestVerifyFindsTheMountsThatSystemdStarts gives the disks of the master to a level, and compares the units that need a
// path on them: systemd must start a disk with exactly those units that "cssc verify" names.
func TestVerifyFindsTheMountsThatSystemdStarts(t *testing.T) {
	t.Parallel()
	const exec = "\nExecStart=/bin/true\n"
	needy := map[string]string{
		"a.service": "[Unit]\nRequiresMountsFor=/srv/d/x\n[Service]" + exec, "b.service": "[Service]\nWorkingDirectory=/srv/d" + exec,
		"c.service": "[Service]\nRootDirectory=/srv/d" + exec, "d.service": "[Service]\nRootImage=/srv/d/i" + exec,
		"e.service": "[Service]\nStateDirectory=d" + exec, "f.service": "[Service]\nCacheDirectory=d/x" + exec, "g.service": "[Service]\nLogsDirectory=d" + exec,
		"h.service": "[Service]\nConfigurationDirectory=d" + exec, "i.service": "[Service]\nRuntimeDirectory=d" + exec,
		"j.service": "[Service]\nBindPaths=/srv/d:/mnt" + exec, "k.service": "[Service]\nEnvironmentFile=/srv/d/x" + exec,
		"a.socket": "[Socket]\nListenStream=/srv/d/s\n", "b.path": "[Path]\nPathExists=/srv/d/s\n",
		"srv-d-sub.mount": "[Mount]\nWhat=tmpfs\nType=tmpfs\nWhere=/srv/d/sub\n", "srv-e.mount": "[Mount]\nWhat=/srv/d/image\nType=ext4\nWhere=/srv/e\n",
	}
	disks := []string{"/srv/d", "/var/lib/d", "/var/cache/d", "/var/log/d", "/etc/d", "/run/d"}
	for _, suite := range lab.Suites() {
		t.Run(suite, func(t *testing.T) {
			t.Parallel()
			files := map[string]string{}
			for name, text := range needy {
				files[name], files["unused.target.wants/"+name] = text, "-> ../"+name
			}
			for _, disk := range disks {
				name := strings.ReplaceAll(disk[1:], "/", "-") + ".mount"
				files[name], files["cssc-master-1.target.wants/"+name] = "[Mount]\nWhat=tmpfs\nType=tmpfs\nWhere="+disk+"\n", "-> ../"+name
			}
			n := newUnitsNode(t, suite, files)
			n.boot(t)
			findings := fmt.Sprint(units.Listed{}.CheckGraph(n.Root(), units.LevelRangesOf(machine.DefaultConfig("n1"))))
			for name := range needy {
				starts := strings.Contains(n.show(t, name, "Requires")+" "+n.show(t, name, "Wants"), "-d.mount")
				if found := strings.Contains(findings, " "+name+" starts it by "); found != starts {
					t.Errorf("%s: verify names it: %v, systemd starts a disk with it: %v", name, found, starts)
				}
			}
		})
	}
}
