package process

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
)

func TestOnlyWaitsWithoutALimitAreDormant(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		wait, call string
		want       bool
	}{
		{"sigsuspend.isra.0", "130 0x7ffe 0x8", true},
		{"do_epoll_wait", "232 0x8 0x55 0x200 0xffffffff 0x0", true},
		{"ep_poll", "22 0x8 0x55 0x200 0xffffffffffffffff 0x0", true},
		{"ep_poll", "232 0x8 0x55 0x200 0xea60 0x0", false},
		{"ep_poll", "", false},
		{"hrtimer_nanosleep", "230 0x0 0x0 0x7ffe 0xffffffff", false},
		{"0", "running", false},
	} {
		if got := waitsWithoutLimit(c.wait, strings.Fields(c.call)); got != c.want {
			t.Errorf("%s, %s: got %t", c.wait, c.call, got)
		}
	}
}

func TestProcessWithANetworkSocketIsNotDormant(t *testing.T) {
	t.Parallel()
	for family, want := range map[string]bool{"AF_UNIX": true, "AF_INET": false} {
		script := "socket(S, " + family + ", SOCK_STREAM, 0) or die; sigsuspend(POSIX::SigSet->new)"
		command := exec.CommandContext(t.Context(), "perl", "-MSocket", "-MPOSIX", "-e", script)
		if err := command.Start(); err != nil {
			t.Fatal(err)
		}
		pid := command.Process.Pid
		lab.Eventually(t, time.Minute, "the wait for a signal", func() error {
			if wait := waitOf(pid); !strings.Contains(wait, "sigsuspend") {
				return fmt.Errorf("it is in %q", wait)
			}

			return nil
		})
		if got := IsDormant(pid); got != want {
			t.Errorf("%s: got %t in %s", family, got, waitOf(pid))
		}
		_ = command.Process.Kill()
		_ = command.Wait()
		if IsDormant(pid) {
			t.Errorf("%s: an ended process is dormant", family)
		}
	}
}

func waitOf(pid int) string {
	wait, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/wchan")

	return string(wait)
}
