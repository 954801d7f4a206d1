package main

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

func TestARemovalKeepsTheDataAndEndsOnTheMaster(t *testing.T) {
	const (
		ending    = "systemctl stop srv.mount; " + stopping
		disabling = ending + "; systemctl disable --no-reload srv.mount cssc-drbd@data.service"
		reloading = disabling + "; agent Reload"
	)
	listed := func(n *node) {
		n.write(rootDir+names.ConfigDir+"/"+names.DropInName+"/mount.toml", "[[service]]\nunit = '"+n.config.mountUnit()+"'\n")
	}
	stopAgent := func(n *node) {
		_, err := n.agent.conn.ReleaseName(names.Bus)
		n.must(err)
	}
	for name, c := range map[string]struct {
		master    levels.NodeID
		members   string
		change    func(*node)
		want, err string
	}{
		"a standby":            {"n2", "n1 n2", nil, reloading, ""},
		"a listed mount":       {"n2", "n1 n2", listed, "cssc service remove --yes -- srv.mount; " + reloading, ""},
		"a removed node":       {"n1", "n1", stopAgent, disabling, ""},
		"the master":           {"n1", "n1", nil, reloading + "; agent DeleteInSync drbd-data 7", ""},
		"the master too early": {"n1", "n1 n2", nil, "", "remove the disk there first"},
		"a busy device":        {"n1", "n1", failing("drbdsetup down"), ending, "it is broken"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newCluster(t, c.master, c.members)
			r := n.setUp(secondaryAlone)
			n.must(n.config.save(testMinor))
			n.isProtected = true
			n.fill("/dev/disk")
			n.prepare(c.change)
			said, err := n.run(removeCommand(), "data")
			n.wantError(err, c.err)
			n.wantChanges(c.want)
			n.wantFilled("/dev/disk", true)
			for _, path := range []string{n.config.mountUnitPath(), r.name.dropInPath(), r.name.configPath()} {
				if mayExist(path) != (c.err != "") {
					t.Errorf("%s exists: %t", path, mayExist(path))
				}
			}
			if strings.Contains(said, "wipefs") != strings.Contains(c.want, "DeleteInSync") || n.isProtected != (c.err != "") {
				t.Errorf("it says %q, and the mount point is protected: %t", said, n.isProtected)
			}
		})
	}
}
