package main

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func TestARelinkCutsTheOldLinkAndForgetsNoMember(t *testing.T) {
	const (
		restart = stopUnit + "; " + startUnit
		cut     = stopUnit + "; " + cutting + "; " + startUnit
		old     = "127.0.0.2:7789"
	)
	third := changed(func(s *levels.Status) {
		s.Nodes = append(s.Nodes, levels.NodeView{Node: "n3", Eligible: true, Address: "127.0.0.3"})
	})
	renamed := changed(func(s *levels.Status) { s.Nodes[1].Node = "n3" })
	for name, c := range map[string]struct {
		members, kernel, flags  string
		change                  func(*node)
		want, peer, remote, err string
	}{
		"a new port":        {"n1 n2", primaryInSync, "--port 7000", third, cut, "n2", "127.0.0.2:7000", ""},
		"new addresses":     {"n1", primaryAlone, "--address 127.0.0.1 --peer-address 127.0.0.9", nil, restart, "n2", "127.0.0.9:7789", ""},
		"a new peer":        {"n1", primaryAlone, "--peer n3", third, restart, "n3", "127.0.0.3:7789", ""},
		"a renamed peer":    {"n1", primaryAlone, "", renamed, restart, "n3", old, ""},
		"a member":          {"n1 n2", primaryInSync, "--peer n3", third, "", "n2", old, "n2 is still in sync"},
		"a link that stays": {"n1 n2", primaryInSync, "--port 7000", failing("drbdsetup disconnect"), cut, "n2", old, "it is broken"},
		"a unit that stays": {"n1 n2", primaryInSync, "--port 7000", failing("systemctl stop"), restart, "n2", old, "it is broken"},
	} {
		t.Run(name, func(t *testing.T) {
			n := newCluster(t, "n1", c.members)
			r := n.setUp(c.kernel)
			n.prepare(c.change)
			_, err := n.run(relinkCommand(), "data "+c.flags)
			n.wantError(err, c.err)
			n.wantChanges(c.want)
			n.wantText(n.read(r.name.configPath()), `peer = "`+c.peer+`"`)
			n.wantText(n.read(r.path()), "address ipv4 "+c.remote+";")
		})
	}
}
