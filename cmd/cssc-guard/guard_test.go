package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/wire/addressunit"
	"github.com/cssc-ha/cssc/units"
)

const ms = int64(time.Millisecond)

// fakeHost is a host with simulated time. A killed control group is empty at once, unless it is in lingers.
// PID 1 answers at once, or never while mute is set.
type fakeHost struct {
	time   int64
	record lease.Record
	err    error
	list   memberList
	listed []units.MasterMember // the members that PID 1 would return
	alive  map[string]int       // 1 for a group with a process that was not killed
	// lingers describes the killed processes of a group, which stay until exitAt. killed holds those groups after their kill.
	lingers map[string]threads
	killed  map[string]bool
	exitAt  int64
	// killError makes every kill fail. resourceStop is the group in which the stop command of a resource runs.
	killError    error
	resourceStop string
	// isBusy makes a mute PID 1 count as responsive. cost is the time that each look at a group takes.
	isBusy   bool
	cost     int64
	watchdog time.Duration
	frozen   map[string]bool
	// mute makes PID 1 ignore all requests. notExecuted holds the groups in which PID 1 waits for
	// exec. While one of them is frozen, PID 1 does not answer either.
	mute        bool
	notExecuted map[string]bool
	// refusal is the last error of PID 1. If it is not empty, PID 1 stops nothing.
	refusal string
	// calls are the actions of the guard with their time, such as "12ms kill /db".
	calls        []string
	pings, lists int
	// ended are the members of all calls of noteEnded.
	ended []string
	// forbidden are the times of forbidStarts, with the number of calls before.
	forbidden []string
	// addresses are the addresses of the master on this node.
	addresses map[string]bool
}

func newFakeHost(members ...units.MasterMember) *fakeHost {
	w := &fakeHost{time: 1000 * ms, err: lease.ErrNone, listed: members, alive: map[string]int{}, frozen: map[string]bool{}, notExecuted: map[string]bool{}}
	w.lingers, w.killed, w.exitAt = map[string]threads{}, map[string]bool{}, lease.Forever
	for _, m := range members {
		if m.Group != "" {
			w.alive[m.Group] = 1
		}
	}

	return w
}

func (w *fakeHost) recordCall(format string, args ...any) {
	w.calls = append(w.calls, fmt.Sprintf("%dms ", w.time/ms)+fmt.Sprintf(format, args...))
}

func (w *fakeHost) now() int64                       { return w.time }
func (w *fakeHost) read() (lease.Record, error)      { return w.record, w.err }
func (w *fakeHost) members() memberList              { return w.list }
func (w *fakeHost) expediteList()                    {}
func (w *fakeHost) disconnect()                      {}
func (w *fakeHost) isSystemdResponsive() bool        { return !w.mute || w.isBusy }
func (w *fakeHost) isStartPending(group string) bool { return w.notExecuted[group] }
func (w *fakeHost) lastError() string                { return w.refusal }
func (w *fakeHost) ping()                            { w.pings++ }
func (w *fakeHost) removeAddresses(names []string) {
	for _, name := range names {
		if ip, ok := addressunit.Parse(name); ok && w.addresses[ip.String()] {
			w.recordCall("remove %s", ip)
			delete(w.addresses, ip.String())
		}
	}
}

func (w *fakeHost) isResourceStopping(group string) bool { return group == w.resourceStop }

func (w *fakeHost) populated(group string) bool {
	w.time += w.cost

	return w.inspect(group) != threads{}
}

func (w *fakeHost) inspect(group string) (found threads) {
	if w.killed[group] && w.time < w.exitAt {
		found = w.lingers[group]
	}
	found.hasRunning = w.alive[group] > 0

	return found
}

func (w *fakeHost) setWatchdog(timeout time.Duration) bool {
	w.watchdog = timeout

	return true
}

func (w *fakeHost) noteEnded(_ uint64, names []string) { w.ended = append(w.ended, names...) }

func (w *fakeHost) forbidStarts() {
	w.forbidden = append(w.forbidden, fmt.Sprintf("%dms after %d calls", w.time/ms, len(w.calls)))
}

// wait advances the time. Processes in groups that are not frozen call exec meanwhile.
func (w *fakeHost) wait(until int64) {
	w.time = max(until, w.time+1)
	maps.DeleteFunc(w.notExecuted, func(group string, _ bool) bool { return !w.frozen[group] || w.alive[group] <= 0 })
}

func (w *fakeHost) requestList() {
	w.lists++
	if !w.mute && len(w.notExecuted) == 0 {
		w.list = memberList{since: w.time, members: slices.Clone(w.listed)}
	}
}

