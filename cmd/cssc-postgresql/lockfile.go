package main

import (
	"bytes"
	"io"
	"os"
	"strconv"
	"strings"
	"time"
)

const (
	lockFileName = "postmaster.pid"
	// socketLine has the directory of the socket. statusLine is written when the configuration is accepted, before the recovery.
	socketLine = 4
	statusLine = 7

	lockFileInterval = 2 * time.Millisecond
)

func lineOf(text []byte, index int) string {
	if lines := bytes.Split(text, []byte("\n")); index < len(lines) {
		return strings.TrimSpace(string(lines[index]))
	}

	return ""
}

// lockFileLine returns a line of postmaster.pid, counted from 0, or "".
func (i *installation) lockFileLine(index int) string {
	return lineOf(i.readFile(lockFileName), index)
}

// runningServer returns the process of a server on the data directory, or 0. After a boot, the lock file may name any process.
func (i *installation) runningServer() int {
	pid, _ := strconv.Atoi(i.lockFileLine(0))
	pid = max(pid, -pid) // that of the single-user mode is negative
	working, err := os.Stat("/proc/" + strconv.Itoa(pid) + "/cwd")
	data, dataErr := os.Stat(i.DataDirectory)
	if err != nil || dataErr != nil || !os.SameFile(working, data) {
		return 0
	}

	return pid
}

// disownLockFile returns the environment with which postgres ignores the lock file of a crashed server, whose process ID may have
// been reused. It still refuses to start beside backends of that server. An empty file, which it never ignores, is deleted.
func (i *installation) disownLockFile() (environment []string, err error) {
	if i.runningServer() != 0 {
		return nil, nil
	}
	if pid, err := strconv.Atoi(i.lockFileLine(0)); err == nil {
		return []string{"PG_GRANDPARENT_PID=" + strconv.Itoa(max(pid, -pid))}, nil
	}

	return nil, i.owner.do(func() error { return os.RemoveAll(i.path(lockFileName)) })
}

// awaitEnd waits until a server has ended, and reports whether it had begun its recovery. Only the lock file tells that in every
// language and with every log destination. The server deletes it at its end, so this keeps it open.
func (i *installation) awaitEnd(pid int, ended <-chan struct{}) (hasBegunRecovery bool) {
	for {
		if file, err := i.openFile(lockFileName); err == nil {
			line := func(index int) string {
				text, _ := io.ReadAll(io.NewSectionReader(file, 0, int64(os.Getpagesize())))

				return lineOf(text, index)
			}
			isOwn := line(0) == strconv.Itoa(pid)
			if isOwn {
				<-ended
				hasBegunRecovery = line(statusLine) != ""
			}
			_ = file.Close()
			if isOwn {
				return hasBegunRecovery
			}
		}
		select {
		case <-ended:
			return false
		case <-time.After(lockFileInterval):
		}
	}
}
