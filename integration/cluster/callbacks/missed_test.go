//go:build integration

package callbacks_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

func TestShutdownDoesWhatItsDryRunPrints(t *testing.T) {
	t.Parallel()
	s, node := newScripts(t, 1, "")
	s.add("base", "--shut 4")
	s.install("flush", runCallback("flush", "--shut 1"), "")
	s.RequireSuccess(node, "cssc", "service", "add", "flush", "--role", "all")
	plan, from := node.Run(t, "cssc", "shutdown", "--noboot", "--dry-run"), len(s.ReadShared(callsFile))
	s.RequireSuccess(node, "cssc", "shutdown", "--noboot", "--yes")
	var planned, done []string
	for _, match := range regexp.MustCompile(`(call|stop) [^;\n]*(base|flush)`).FindAllStringSubmatch(plan, -1) {
		planned = append(planned, match[2]+" "+strings.Replace(match[1], "call", "shut", 1))
	}
	for _, match := range regexp.MustCompile(`(\w+ \w+) end`).FindAllStringSubmatch(s.ReadShared(callsFile)[from:], -1) {
		done = append(done, match[1])
	}
	if want := []string{"flush shut", "flush stop", "base shut", "base stop"}; !slices.Equal(planned, want) || !slices.Equal(done, want) {
		t.Errorf("planned %q and done %q, want %q; the plan:\n%s", planned, done, want, plan)
	}
}

// TestUnreachableCallbackIsReported adds a service with the default role and level, so that it starts after its promote callback.
func TestUnreachableCallbackIsReported(t *testing.T) {
	t.Parallel()
	s, master := newScripts(t, 2, "")
	s.install("late", runCallback("late", "--catch-up=false --promote 1 --demote 1"), "")
	harness.Shell(t, master, "cssc service add late || test $? = 6")
	harness.NodeOf(t, master).AwaitCheck(6, "add the service with --level 1")
	s.RequireSuccess(master, "cssc", "switchover", "--yes")
	awaitCall(s.Cluster, 0, master.Name+" late demote end")
	s.RequireSuccess(master, "cssc", "service", "add", "late", "--level", "1", "--yes")
	s.WaitCheck(0, "")
	s.RequireSuccess(master, "cssc", "switchover", "--yes")
	awaitCall(s.Cluster, 0, master.Name+" late promote end master")
}

func TestMissedCallIsShownAndNotReplayed(t *testing.T) {
	t.Parallel()
	s, node := newScripts(t, 1, "")
	s.add("store", "--catch-up=false --init 3 --promote 3 --demote 7")
	for _, line := range []string{"cssc registrations", "cssc doctor", "journalctl -u cssc-agent"} {
		harness.AwaitSuccess(t, node, line+" 2>&1 | grep store | grep -i -e missed -e 'not called'")
	}
	s.WaitCheck(0, "")
	if calls := s.ReadShared(callsFile); strings.Contains(calls, "master") {
		t.Errorf("a call was replayed:\n%s", calls)
	}
}

// TestEnabledServiceCatchesUpAtBoot holds two services that cssc does not start, until the node has passed their level.
func TestEnabledServiceCatchesUpAtBoot(t *testing.T) {
	t.Parallel()
	s, node := newScripts(t, 1, "[[group]]\nname = \"shop\"\n")
	groups := []string{"default", "shop"}
	for _, group := range groups {
		s.install("in-"+group, runCallback(group, "--catch-up --init 3"), "Environment=CSSC_GROUP="+group+"\n[Install]\nWantedBy=multi-user.target\n")
		node.Run(t, "systemctl", "enable", "in-"+group)
		s.TouchShared("/lab/hold-n1-in-" + group + "-start")
	}
	node.PowerCut(t)
	node.PowerOn(t)
	s.WaitCheck(0, "")
	for _, group := range groups {
		s.RemoveShared("/lab/hold-n1-in-" + group + "-start")
		awaitCall(s.Cluster, 0, "n1 "+group+" init end master")
	}
}