func (w *fakeHost) stop(names []string) {
	w.recordCall("stop %s", strings.Join(names, " "))
	for i, m := range w.listed {
		if !w.mute && len(w.notExecuted) == 0 && w.refusal == "" && slices.Contains(names, m.Unit) {
			w.listed[i].IsActive = false
		}
	}
}

func (w *fakeHost) kill(names []string) { w.recordCall("ask to kill %s", strings.Join(names, " ")) }

func (w *fakeHost) killGroup(group string) error {
	w.recordCall("kill %s", group)
	if w.killError == nil && group != w.resourceStop {
		w.alive[group], w.killed[group] = 0, true
	}

	return w.killError
}

func (w *fakeHost) freeze(group string, on bool) {
	if w.frozen[group] != on {
		w.recordCall("freeze %s %v", group, on)
	}
	w.frozen[group] = on
}

func (w *fakeHost) reboot(grace time.Duration, _ rebootReason) {
	w.recordCall("reboot within %v", grace)
}

func (w *fakeHost) log(kind messageKind, fields ...field) {
	text := entry{kind, fields}.text()
	if kind != msgStarted && kind != msgLeaseRecorded {
		w.recordCall("log %s", text)
	}
}

// writeLease writes a lease of 1 s from now, with a kill margin of 100 ms.
func (w *fakeHost) writeLease(term uint64, fence bool) {
	until := w.time + 1000*ms
	w.record, w.err = lease.Record{Term: term, Held: true, SelfFence: fence, From: w.time, Until: until, KillAt: until - 100*ms}, nil
}

// runGuard runs the guard for the given time.
func (w *fakeHost) runGuard(g *guard, length time.Duration) {
	for end := w.time + int64(length); w.time < end; {
		w.wait(min(g.check(), end))
	}
}

// wantLog compares the actions of the guard.
func (w *fakeHost) wantLog(t *testing.T, want ...string) {
	t.Helper()
	if !slices.Equal(w.calls, want) {
		t.Errorf("actions:\n  %s\nwant:\n  %s", strings.Join(w.calls, "\n  "), strings.Join(want, "\n  "))
	}
}

func service(name string) units.MasterMember {
	return units.MasterMember{Unit: name + ".service", Group: "/" + name, IsActive: true}
}

const (
	terminatingText = "log lease expires, killing the members of the master: "
	terminatedText  = "log all members of the master have ended: "
	survivorText    = "log a member still runs without a lease: "
)

// TestRenewedLeaseTerminatesNothing checks that the guard does nothing without a lease, and with
// one that is renewed, released or endless.
func TestRenewedLeaseTerminatesNothing(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("db"))
	g := newGuard(w, 500*time.Millisecond)
	w.runGuard(g, 3*time.Second)
	for range 20 {
		w.writeLease(1, true)
		w.runGuard(g, 125*time.Millisecond)
	}
	w.record.KillAt, w.record.Until = lease.Forever, lease.Forever
	w.runGuard(g, time.Hour)
	w.record = lease.Record{Term: 1}
	w.runGuard(g, time.Minute)
	w.wantLog(t)
}

// TestMembersAreKilledBeforeLeaseEnd checks that all groups are killed at the deadline, before the
// request to PID 1.
func TestMembersAreKilledBeforeLeaseEnd(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("db"), units.MasterMember{Unit: "ip.service", IsActive: true}, service("web"))
	g := newGuard(w, 500*time.Millisecond)
	w.writeLease(7, true)
	w.runGuard(g, 1050*time.Millisecond)
	w.wantLog(t,
		"1900ms kill /db", "1900ms kill /web", "1900ms stop db.service ip.service web.service",
		"1900ms "+terminatingText+"term=7 members=3 late_us=0", "1900ms "+terminatedText+"term=7 after_us=0 before_end_us=100000")
	if want := []string{"1900ms after 0 calls"}; !slices.Equal(w.forbidden, want) {
		t.Errorf("starts forbidden %q, want %q", w.forbidden, want)
	}
	w.calls = nil
	w.record = lease.Record{Term: 7}
	w.runGuard(g, time.Second)
	w.wantLog(t, "2050ms log forced termination finished: term=7")
}

