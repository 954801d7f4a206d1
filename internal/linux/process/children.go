package process

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
)

// Children returns the IDs of the children of this process.
func Children() (pids []int) {
	files, _ := filepath.Glob("/proc/self/task/*/children")
	for _, file := range files {
		text, _ := os.ReadFile(file) // the thread may have ended
		pids = append(pids, parseIDs(text)...)
	}

	return pids
}

// parseIDs reads a list of processes that the kernel has written.
func parseIDs(text []byte) []int {
	return lists.FilterMap(strings.Fields(string(text)), func(word string) (int, bool) {
		pid, err := strconv.Atoi(word)

		return pid, err == nil
	})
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
