package simulate

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

func TestMemberIsRefused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	absent := filepath.Join(dir, "keyring")
	file := filepath.Join(dir, "cssc.toml")
	if err := refuseMember(absent, file); err != nil {
		t.Errorf("without the files of a node: %v", err)
	}
	if err := os.WriteFile(file, nil, 0); err != nil {
		t.Fatal(err)
	}
	if code, _ := cli.Classify(refuseMember(absent, file)); code != cli.Refused {
		t.Errorf("with an unreadable configuration: got exit status %d, want %d", code, cli.Refused)
	}
}

// dbus-daemon logs a reload. It also logs, just after its address, that it cannot raise a limit.
func TestBusSurvivesItsOwnWarnings(t *testing.T) { //nolint:paralleltest // it kills the children of this process
	defer adoptOrphans()()
	address, err := startBus()
	if err != nil {
		t.Fatal(err)
	}
	for range 3 { // the second collection runs the cleanups of the first
		conn, err := dbus.Connect(address)
		if err != nil {
			t.Fatal(err)
		}
		runtime.GC()
		err = conn.BusObject().Call("org.freedesktop.DBus.ReloadConfig", 0).Err
		if err = errors.Join(err, conn.Close()); err != nil {
			t.Fatal(err)
		}
	}
}
