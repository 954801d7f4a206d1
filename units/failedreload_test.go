package units

import (
	"testing"

	"github.com/godbus/dbus/v5"
)

// TestFailedReload
//
// Goal: a reload counts from the failure of its job until systemd has another result.
// Method: the reload of one of two services fails after a first reading, and then succeeds.
func TestFailedReload(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	service := func() *fakeUnit {
		return &fakeUnit{state: state{activeState: "active"}, typed: map[string]any{"ReloadResult": "success"}}
	}
	f.target("cssc-master.target", map[string]*fakeUnit{"a.service": service(), "b.service": service()})
	d := newDriver(t, f)
	<-d.Changed() // the connection
	read := func(want string) {
		t.Helper()
		if got := d.FailedReload(limited(t), []string{"a.service", "b.service", "c.timer"}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	read("")
	f.set(func() { f.units["b.service"].typed["ReloadResult"] = "exit-code" })
	d.handleSignal(&dbus.Signal{Name: systemdManager + ".JobRemoved", Body: []any{uint32(7), dbus.ObjectPath("/job"), "b.service", "failed"}})
	read("b.service")
	read("b.service")
	f.set(func() { f.units["b.service"].typed["ReloadResult"] = "success" })
	read("")
}
