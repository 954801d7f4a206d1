package units

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestMembersCacheEndsWithAChange checks that targets are read again only after a signal, a new
// load time stamp or memberCacheTime, and without the properties that take systemd long. Method: the fake counts the
// calls.
func TestMembersCacheEndsWithAChange(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.loaded = 1
	f.target("cssc-init-0.target", map[string]*fakeUnit{"a.service": {}})
	d := newDriver(t, f)
	<-d.Changed() // the connection
	read := func(situation string, reads int) map[levels.Target][]string {
		t.Helper()
		f.set(func() { f.calls = nil })
		members, err := d.Members(limited(t))
		if err != nil {
			t.Fatalf("%s: %v", situation, err)
		}
		if got, slow := f.count("Get "+unitInterface+" Wants"), f.count("GetAll"); got != reads || slow != 0 {
			t.Errorf("%s: %d targets were read, and %d with all properties, want %d and 0", situation, got, slow, reads)
		}

		return members
	}
	read("at first", 1)
	delete(read("once more", 0), level(0)) // the caller may change the result
	f.set(func() { f.units["cssc-init-0.target"].state.wants = []string{"a.service", "b.service"} })
	f.emit(systemdManager + ".UnitFilesChanged")
	<-d.Changed()
	if got := strings.Join(read("files have changed", 1)[level(0)], " "); got != "a.service b.service" {
		t.Errorf("members: got %s", got)
	}
	f.emit(systemdManager+".Reloading", false)
	<-d.Changed()
	read("reloaded", 1)
	f.set(func() { f.mute, f.loaded = true, 2 })
	read("reloaded without a signal", 1)
	read("and no more", 0)
	d.memberCache.mu.Lock()
	d.memberCache.until = time.Now()
	d.memberCache.mu.Unlock()
	read("a minute later", 1)
	f.set(func() { f.loaded = 0 })
	read("no stamp", 1)
	read("still none", 1)
}

// TestMembersAreKnownWithoutALoadTime plays systemd 249. The driver must recognize a member there too, and must not trust the stored
// list for a start.
func TestMembersAreKnownWithoutALoadTime(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"a.service": {}})
	d := newDriver(t, f)
	if _, err := d.Members(limited(t)); err != nil || !d.memberCache.contains("a.service") {
		t.Fatalf("a.service is not known as a member; error: %v", err)
	}
	f.target("cssc-init-0.target", map[string]*fakeUnit{"b.service": {}})
	w := background(t, func(ctx context.Context, report func(levels.Member)) ([]levels.Member, error) {
		return d.Start(ctx, machine.StartUnits{Target: level(0)}, report)
	})
	wantMembers(t, w.wait(t), map[string]string{"b.service": "done"})
}

// TestStartNeedsFewCalls checks the sequence of D-Bus calls of a start and a stop. One call
// reads the target, one requests the jobs and one reads the members' states. A start with known members
// requests the jobs at once.
func TestStartNeedsFewCalls(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-0.target", map[string]*fakeUnit{"a.service": {hold: true}, "b.service": {hold: true}})
	f.target("cssc-spare.target", nil)
	d := newDriver(t, f)
	want := func(what, calls string) {
		t.Helper()
		var got []string
		for _, call := range f.log() {
			// Nothing waits for the reply to ResetFailedUnit, and Get is sent together with the next call.
			if method, _, _ := strings.Cut(call, " "); method != "ResetFailedUnit" && method != "Get" {
				got = append(got, method)
			}
		}
		if got = slices.Compact(got); strings.Join(got, " ") != calls { // a busy machine may need several reads
			t.Errorf("%s: called %v, want %s", what, got, calls)
		}
		f.set(func() { f.calls = nil })
	}
	<-d.Changed()
	f.set(func() { f.calls = nil })
	w := background(t, func(ctx context.Context, report func(levels.Member)) ([]levels.Member, error) {
		return d.Start(ctx, machine.StartUnits{Target: level(0)}, report)
	})
	f.called(t, "EnqueueUnitJob", 1)
	f.finish("a.service")
	f.finish("b.service")
	wantMembers(t, w.wait(t), map[string]string{"a.service": "done", "b.service": "done"})
	want("start", "GetAll EnqueueUnitJob ListUnitsByNames")
	if _, err := d.Stop(limited(t), machine.StopUnits{Target: level(0)}); err != nil {
		t.Fatal(err)
	}
	f.called(t, "EnqueueUnitJob cssc-init-0.target stop", 1)
	want("stop", "GetAll ListUnitsByNames EnqueueUnitJob ListUnitsByNames EnqueueUnitJob")
	plain := levels.PlainTarget("spare")
	if _, err := d.Start(limited(t), machine.StartUnits{Target: plain}, nil); err != nil {
		t.Fatal(err)
	}
	want("start of an empty target", "GetAll EnqueueUnitJob")
	if _, err := d.Stop(limited(t), machine.StopUnits{Target: plain}); err != nil {
		t.Fatal(err)
	}
	f.called(t, "EnqueueUnitJob cssc-spare.target stop", 1)
	want("stop of an empty target", "GetAll EnqueueUnitJob")
	f.set(func() { f.loaded = 1 })
	if _, err := d.Members(limited(t)); err != nil {
		t.Fatal(err)
	}
	f.set(func() { f.calls = nil })
	w = background(t, func(ctx context.Context, report func(levels.Member)) ([]levels.Member, error) {
		return d.Start(ctx, machine.StartUnits{Target: level(0)}, report)
	})
	f.called(t, "EnqueueUnitJob", 1)
	f.finish("a.service")
	f.finish("b.service")
	wantMembers(t, w.wait(t), map[string]string{"a.service": "done", "b.service": "done"})
	want("start with known members", "EnqueueUnitJob ListUnitsByNames")
	if _, err := d.Stop(limited(t), machine.StopUnits{Target: level(0)}); err != nil {
		t.Fatal(err)
	}
	f.called(t, "EnqueueUnitJob cssc-init-0.target stop", 1)
	want("stop with known members", "ListUnitsByNames EnqueueUnitJob ListUnitsByNames EnqueueUnitJob")
}

// TestRefusedPropertyIsNoEmptyTarget
//
// Goal: a target of which systemd does not tell the members is not taken for an empty one. The agent would report that nothing
// of an old mastership runs here.
// Method: systemd refuses one of the properties, as the bus does when too many requests are open.
func TestRefusedPropertyIsNoEmptyTarget(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-master-0.target", map[string]*fakeUnit{"a.service": {}})
	f.set(func() {
		f.answer = func(method string, args []any) ([]any, bool, error) {
			refuses := method == "Get" && args[1] == "Requires"

			return nil, refuses, dbus.NewError(busName+".Error.LimitsExceeded", nil)
		}
	})
	if members, err := newDriver(t, f).Members(limited(t)); err == nil {
		t.Errorf("got %v, want an error", members)
	}
	if members, err := newPrivateConn(t, f).MasterMembers(limited(t), nil); err == nil {
		t.Errorf("the guard got %v, want an error", members)
	}
}
