package units

import (
	"errors"
	"reflect"
	"runtime"
	"testing"

	"github.com/godbus/dbus/v5"
)

// newPrivateConn returns a PrivateConn to the fake's bus.
func newPrivateConn(t *testing.T, f *fake) *PrivateConn {
	t.Helper()
	d := NewPrivateConn(Options{Address: f.bus.Address()})
	t.Cleanup(d.Close)

	return d
}

// TestFormerMemberOfAllNodesIsSpared moves one former member to init, and drops another one.
func TestFormerMemberOfAllNodesIsSpared(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-init-last.target", map[string]*fakeUnit{
		"web.service": {state: state{activeState: "active", consistsOf: []string{"worker.service"}}},
	})
	f.set(func() {
		f.add("worker.service", &fakeUnit{state: state{activeState: "active"}})
		f.add("db.service", &fakeUnit{state: state{activeState: "active"}})
	})
	got, err := newPrivateConn(t, f).MasterMembers(limited(t), []string{"db.service", "web.service", "worker.service"})
	if err != nil || len(got) != 1 || got[0].Unit != "db.service" {
		t.Errorf("got %+v, %v; want only db.service", got, err)
	}
}

// TestMasterMembers checks that members of all master targets are listed, with
// the units that stop with a member target and those that a member socket starts. Units of other
// roles, units of cssc and slices must be missing.
func TestMasterMembers(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.target("cssc-master-0.target", map[string]*fakeUnit{
		"db.service": {
			state: state{activeState: "active"},
			typed: map[string]any{"ControlGroup": "/system.slice/db.service", "Slice": "system.slice", "MainPID": uint32(7)},
		},
		"web.socket": {state: state{activeState: "active", triggers: []string{"web.service"}}, typed: map[string]any{"ControlGroup": "", "Slice": "system.slice"}},
		"user.slice": {state: state{activeState: "active"}},
	})
	f.target("cssc-master-last.target", map[string]*fakeUnit{
		"grid.target":        {state: state{activeState: "active", consistsOf: []string{"cell.service"}, wants: []string{"network.service"}}},
		"cssc-agent.service": {state: state{activeState: "active"}}, "cssc-guard.service": {state: state{activeState: "active"}},
	})
	f.target("cssc-master.target", nil)
	f.target("cssc-vice-0.target", map[string]*fakeUnit{"standby.service": {}})
	f.set(func() {
		f.add("web.service", &fakeUnit{state: state{activeState: "activating"}, typed: map[string]any{"Slice": "a-b.slice"}})
		f.add("cell.service", &fakeUnit{state: state{activeState: "deactivating"}, typed: map[string]any{"Slice": "system.slice", "MainPID": uint32(0)}})
		f.add("part.service", &fakeUnit{state: state{activeState: "deactivating"}, typed: map[string]any{"Slice": "-.slice", "MainPID": uint32(9)}})
		f.add("web@3-7-0.service", &fakeUnit{state: state{activeState: "active"}, typed: map[string]any{"Slice": "system-web.slice"}}) // a connection
		f.add("down.service", &fakeUnit{typed: map[string]any{"Slice": "system.slice"}})
		f.units["cssc-master-0.target"].state.activeState = "active"
		f.units["cssc-master.target"].state.consistsOf = []string{"part.service", "down.service"}
	})
	got, err := newPrivateConn(t, f).MasterMembers(limited(t), nil)
	want := []MasterMember{
		{Unit: "cell.service", Group: "/system.slice/cell.service", IsStopping: true, IsDeactivating: true},
		{Unit: "cssc-master-0.target", IsActive: true},
		{Unit: "cssc-master-last.target", IsStopping: true},
		{Unit: "cssc-master.target", IsStopping: true},
		{Unit: "db.service", Group: "/system.slice/db.service", IsActive: true},
		{Unit: "down.service", Group: "/system.slice/down.service", IsStopping: true},
		{Unit: "grid.target", IsActive: true},
		{Unit: "part.service", Group: "/part.service", IsDeactivating: true},
		{Unit: "web.service", Group: "/a.slice/a-b.slice/web.service", IsActive: true},
		{Unit: "web.socket", Group: "/system.slice/web.socket", IsActive: true},
		{Unit: "web@3-7-0.service", Group: "/system.slice/system-web.slice/web@3-7-0.service", IsActive: true},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v\n%+v\nwant\n%+v", err, got, want)
	}
	if n := f.count("Get " + systemdName + ".Target"); n != 0 {
		t.Errorf("%d requests for the processes of targets, want none", n)
	}
	if n := f.count("GetAll"); n != 0 {
		t.Errorf("%d requests for all properties, which take systemd long, want none", n)
	}
}

