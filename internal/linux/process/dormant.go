package process

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// IsDormant reports whether neither the clock nor another machine can wake a process: it waits without a time limit, and has no timer and
// no network socket. That needs the permission to trace it, and is false in doubt.
func IsDormant(pid int) bool {
	dir := "/proc/" + strconv.Itoa(pid)
	threads, _ := filepath.Glob(dir + "/task/*") // the pattern is valid
	for _, thread := range threads {
		wait, _ := os.ReadFile(thread + "/wchan")
		call, _ := os.ReadFile(thread + "/syscall")
		if !waitsWithoutLimit(string(wait), strings.Fields(string(call))) {
			return false
		}
	}
	files, err := os.ReadDir(dir + "/fd")
	for _, file := range files {
		path := dir + "/fd/" + file.Name()
		target, _ := os.Readlink(path)
		protocol := make([]byte, 32)
		_, notSocket := unix.Getxattr(path, "system.sockprotoname", protocol)
		if target == "anon_inode:[timerfd]" || notSocket == nil && !bytes.HasPrefix(protocol, []byte("UNIX")) {
			return false
		}
	}

	return err == nil
}

// waitsWithoutLimit knows sigsuspend(2) and epoll_wait(2) by the name of the wait, because their numbers differ between architectures.
func waitsWithoutLimit(wait string, call []string) bool {
	const timeout = 4 // after the number of the call
	isEpoll := strings.Contains(wait, "ep_poll") || strings.Contains(wait, "epoll_wait")

	return strings.Contains(wait, "sigsuspend") || isEpoll && len(call) > timeout && strings.HasSuffix(call[timeout], "ffffffff")
}
