package units

import (
	"strings"
	"testing"

	"github.com/godbus/dbus/v5"
)

// TestStatusTexts
//
// Goal: what an active service reports is read, and a new text causes a notification.
// Method: one active service reports a text, and then none; a stopped one has an old text. The holder reports for an address.
func TestStatusTexts(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	service := func(activeState, text string) *fakeUnit {
		return &fakeUnit{state: state{activeState: activeState}, typed: map[string]any{"StatusText": text}}
	}
	f.target("cssc-master.target", map[string]*fakeUnit{
		"a.service": service("active", "trouble"), "b.service": service("inactive", "old"),
		"cssc-address.service": service("active", "192.0.2.100: conflict"),
	})
	d := newDriver(t, f)
	<-d.Changed() // the connection
	read := func(want string) {
		t.Helper()
		const address = "cssc-address@192.0.2.100.service"
		texts, err := d.StatusTexts(limited(t), []string{"a.service", "b.service", address})
		if err != nil || texts["a.service"] != want || texts["b.service"] != "" || texts[address] != "conflict" {
			t.Errorf("got %q, %v; want %q of a.service", texts, err, want)
		}
	}
	read("trouble")
	f.set(func() {
		f.units["a.service"].typed["StatusText"] = ""
		_ = f.conn.Emit(busPath("a.service"), propertiesChanged, serviceInterface,
			map[string]dbus.Variant{"StatusText": dbus.MakeVariant("")}, []string{})
	})
	select {
	case <-d.Changed():
	case <-limited(t).Done():
		t.Fatal("no notification")
	}
	read("")
}

// TestTimerReportsItsFailedJob
//
// Goal: an active timer reports a run of its service that has failed since its start, and a new result causes a notification.
// Method: the services of three timers have failed: one after the timer's start, one before it, and one whose timer is stopped.
func TestTimerReportsItsFailedJob(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	all := map[string]*fakeUnit{}
	for name, timer := range map[string]state{
		"new": {activeState: "active", inactiveExit: 5}, "old": {activeState: "active", inactiveExit: 20}, "off": {activeState: "inactive"},
	} {
		timer.triggers = []string{name + ".service"}
		all[name+".timer"] = &fakeUnit{state: timer}
		all[name+".service"] = &fakeUnit{state: state{activeState: "failed", inactiveExit: 10}, unitResult: "oom-kill"}
	}
	f.target("cssc-master.target", all)
	d := newDriver(t, f)
	<-d.Changed() // the connection
	texts, err := d.StatusTexts(limited(t), []string{"new.timer", "old.timer", "off.timer"})
	if err != nil || len(texts) != 1 || !strings.HasPrefix(texts["new.timer"], "new.service has failed: killed: out of memory; ") {
		t.Errorf("got %q, %v; want the failure of new.service", texts, err)
	}
	f.set(func() {
		_ = f.conn.Emit(busPath("new.service"), propertiesChanged, serviceInterface,
			map[string]dbus.Variant{"Result": dbus.MakeVariant("success")}, []string{})
	})
	select {
	case <-d.Changed():
	case <-limited(t).Done():
		t.Fatal("no notification")
	}
}
