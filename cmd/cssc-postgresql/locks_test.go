package main

import (
	"context"
	"net"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cssc-ha/cssc/internal/linux/process"
)

// spawnIdle starts a process whose title can be read.
func (n *testNode) spawnIdle(title string) *child {
	c := n.spawn(title, "echo")
	n.await("an idle process", func() bool { return !process.IsAtWork(c.pid) })

	return c
}

func TestLoginThatWaitsForALockIsGivenUpAndNotRepeated(t *testing.T) {
	forEach(t, map[string]bool{
		"postgres shop [local] startup waiting": true, "postgres shop [local] authentication waiting": true,
		"postgres shop [local] startup": false, "postgres other [local] startup waiting": false,
	}, func(n *testNode, want bool) {
		n.lockedLogins = new(sync.Map)
		n.HangTimeout = looksPerTimeout * time.Millisecond
		n.writeLockFile(0, "ready")
		n.touch(n.root + "/n1/")
		silent, err := net.Listen("unix", n.root+"/n1/.s.PGSQL.5432")
		n.must(err)
		backend := n.spawnIdle("postgres: " + n.caseName())
		n.setUnit(backend.pid)
		ctx, cancel := context.WithTimeout(n.t.Context(), map[bool]time.Duration{true: patience, false: 20 * time.Millisecond}[want])
		defer cancel()
		_, err = n.askDatabase(ctx, "shop", "")
		n.expect("is locked", isLocked(err), want)
		n.must(silent.Close())
		n.setUnit()
		n.listen("n1")
		_, err = n.askDatabase(n.t.Context(), "shop", "")
		n.expect("is still locked", isLocked(err), want)
		backend.end()
		_, err = n.askDatabase(n.t.Context(), "shop", "")
		n.must(err)
	})
}

func TestOnlyWaitsForAStandbyCountDuringALock(t *testing.T) {
	const sender = "postgres: walsender cssc host(5) streaming 0/1"
	type testCase struct {
		title   string
		waitFor []string
		want    time.Duration
	}
	forEach(t, map[string]testCase{
		"a commit": {"postgres: app shop COMMIT waiting for 0/1A", nil, 2 * time.Second}, "a lock": {"postgres: app SELECT waiting", nil, 0},
		"all standbys": {sender, []string{"n2"}, 0}, "a missing standby": {sender, []string{"n2", "n3"}, 2 * time.Second},
	}, func(n *testNode, c testCase) {
		n.process = &os.Process{Pid: os.Getpid()}
		n.settings.WaitFor = c.waitFor
		n.setUnit(n.spawnIdle(c.title).pid)
		synctest.Test(n.t, func(*testing.T) {
			n.expect("the first wait", n.longestWait(), time.Duration(0))
			pass(time.Second)
			n.longestWait()
			pass(time.Second)
			n.expect("the wait", n.longestWait(), c.want)
		})
		n.setUnit()
		n.settings.WaitFor = nil
		n.expect("the waits after their end", []any{n.longestWait(), len(n.waits)}, []any{time.Duration(0), 0})
	})
}