// TestPrivateConnDoesNotWait checks that each unit gets one request, that refusals are
// stored and that a lost connection is replaced.
func TestPrivateConnDoesNotWait(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	f.set(func() {
		f.answer = func(method string, _ []any) ([]any, bool, error) {
			return nil, method == "StopUnit", errors.New("refused")
		}
	})
	d := newPrivateConn(t, f)
	ctx := limited(t)
	if err := errors.Join(d.Stop(ctx, []string{"a.service", "b.service"}), d.Kill(ctx, []string{"a.service"})); err != nil {
		t.Errorf("send: %v", err)
	}
	f.called(t, "StopUnit b.service replace", 1)
	f.called(t, "KillUnit a.service all 9", 1)
	refused := func() bool { // the second of two refusals, so that none follows later
		refusal, ok := errors.AsType[*UnitError](d.LastRefusal())

		return ok && refusal.Unit == "b.service" && refusal.Message == "refused"
	}
	for !refused() && ctx.Err() == nil {
		runtime.Gosched() // nothing signals the arrival of a reply
	}
	if !refused() {
		t.Errorf("refused: %+v", d.LastRefusal())
	}
	f.set(func() { f.answer = nil })
	if err := d.Stop(ctx, []string{"c.service"}); err != nil || d.LastRefusal() != nil {
		t.Errorf("send: %v, an old refusal: %v", err, d.LastRefusal())
	}
	f.called(t, "StopUnit c.service replace", 1)
	_ = d.current.conn.Close()
	if err := d.Reboot(ctx); err != nil {
		t.Errorf("after a lost connection: %v", err)
	}
	f.called(t, "Reboot", 1)
	f.bus.Stop()
	<-d.current.done()
	if _, err := d.MasterMembers(ctx, nil); !errors.Is(err, ErrNoBus) {
		t.Errorf("without PID 1: %v, want ErrNoBus", err)
	}
}

// TestPrivateConnReportsNewMembers checks that only the end of a reload and a changed master
// target are reported. Signals with arguments of other types must be ignored.
func TestPrivateConnReportsNewMembers(t *testing.T) {
	t.Parallel()
	d := NewPrivateConn(Options{})
	for _, c := range []struct {
		signal string
		body   []any
		want   bool
	}{
		{"Reloading", []any{true}, false},
		{"Reloading", []any{false}, true},
		{"Reloading", []any{"no"}, false},
		{"JobRemoved", []any{uint32(1), dbus.ObjectPath("/job/1"), "cssc-master-2.target", "done"}, true},
		{"JobRemoved", []any{uint32(1), dbus.ObjectPath("/job/1"), "cssc-vice-2.target", "done"}, false},
		{"JobRemoved", []any{uint32(1)}, false},
		{"UnitNew", []any{"cssc-master-2.target"}, false},
	} {
		d.DeliverSignal("", "", &dbus.Signal{Name: systemdManager + "." + c.signal, Body: c.body})
		got := false
		select {
		case <-d.Changed():
			got = true
		default:
		}
		if got != c.want {
			t.Errorf("%s %v: change reported %v, want %v", c.signal, c.body, got, c.want)
		}
	}
}

// TestControlGroupPathsMatchSystemd checks the nesting of slices and the escaping of names that the
// kernel reserves.
func TestControlGroupPathsMatchSystemd(t *testing.T) {
	t.Parallel()
	for slice, want := range map[string]string{
		"-.slice": "", "system.slice": "/system.slice", "a-b-c.slice": "/a.slice/a-b.slice/a-b-c.slice",
		`system-foo\x2dbar.slice`: `/system.slice/system-foo\x2dbar.slice`,
	} {
		if got := sliceGroup(slice); got != want {
			t.Errorf("group of %s: %q, want %q", slice, got, want)
		}
	}
	for name, want := range map[string]string{
		"db.service": "db.service", "_x.service": "__x.service", "memory.service": "_memory.service", "cgroup.service": "_cgroup.service",
		"cpu.load.service": "_cpu.load.service", "cpus.service": "cpus.service", "misc.service": "misc.service", "hugetlb.slice": "hugetlb.slice",
		"bpf-firewall.service": "_bpf-firewall.service",
	} {
		if got := escapeGroup(name); got != want {
			t.Errorf("name of %s: %q, want %q", name, got, want)
		}
	}
}