// TestStopCommandsAreNotKilled checks that a stop command may run after the kill, for at most the
// length of a lease.
func TestStopCommandsAreNotKilled(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("db"))
	g := newGuard(w, 500*time.Millisecond)
	w.writeLease(7, true)
	w.runGuard(g, 901*time.Millisecond)
	w.alive["/db"] = 1 // ExecStopPost=
	w.listed[0].IsStopping, w.listed[0].IsActive = true, false
	w.runGuard(g, 1000*time.Millisecond)
	w.calls = slices.DeleteFunc(w.calls, func(line string) bool { return strings.Contains(line, " log ") })
	if kills := strings.Count(strings.Join(w.calls, "\n"), "kill /db"); kills != 1 {
		t.Errorf("killed %d times, want once:\n%s", kills, strings.Join(w.calls, "\n"))
	}
	w.runGuard(g, 2*time.Second)
	if !slices.Contains(w.calls, "3000ms reboot within 250ms") {
		t.Errorf("no reboot after a stop command that does not end:\n%s", strings.Join(w.calls, "\n"))
	}
}

// TestMembersStartedAfterKillAreFrozen checks that a new process is frozen until PID 1 has listed
// its unit. Then a stop command continues, and a restarted service is killed.
func TestMembersStartedAfterKillAreFrozen(t *testing.T) {
	t.Parallel()
	for _, stopping := range []bool{true, false} {
		w := newFakeHost(service("db"))
		g := newGuard(w, 500*time.Millisecond)
		w.writeLease(7, false)
		w.runGuard(g, 901*time.Millisecond)
		w.mute, w.alive["/db"], w.calls = true, 1, nil
		w.list.since = 1 // older than the kill
		w.runGuard(g, 300*time.Millisecond)
		w.wantLog(t, "1901ms freeze /db true")
		w.mute, w.calls = false, nil
		w.listed[0].IsStopping, w.listed[0].IsActive = stopping, false
		w.runGuard(g, 10*time.Millisecond)
		killed := slices.ContainsFunc(w.calls, func(line string) bool { return strings.HasSuffix(line, " kill /db") })
		if killed == stopping || w.frozen["/db"] {
			t.Errorf("stopping %v: killed %v, frozen %v: %q", stopping, killed, w.frozen["/db"], w.calls)
		}
	}
	w := newFakeHost(service("db"))
	g := newGuard(w, 500*time.Millisecond)
	w.writeLease(7, false)
	w.runGuard(g, 901*time.Millisecond)
	w.mute, w.alive["/db"], w.list.since = true, 1, 1
	w.runGuard(g, 10*time.Millisecond)
	w.writeLease(8, false)
	w.runGuard(g, time.Millisecond)
	if w.frozen["/db"] {
		t.Error("a member is frozen under the next lease")
	}
}

// TestOldListMissesNewMembers checks a list that is newer than the kill but older than a stop
// command. It shows the unit as active, but the command must not be killed.
func TestOldListMissesNewMembers(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("db"), service("ip"))
	w.alive["/ip"] = 0 // a oneshot service is active without a process
	g := newGuard(w, 500*time.Millisecond)
	w.writeLease(7, false)
	w.runGuard(g, 950*time.Millisecond)
	w.listed[1].IsActive = true // PID 1 has not started to stop it
	w.requestList()
	w.mute, w.alive["/ip"], w.calls = true, 1, nil
	w.runGuard(g, 20*time.Millisecond)
	w.wantLog(t, "1950ms freeze /ip true")
	w.mute, w.calls = false, nil
	w.listed[1].IsStopping, w.listed[1].IsActive = true, false
	w.runGuard(g, 200*time.Millisecond)
	w.wantLog(t, "1971ms freeze /ip false")
}

// TestNewlyListedMemberIsKilled checks that a member missing in the first list is killed as soon as
// it is listed.
func TestNewlyListedMemberIsKilled(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("db"))
	g := newGuard(w, 500*time.Millisecond)
	w.writeLease(7, false)
	w.runGuard(g, 800*time.Millisecond)
	w.listed, w.alive["/new"] = append(w.listed, service("new")), 1
	w.runGuard(g, 130*time.Millisecond)
	if w.alive["/new"] != 0 {
		t.Errorf("the member still runs: %q", w.calls)
	}
}

// TestRestartedMemberIsKilledAtOnce checks a member that is started after the termination. Under a
// new lease it must not be killed.
func TestRestartedMemberIsKilledAtOnce(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("db"))
	g := newGuard(w, 500*time.Millisecond)
	w.writeLease(7, false)
	w.runGuard(g, 5*time.Second)
	w.calls = nil
	w.alive["/db"] = 1
	w.runGuard(g, time.Second)
	if len(w.calls) < 2 || w.calls[0] != "6000ms freeze /db true" || w.calls[1] != "6006ms kill /db" || w.alive["/db"] != 0 || len(w.calls) > 6 {
		t.Errorf("actions: %q", w.calls)
	}
	w.writeLease(8, false)
	w.alive["/db"] = 1
	w.runGuard(g, 500*time.Millisecond)
	if w.alive["/db"] != 1 {
		t.Error("a member was killed under a new lease")
	}
}

