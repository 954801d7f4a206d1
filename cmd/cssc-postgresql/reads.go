package main

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// testScript changes the time of a directory, prints the name of one file below it, and reads a block of that.
const testScript = `touch -c "$0"; exec find "$0" -name lost+found -prune -o -type f -size +7k -print ` +
	`\( -exec dd if={} of=/dev/null iflag=direct,noatime bs=8k count=1 status=none \; , -quit \)`

// readTest shows whether the file systems of the data answer and take writes. A heartbeat does not, because it writes only to the log.
// It is safe for concurrent use.
type readTest struct {
	isRunning atomic.Bool
	// doubtedAt is the start of the first test since the last success, or nil.
	doubtedAt atomic.Pointer[time.Time]
	endedAt   atomic.Pointer[time.Time]
	// isReadOnly has the last result of each directory. Only a write shows that, because ext4 no longer sets the flag after an error.
	isReadOnly sync.Map
}

// refusal describes a directory that takes no writes, or is empty.
func (t *readTest) refusal(directory string) string {
	if is, _ := t.isReadOnly.Load(directory); is != true {
		return ""
	}

	return readOnlyText(directory)
}

// testReads begins a test if one is due, and returns for how long the tests have not succeeded.
func (s *server) testReads(ctx context.Context) time.Duration {
	test := s.readTest
	if last := test.endedAt.Load(); (last == nil || time.Since(*last) >= fileCheckInterval) && test.isRunning.CompareAndSwap(false, true) {
		test.doubtedAt.CompareAndSwap(nil, new(time.Now()))
		go func() {
			defer test.isRunning.Store(false)
			if s.canRead(context.WithoutCancel(ctx), test) {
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
func (i *installation) canRead(ctx context.Context, test *readTest) bool {
	results := map[uint64]string{}
	for _, directory := range i.directories() {
		var info unix.Stat_t
		if unix.Stat(directory, &info) != nil {
			continue // checkStorage reports a missing one
		}
		device := uint64(info.Dev) //nolint:unconvert // it has 32 bits on some processors
		if results[device] == "" {
			text, _ := i.owner.command(ctx, "/bin/sh", "-c", testScript, directory+"/").CombinedOutput()
			results[device] = string(text)
		}
		if strings.Contains(results[device], "Input/output error") { // the file may also be gone, or the file system lack direct reads
			return false
		}
		test.isReadOnly.Store(directory, strings.Contains(results[device], "Read-only file system"))
	}

	return true
}
