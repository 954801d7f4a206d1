//go:build integration && trials

package soak_test

import (
	"errors"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// updateFile stands for an upgrade of packages. It fails on a node that still has the address of a group.
const updateFile = `[Service]
Type=oneshot
ExecStart=/bin/sh -c '! ip -o address | grep -F -e ` + databaseAddress + `/ -e ` + proxyAddress + `/'
ExecStart=/bin/sh -c 'echo updated >>/var/lib/updates'
`

// update requires that each node runs the unit once, and reboots while the others run.
func (s *soak) update() {
	s.updates++
	s.command("reboot --rolling --run update.service --no-wait")
	var last *lab.Node
	for waiting := slices.Clone(s.Servers); len(waiting) > 0; {
		last = s.awaitReboot(waiting)
		waiting = slices.DeleteFunc(waiting, func(node *lab.Node) bool { return node == last })
		if got := strings.Count(last.ReadFile(s.t, "/var/lib/updates"), "updated"); got != s.updates {
			s.t.Errorf("%s reboots after %d runs of the unit, want %d", last.Name, got, s.updates)
		}
		s.requireMasters("without "+last.Name, s.groupsOf(last)...)
		last.Boot(s.t)
	}
	harness.AwaitSuccess(s.t, last, `cssc operations | grep rolling-reboot >/run/reboots && ! grep -v ' done *$' /run/reboots`)
}

// awaitReboot returns the first of the nodes that goes down.
func (s *soak) awaitReboot(nodes []*lab.Node) (down *lab.Node) {
	s.t.Helper()
	lab.Eventually(s.t, 3*harness.SettleLimit, "the next reboot", func() error {
		at := slices.IndexFunc(nodes, func(node *lab.Node) bool { return !node.Running() })
		if at < 0 {
			output, _, err := nodes[0].Exec("cssc", "operations")

			return errors.Join(errors.New(output), err)
		}
		down = nodes[at]

		return nil
	})

	return down
}