// TestKillWithoutSystemdReply checks that the listed groups are killed if PID 1 does not answer. If
// it never sent a list, or does not stop a member without a process, the node must reboot.
func TestKillWithoutSystemdReply(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("db"), units.MasterMember{Unit: "ip.service", IsActive: true})
	g := newGuard(w, 500*time.Millisecond)
	w.writeLease(7, true)
	w.runGuard(g, 100*time.Millisecond)
	w.mute = true
	w.runGuard(g, 2*time.Second)
	if w.alive["/db"] != 0 || w.calls[0] != "1900ms kill /db" {
		t.Errorf("actions: %q", w.calls)
	}
	w.runGuard(g, 2*time.Second)
	if !slices.Contains(w.calls, "3000ms reboot within 250ms") {
		t.Errorf("no reboot with a member that is not stopped: %q", w.calls)
	}
	unlisted := newFakeHost(service("db"))
	unlisted.mute = true
	g = newGuard(unlisted, 500*time.Millisecond)
	unlisted.writeLease(7, true)
	unlisted.runGuard(g, 5*time.Second)
	unlisted.wantLog(t, "3000ms "+survivorText+`term=7 reason="PID 1 does not list the members" fence=true listed=never`, "3000ms reboot within 250ms")
}

// TestLateGuardKillsAtOnce starts the guard a minute after the lease was written.
func TestLateGuardKillsAtOnce(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("db"))
	w.lingers["/db"] = blocked
	w.writeLease(7, true)
	w.time += 60_000 * ms
	g := newGuard(w, 500*time.Millisecond)
	w.runGuard(g, time.Second)
	if len(w.calls) < 1 || w.calls[0] != "61001ms kill /db" || !slices.Contains(w.calls, "61101ms reboot within 250ms") {
		t.Errorf("actions: %q", w.calls)
	}
}

// TestSurvivorsAreCheckedAfterKill checks that members get time to end even if they are listed
// after the end of the lease.
func TestSurvivorsAreCheckedAfterKill(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("db"))
	w.lingers["/db"], w.exitAt, w.mute = blocked, 2180*ms, true
	g := newGuard(w, 500*time.Millisecond)
	w.writeLease(7, true)
	w.runGuard(g, 1100*time.Millisecond)
	w.mute = false
	w.runGuard(g, 500*time.Millisecond)
	if w.alive["/db"] != 0 || slices.ContainsFunc(w.calls, func(line string) bool { return strings.Contains(line, "reboot") }) {
		t.Errorf("actions: %q", w.calls)
	}
}

// TestUnreadableRecordChangesNothing checks that the last deadline stays active and the error is
// logged once.
func TestUnreadableRecordChangesNothing(t *testing.T) {
	t.Parallel()
	for _, err := range []error{lease.ErrDamaged, lease.ErrNone, fs.ErrNotExist, errors.New("input/output error")} {
		w := newFakeHost(service("db"))
		g := newGuard(w, 500*time.Millisecond)
		w.writeLease(7, false)
		w.runGuard(g, 300*time.Millisecond)
		w.err = err
		w.runGuard(g, 2*time.Second)
		if w.alive["/db"] != 0 || !slices.Contains(w.calls, "1900ms kill /db") {
			t.Errorf("%v: actions %q", err, w.calls)
		}
		if logged := strings.Count(strings.Join(w.calls, "\n"), "lease record not readable"); logged != 1 {
			t.Errorf("%v: logged %d times, want once", err, logged)
		}
	}
	w := newFakeHost(service("db"))
	w.err = lease.ErrDamaged
	w.runGuard(newGuard(w, 0), 5*time.Second)
	w.wantLog(t, `1000ms log lease record not readable: error="the lease record is damaged" held=false`)
}

// TestGuardRemovesAddresses
//
// Goal: the addresses of the master end with the lease, even if systemd does not answer.
// Method: PID 1 is silent since the list of members. The node has the address of one member, and one that belongs to no member.
func TestGuardRemovesAddresses(t *testing.T) {
	t.Parallel()
	w := newFakeHost(service("cssc-address@192.0.2.100"))
	w.addresses = map[string]bool{"192.0.2.100": true, "192.0.2.1": true}
	w.writeLease(7, false)
	g := newGuard(w, 0)
	w.runGuard(g, 500*time.Millisecond)
	w.mute = true
	if len(w.addresses) != 2 {
		t.Errorf("during the lease the node has %v", w.addresses)
	}
	w.runGuard(g, 401*time.Millisecond)
	if !w.addresses["192.0.2.1"] || len(w.addresses) != 1 {
		t.Errorf("at the end of the lease the node has %v", w.addresses)
	}
}
