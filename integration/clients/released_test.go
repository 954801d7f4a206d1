//go:build integration

package clients_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/fixture"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestReleasedExamplesStayHealthy runs the examples of the last release, as that release builds them, through a boot, a crash and a
// switchover. The porters in C and Python use today's libraries, as after an upgrade of the packages.
func TestReleasedExamplesStayHealthy(t *testing.T) {
	t.Parallel()
	p := newPorters(t, 2, lab.WithPython)
	pair := fixture.BuildReleasedExamples(t, lab.LastRelease).Install(t, p.Cluster)
	n1, n2 := p.Members()[0], p.Members()[1]
	p.Boot(t)
	p.waitLog(n1, 1, "init 0 master 1 done", "init last master 1 done")
	p.waitLog(n2, 0, "init 0 vice 1 done", "init last vice 1 done")
	p.waitSettled(n1, n2)
	p.waitHealthy()
	pair.WaitEntries("boot")

	n1.Run(t, "cssc", "switchover", "--yes")
	p.waitLog(n2, 2, "promote 0 master 2 done", "promote last master 2 done")
	p.waitLog(n1, 0, "demote 0 master 1 done", "promote 0 vice 2 done", "promote last vice 2 done")
	pair.WaitEntries("switchover")
	p.waitHealthy()

	p.kill(n2)
	killProcess(pair, n2, "tally.service")
	p.waitLog(n2, 2, "catch-up init 0 master 2 done", "catch-up init last master 2 done",
		"catch-up promote 0 master 2 done", "catch-up promote last master 2 done")
	pair.WaitEntries("restart")
	p.waitHealthy()
}
