package main

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// readFirstFile makes find print the name of one file, and read a block of it.
const readFirstFile = "-name lost+found -prune -o -type f -size +7k -print " +
	"( -exec dd if={} of=/dev/null iflag=direct,noatime bs=8k count=1 status=none ; , -quit )"

// readTest shows whether the file systems of the tables answer. A heartbeat does not, because it writes only to the log. It is safe for
// concurrent use.
type readTest struct {
	isRunning atomic.Bool
	// doubtedAt is the start of the first test since the last success, or nil.
	doubtedAt atomic.Pointer[time.Time]
	endedAt   atomic.Pointer[time.Time]
}

// testReads begins a test if one is due, and returns for how long the tests have not succeeded.
func (s *server) testReads(ctx context.Context) time.Duration {
	test := s.readTest
	if last := test.endedAt.Load(); (last == nil || time.Since(*last) >= fileCheckInterval) && test.isRunning.CompareAndSwap(false, true) {
		test.doubtedAt.CompareAndSwap(nil, new(time.Now()))
		go func() {
			defer test.isRunning.Store(false)
			if s.canRead(context.WithoutCancel(ctx)) {
				test.doubtedAt.Store(nil)
			}
			test.endedAt.Store(new(time.Now()))
		}()
	}
	if since := test.doubtedAt.Load(); since != nil {
		return time.Since(*since)
	}

	return 0
}

// canRead reads a block from each file system, past the cache. Other processes do it, because one that waits for a dead disk cannot
// end, and this one must. They end with the server.
func (i *installation) canRead(ctx context.Context) bool {
	isTested := map[uint64]bool{}
	for _, directory := range append(tablespaceLinks(i.DataDirectory), i.path("base")) {
		var info unix.Stat_t
		if unix.Stat(directory, &info) != nil || isTested[uint64(info.Dev)] { //nolint:unconvert // it has 32 bits on some processors
			continue // checkStorage reports a missing one
		}
		text, _ := i.owner.command(ctx, "find", append([]string{directory + "/"}, strings.Fields(readFirstFile)...)...).CombinedOutput()
		if strings.Contains(string(text), "Input/output error") { // the file may also be gone, or the file system lack direct reads
			return false
		}
		isTested[uint64(info.Dev)] = len(text) > 0 //nolint:unconvert // see above
	}

	return true
}
