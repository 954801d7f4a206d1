package process

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Children returns the IDs of the children of this process.
func Children() (pids []int) {
	files, _ := filepath.Glob("/proc/self/task/*/children")
	for _, file := range files {
		text, _ := os.ReadFile(file) // the thread may have ended
		for word := range strings.FieldsSeq(string(text)) {
			if pid, err := strconv.Atoi(word); err == nil {
				pids = append(pids, pid)
			}
		}
	}

	return pids
}

// KillChildren kills and reaps the children of this process, and those that it inherits from them as a subreaper. The timeout is for
// processes that hang in the kernel.
func KillChildren(timeout time.Duration, spared []int) {
	const retryInterval = 5 * time.Millisecond
	for end := time.Now().Add(timeout); time.Now().Before(end); <-time.After(retryInterval) {
		children := slices.DeleteFunc(Children(), func(pid int) bool { return slices.Contains(spared, pid) })
		if len(children) == 0 {
			return
		}
		for _, pid := range children {
			if syscall.Kill(pid, syscall.SIGKILL) == nil {
				_, _ = syscall.Wait4(pid, nil, syscall.WNOHANG, nil)
			}
		}
	}
}
