package main

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/base/release"
	"github.com/cssc-ha/cssc/units"
)

// TestGroupsAreKilledByTheKernel checks that cgroup.kill is written. A missing group is not an error,
// and the root group is refused. Method: plain files instead of control groups.
func TestGroupsAreKilledByTheKernel(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	group := filepath.Join(root, "system.slice/db.service")
	err := errors.Join(os.MkdirAll(group, 0o755), os.MkdirAll(filepath.Join(root, "old"), 0o755),
		os.WriteFile(filepath.Join(root, "cgroup.procs"), nil, 0o600), os.WriteFile(filepath.Join(root, "cgroup.kill"), nil, 0o600),
		os.WriteFile(filepath.Join(group, "cgroup.kill"), nil, 0o600),
		os.WriteFile(filepath.Join(group, "cgroup.events"), []byte("populated 1\nfrozen 0\n"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	g := findGroups(root)
	if g.root != root || !g.populated("/system.slice/db.service") || g.populated("/gone") {
		t.Errorf("root %q, populated %v %v", g.root, g.populated("/system.slice/db.service"), g.populated("/gone"))
	}
	if err := errors.Join(g.kill("/system.slice/db.service"), g.kill("/gone")); err != nil {
		t.Errorf("kill: %v", err)
	}
	if text, err := os.ReadFile(filepath.Join(group, "cgroup.kill")); string(text) != "1" || err != nil {
		t.Errorf("wrote %q, %v; want 1", text, err)
	}
	for _, bad := range []string{"", "/", "//", "/..", "/old"} {
		if g.kill(bad) == nil {
			t.Errorf("kill %q: no error", bad)
		}
	}
	if text, _ := os.ReadFile(filepath.Join(root, "cgroup.kill")); len(text) > 0 {
		t.Error("the root was killed")
	}
}

// TestPendingStartIsDetected checks that PID 1 must be asleep and have a child in the group that
// has not called exec. Method: plain files instead of control groups and /proc.
func TestPendingStartIsDetected(t *testing.T) {
	t.Parallel()
	const (
		asleep, awake    = "1 (systemd) D 0 1 1 0 -1 4194560 9", "1 (systemd) S 0 1 1 0 -1 4194560 9"
		forked, executed = "7 (a) b ) c) S 1 1 1 0 -1 4194368 9", "7 (sd-executor) S 1 1 1 0 -1 4194560 9"
		grandchild       = "7 (worker) S 5 1 1 0 -1 4194368 9"
	)
	for _, c := range []struct {
		manager, child, group string
		want                  bool
	}{
		{asleep, forked, "/ip.service", true},
		{asleep, forked, "/ip.service/.control", true},
		{awake, forked, "/ip.service", false},
		{asleep, executed, "/ip.service", false},
		{asleep, grandchild, "/ip.service", false},
		{asleep, forked, "/other.service", false},
		{asleep, "", "/ip.service", false},
		{"", forked, "/ip.service", false},
	} {
		g := groups{t.TempDir(), t.TempDir()}
		err := errors.Join(os.MkdirAll(g.root+"/ip.service/.control", 0o755), os.MkdirAll(g.root+c.group, 0o755),
			os.WriteFile(g.root+c.group+"/cgroup.procs", []byte("7\n"), 0o600))
		writeStat(t, g, "1", c.manager, 0)
		writeStat(t, g, "7", c.child, 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := g.isStartPending("/ip.service"); got != c.want {
			t.Errorf("%+v: start pending %v", c, got)
		}
	}
}

// TestErrorsOfBothQueuesAreMerged checks that the errors are joined on one line, because a message
// field has one line.
func TestErrorsOfBothQueuesAreMerged(t *testing.T) {
	t.Parallel()
	c := newSystemdClient(filepath.Join(t.TempDir(), "members"), func() int64 { return 5 })
	if got := c.lastError(); got != "" {
		t.Errorf("without errors: %q", got)
	}
	c.listQueue.lastError, c.commandQueue.lastError = errors.New("no list"), errors.Join(errors.New("no stop"), errors.New("no kill"))
	if got := c.lastError(); got != "no list; no stop; no kill" {
		t.Errorf("got %q", got)
	}
}

// TestWaitEndsAtTheInstantOrWithTheProcess checks a future time, a past time, and a canceled
// context during a long wait.
func TestWaitEndsAtTheInstantOrWithTheProcess(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	w, err := newSystemHost(ctx, settings{record: filepath.Join(t.TempDir(), "none")})
	if err != nil {
		t.Fatal(err)
	}
	until, waits := w.now()+int64(20*time.Millisecond), 0
	for ; w.now() < until; waits++ { // a pause between its two clock readings ends a wait early
		w.wait(until)
	}
	if waits > 20 {
		t.Errorf("%d waits for 20 ms", waits)
	}
	w.wait(1)
	w.wait(0)
	done := make(chan struct{})
	go func() {
		defer close(done)
		newGuard(w, 2*time.Hour).run(ctx)
	}()
	w.active.Go(func() { <-ctx.Done(); w.timer.Interrupt() })
	cancel()
	<-done
	w.close()
}

// TestCatalogMatchesMessages checks that each message kind has its own identifier and catalog
// entry, and that there are no other entries.
func TestCatalogMatchesMessages(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../contrib/dist/catalog/cssc-guard.catalog")
	if err != nil {
		t.Fatal(err)
	}
	entries := regexp.MustCompile(`(?m)^-- ([0-9a-f]{32})\nSubject: .+\nDefined-By: cssc$`).FindAllStringSubmatch(string(text), -1)
	if len(entries) != int(messageCount)-1 {
		t.Errorf("%d entries, want one for each of %d kinds", len(entries), messageCount-1)
	}
	seen := map[string]bool{}
	for kind := msgUnknown + 1; kind < messageCount; kind++ {
		id := kind.describe().id
		if seen[id] || !strings.Contains(string(text), "-- "+id+"\n") {
			t.Errorf("%q: identifier %s used twice or without an entry", kind.describe().text, id)
		}
		seen[id] = true
	}
}

// TestNextGuardReadsSavedMembers also checks that an invalid file is ignored.
func TestNextGuardReadsSavedMembers(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "members")
	now := func() int64 { return 5 }
	members := []units.MasterMember{{Unit: "db.service", Group: "/system.slice/db.service", IsActive: true}}
	first := newSystemdClient(file, now)
	if list := first.members.Load(); list.since != 0 || list.members != nil {
		t.Errorf("without a file: %+v", list)
	}
	first.save(members)
	next := newSystemdClient(file, now)
	if list := next.members.Load(); list.since != 1 || !reflect.DeepEqual(list.members, members) {
		t.Errorf("the next guard has %+v, want %+v", list, members)
	}
	if err := os.WriteFile(file, []byte("invalid"), 0o600); err != nil {
		t.Fatal(err)
	}
	if list := newSystemdClient(file, now).members.Load(); list.since != 0 {
		t.Errorf("from an invalid file: %+v", list)
	}
}

// TestCommandLine checks the exit status and the output of each kind of command line.
func TestCommandLine(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		args []string
		code int
		text string
	}{
		{[]string{"--version"}, 0, "cssc-guard " + release.Version() + "\n"},
		{[]string{"--help"}, 0, "-record"},
		{[]string{"now"}, 2, `unknown argument "now"`},
		{[]string{"--nonsense"}, 2, "nonsense"},
	} {
		var out bytes.Buffer
		if code := run(t.Context(), c.args, &out, &out); code != c.code || !strings.Contains(out.String(), c.text) {
			t.Errorf("%v: status %d, %q; want %d and %q", c.args, code, out.String(), c.code, c.text)
		}
	}
}

// TestJournalDoesNotBlock checks that messages beyond the queue size are dropped and the others
// keep their order.
func TestJournalDoesNotBlock(t *testing.T) {
	t.Parallel()
	j := newJournal()
	var sent []string
	j.send = func(e entry) { sent = append(sent, e.text()) }
	for i := range 3 * queueSize {
		j.put(msgTerminated, []field{{"term", number(uint64(i))}, {"note", "two words"}})
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	j.run(ctx)
	if len(sent) < queueSize || sent[1] != `all members of the master have ended: term=1 note="two words"` {
		t.Errorf("%d messages, the second is %q", len(sent), sent[1])
	}
}
