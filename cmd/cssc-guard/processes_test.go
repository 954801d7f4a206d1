package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

// writeStat writes the stat file of a thread from its first ten fields and its pending signals.
func writeStat(t *testing.T, g groups, id, head string, pending int) {
	t.Helper()
	writeFile(t, filepath.Join(g.processes, id, "task", id, "stat"), fmt.Sprintf("%s%s %d 0\n", head, strings.Repeat(" 0", 20), pending))
}

func TestThreadsAreClassified(t *testing.T) {
	t.Parallel()
	const sigkill = 256
	for _, c := range []struct {
		state          string
		flags, pending int
		want           threads
	}{
		{"S", 0, 0, threads{hasRunning: true}},
		{"D", 0, 1 << 14, threads{hasRunning: true}},
		{"R", 0, sigkill, exiting},
		{"D", 0, sigkill, blocked},
		{"R", flagExiting, 0, exiting},
		{"Z", flagExiting, 0, exiting},
		{"D", flagExiting, sigkill, closing},
	} {
		g := groups{t.TempDir(), t.TempDir()}
		writeFile(t, g.root+"/db/sub/cgroup.threads", "7\n8\n")
		writeStat(t, g, "7", fmt.Sprintf("7 (db) %s 1 7 7 0 -1 %d 9", c.state, c.flags), c.pending)
		if got := g.inspect("/db"); got != c.want {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

// TestOnlyStopCommandIsSpared has a daemon (10) with a child, and a command (20) with a child, a grandchild in another session and an orphan.
func TestOnlyStopCommandIsSpared(t *testing.T) {
	t.Parallel()
	const group = "/cssc-resource@stop.service"
	all := []int{10, 11, 20, 21, 22, 23}
	for action, want := range map[string][]int{"stop": all[:2], "clean-up": all[:2], "start": all, "recover": all} {
		g := groups{t.TempDir(), t.TempDir()}
		writeFile(t, g.root+group+"/cgroup.procs", "10\n11\n20\n21\n22\n23\n")
		writeFile(t, g.processes+"/20/cmdline", "/usr/sbin/cssc-resource\x00"+action+"\x00stop\x00")
		for _, head := range []string{
			"10 (db) S 1 5 5", "11 (db) S 10 5 5", "20 (cssc-resource) S 1 20 20", "21 (su) S 20 21 20", "22 (sh) S 21 22 22", "23 (sh) S 1 21 20",
		} {
			writeStat(t, g, head[:2], head+" 0 -1 0 9", 0)
		}
		var killed []int
		err := g.killEach(group, func(pid int) error {
			killed = append(killed, pid)

			return nil
		})
		if slices.Sort(killed); err != nil || !slices.Equal(killed, want) || g.isResourceStopping(group) != (len(want) == 2) {
			t.Errorf("%s: killed %v, %v; want %v", action, killed, err, want)
		}
	}
}
