//go:build integration && trials

package groups_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialGroupNoticesTheEndOfFiles
//
// Goal: the whole agent restarts if a named group is the first to find that it can open no more files. That group fails over, and the
// default group keeps its service.
// Method: n1 is master of both. Its agent gets the limit after the default group's first test of the disk, a minute before the next.
func TestTrialGroupNoticesTheEndOfFiles(t *testing.T) {
	t.Parallel()
	const agent = "$(systemctl show -P MainPID cssc-agent)"
	c, nodes := newCluster(t, 3)
	n1 := nodes[0]
	c.apply(n1, 0, strings.Replace(twoGroups, `"n2"`, `"n1"`, 1))
	c.awaitPlace("db", "n1")
	c.awaitWhole()
	harness.AwaitSuccess(t, n1, "test $(ps -o etimes= -p "+agent+") -gt 7")
	c.run(n1, 0, "echo "+agent+" >/run/old-agent && prlimit --nofile=3:3 -p "+agent+" && systemctl kill -s KILL once@db")
	lab.Eventually(t, 15*time.Second, "the end of the agent", func() error {
		if _, code, err := n1.Exec("sh", "-c", "test -e /proc/$(cat /run/old-agent)"); err != nil || code == 0 {
			return errors.Join(err, errors.New("it still runs"))
		}

		return nil
	})
	harness.AwaitSuccess(t, n1, "test $(wc -l </lab/db.starts) = 2")
	c.awaitWhole()
	c.requireStarts("web", "n1")
}
