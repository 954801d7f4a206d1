package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestScripts(t *testing.T) {
	t.Setenv("INHERITED", "7")
	t.Setenv("NOTIFY_SOCKET", "/run/notify")
	for script, want := range map[string]string{
		`[ "$(umask) $PWD $NOTIFY_SOCKET" = "0077 / " ]`: "",
		"exit $INHERITED":                      "exit status 7",
		"yes hunter2":                          "killed after the timeout of 1s",
		"trap '' TERM; sleep 600":              "killed after the timeout of 1s",
		"trap 'exit 3' TERM; sleep 600 & wait": "exit status 3",
	} {
		check := shellCheck(t, script)
		if check.Keepalived = true; want != "" && want != "exit status 7" {
			check.Timeout = time.Second
		}
		requireResult(t, check, want)
	}
	check := shellCheck(t, "false")
	check.Keepalived, check.IgnoresResult = true, true
	requireResult(t, check, "")
}

// The process that is left behind writes to its output, and then to a FIFO that the test opens after the script has ended.
func TestProcessOfAScriptLivesOn(t *testing.T) {
	t.Parallel()
	fifo := filepath.Join(t.TempDir(), "fifo")
	if err := unix.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	check := shellCheck(t, "(exec 3>"+fifo+"; echo log && echo alive >&3) &")
	if os.Geteuid() == 0 { // the owner of the FIFO
		check.User = "root"
	}
	check.Keepalived = true
	requireResult(t, check, "")
	if text, err := os.ReadFile(fifo); string(text) != "alive\n" {
		t.Errorf("got %q, %v; want a line", text, err)
	}
}

func TestStandInIsObserved(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "stand-in")
	if state := readStandIn(path); state != (standInState{}) {
		t.Fatalf("before the first start: got %+v", state)
	}
	held, err := holdPIDFile(path, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	running := readStandIn(path)
	earlier := standInState{running.startedAt.Add(-time.Second), true}
	if err := unix.FcntlFlock(held.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_UNLCK}); err != nil { // a fork may share the file
		t.Fatal(err)
	}
	stopped := readStandIn(path)
	releasePIDFile(held, path)
	for i, c := range []struct {
		last, now standInState
		want      string
	}{{running, running, ""}, {running, stopped, stoppedText}, {stopped, running, ""}, {earlier, running, restartedText}} {
		if got := c.now.failureAfter(c.last); got != c.want {
			t.Errorf("case %d: got %q, want %q", i, got, c.want)
		}
	}
}
