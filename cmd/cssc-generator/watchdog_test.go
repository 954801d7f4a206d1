package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/cssc-ha/cssc/internal/linux/watchdog"
	"github.com/cssc-ha/cssc/units"
)

// TestGuardGetsTheDeviceOnlyIfNeeded checks that /dev stays private without a watchdog, unless the guard still holds one.
func TestGuardGetsTheDeviceOnlyIfNeeded(t *testing.T) {
	t.Parallel()
	const (
		nodes = "[security]\ninsecure = true\n[local]\nnode = \"a\"\n" +
			"[[node]]\nname = \"a\"\naddress = \"192.0.2.1\"\n[[node]]\nname = \"b\"\naddress = \"192.0.2.2\"\n"
		device = "/dev/watchdog0"
	)
	for name, c := range map[string]struct {
		text, held string
		want       bool
	}{
		"none":                {nodes, "", false},
		"configured":          {nodes + "[mastership]\nwatchdog = \"" + device + "\"\n", "", true},
		"removed while armed": {nodes, device, true},
		"alone while armed":   {"", device, true},
	} {
		root, out := t.TempDir(), t.TempDir()
		file, node := filepath.Join(root, "etc/cssc/cssc.toml"), watchdog.Node{RunDir: filepath.Join(root, "run/cssc")}
		err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(c.text), 0o600),
			os.MkdirAll(node.RunDir, 0o755), node.SaveState(watchdog.State{Device: c.held}))
		var warn bytes.Buffer
		if code := run([]string{out, "", ""}, root, &warn); code != 0 || warn.Len() > 0 || err != nil {
			t.Fatalf("%s: exit %d, %s, %v", name, code, warn.String(), err)
		}
		if _, err = os.Stat(filepath.Join(out, units.GuardDeviceDropIn)); (err == nil) != c.want {
			t.Errorf("%s: the drop-in exists: %t, want %t", name, err == nil, c.want)
		}
	}
}
