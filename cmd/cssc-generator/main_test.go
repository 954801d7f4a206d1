package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/store"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestRunSucceedsWithInvalidConfiguration covers valid, missing and invalid configurations, and wrong arguments.
func TestRunSucceedsWithInvalidConfiguration(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, text string
		files      int // the levels, the agent's order, and the marker of a valid configuration
		message    string
	}{
		{"none", "", 102 + 1, ""},
		{"good", "[sequence.init]\nlevels = 2\n", 102 - 8 + 1, ""},
		{"syntax", "[sequence.init\n", 102, "cssc.toml:1"},
		{"depth", strings.Repeat("a.", 8000) + "a = 1\n", 102, "cssc.toml:1:18: tables or lists are nested more than 8 deep"},
		{"range", "[sequence.init]\nlevels = 1000\n", 102, "cssc.toml:2"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			root, out := t.TempDir(), t.TempDir()
			if err := os.MkdirAll(filepath.Join(root, "etc/cssc"), 0o755); err != nil {
				t.Fatal(err)
			}
			if c.text != "" {
				if err := os.WriteFile(filepath.Join(root, "etc/cssc/cssc.toml"), []byte(c.text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			var warn bytes.Buffer
			if code := run([]string{out, "/dev/null/early", "/dev/null/late"}, root, &warn); code != 0 {
				t.Errorf("exit %d", code)
			}
			units, err := filepath.Glob(filepath.Join(out, "cssc-*.target"))
			if err != nil || len(units) != c.files {
				t.Errorf("%d targets, want %d", len(units), c.files)
			}
			if got := warn.String(); (c.message == "") != (got == "") || !strings.Contains(got, c.message) {
				t.Errorf("message %q, want %q", got, c.message)
			}
			if c.message != "" && !strings.Contains(warn.String(), "cssc verify") {
				t.Errorf("message %q does not name a remedy", warn.String())
			}
		})
	}
	var warn bytes.Buffer
	if code := run(nil, "/", &warn); code != 2 || !strings.Contains(warn.String(), "systemd.generator(7)") {
		t.Errorf("without directories: exit %d, %q", code, warn.String())
	}
	if code := run([]string{"/dev/null/x", "", ""}, t.TempDir(), &warn); code != 1 {
		t.Errorf("directory that cannot be written: exit %d", code)
	}
}

// TestGuardIsEnabledForClusters checks that the guard is enabled exactly on eligible nodes of
// larger clusters.
func TestGuardIsEnabledForClusters(t *testing.T) {
	t.Parallel()
	nodes := "[security]\ninsecure = true\n[local]\nnode = \"%s\"\n[mastership]\nprofile = \"fast\"\n" +
		"[[node]]\nname = \"a\"\naddress = \"192.0.2.1\"\n[[node]]\nname = \"b\"\naddress = \"192.0.2.2\"\n" +
		"[[node]]\nname = \"w\"\naddress = \"192.0.2.3\"\neligible = false\n"
	for _, c := range []struct {
		name, text string
		want       bool
	}{
		{"no configuration", "", false},
		{"one node", "[local]\nnode = \"a\"\n[[node]]\nname = \"a\"\naddress = \"192.0.2.1\"\n", false},
		{"eligible", fmt.Sprintf(nodes, "a"), true},
		{"witness", fmt.Sprintf(nodes, "w"), false},
		{"a host without its name yet", "[sequence.init]\nlevels = 12\n" + strings.Replace(nodes, "[local]\nnode = \"%s\"\n", "", 1), true},
		{"invalid", fmt.Sprintf(nodes, "a") + "nonsense = 1\n", false},
	} {
		root, out := t.TempDir(), t.TempDir()
		file := filepath.Join(root, "etc/cssc/cssc.toml")
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(c.text), 0o600)); err != nil {
			t.Fatal(err)
		}
		var warn bytes.Buffer
		if code := run([]string{out, "", ""}, root, &warn); code != 0 || (warn.Len() > 0) != (c.name == "invalid") {
			t.Errorf("%s: exit %d, %s", c.name, code, warn.String())
		}
		_, err := os.Stat(filepath.Join(out, "cssc-init-12.target"))
		if got, want := err == nil, strings.Contains(c.text, "levels = 12"); got != want {
			t.Errorf("%s: the target of level 12 exists %v, want %v", c.name, got, want)
		}
		guard, err := os.ReadFile(filepath.Join(out, "cssc-guard.service.d/50-cssc.conf"))
		if got := err == nil; got != c.want || got && !strings.Contains(string(guard), "WatchdogSec=250ms") {
			t.Errorf("%s: guard %v (%v), want %v, with a third of the lease:\n%s", c.name, got, err, c.want, guard)
		}
	}
}

// TestAddressesAreMembers
//
// Goal: the unit of an address is a member of its target like an installed one, only where the node can be master.
// Method: the target, the settings, the condition on the role and the order at shutdown of an eligible node and of a witness.
func TestAddressesAreMembers(t *testing.T) {
	t.Parallel()
	const text = "[security]\ninsecure = true\n[local]\nnode = \"%s\"\n[[address]]\nip = \"2001:db8::5/64\"\nlevel = 2\n" +
		"[[node]]\nname = \"a\"\naddress = \"192.0.2.1\"\n[[node]]\nname = \"w\"\naddress = \"192.0.2.3\"\neligible = false\n"
	for node, want := range map[string]bool{"a": true, "w": false} {
		root, out := t.TempDir(), t.TempDir()
		file, template := filepath.Join(root, "etc/cssc/cssc.toml"), filepath.Join(root, "usr/lib/systemd/system/cssc-address@.service")
		err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.MkdirAll(filepath.Dir(template), 0o755),
			os.WriteFile(file, fmt.Appendf(nil, text, node), 0o600), os.WriteFile(template, nil, 0o600))
		if err != nil {
			t.Fatal(err)
		}
		var warn bytes.Buffer
		if code := run([]string{out, "", ""}, root, &warn); code != 0 || warn.Len() > 0 {
			t.Errorf("%s: exit %d, %s", node, code, warn.String())
		}
		const unit = "cssc-address@2001:db8::5.service"
		for name, line := range map[string]string{
			"cssc-master-2.target.d/50-cssc-address.conf": "Wants=" + unit + "\n",
			unit + ".d/50-cssc-address.conf":              "Environment=ADDRESS=2001:db8::5/64 INTERFACE= ROLE=master\n",
			unit + ".d/zz-cssc-role.conf":                 "ConditionPathExists=/run/cssc/role/master\nConditionPathExists=!/run/cssc/demoting\n",
			"cssc-master-1.target":                        unit,
			"cssc-guard-order.target":                     unit,
			"cssc-agent.service.d/50-cssc-address.conf":   "Wants=cssc-address.service\n",
		} {
			got, err := os.ReadFile(filepath.Join(out, name))
			if has := err == nil && strings.Contains(string(got), line); has != want {
				t.Errorf("%s: %s has %q: %v, want %v:\n%s", node, name, line, has, want, got)
			}
		}
	}
}

// TestResourcesAreMembers
//
// Goal: both units of a resource are members of its target, and each resource needs the one before it at that target.
// Method: three resources, of which two have the same target.
func TestResourcesAreMembers(t *testing.T) {
	t.Parallel()
	root, out := t.TempDir(), t.TempDir()
	file, text := filepath.Join(root, "etc/cssc/cssc.toml"), ""
	for _, c := range []struct{ name, more string }{{"vg", ""}, {"nfs", "role = \"vice\""}, {"data", ""}} {
		text += fmt.Sprintf("[[resource]]\nname = %q\nagent = \"ocf:heartbeat:Dummy\"\n%s\n", c.name, c.more)
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
	var warn bytes.Buffer
	if code := run([]string{out, "", ""}, root, &warn); code != 0 || warn.Len() > 0 {
		t.Fatalf("exit %d, %s", code, warn.String())
	}
	for name, want := range map[string]string{
		"cssc-master-0.target.d/50-cssc-resource.conf": "[Unit]\nWants=cssc-resource@vg.service cssc-monitor@vg.service\n" +
			"Wants=cssc-resource@data.service cssc-monitor@data.service\n",
		"cssc-vice-0.target.d/50-cssc-resource.conf":         "[Unit]\nWants=cssc-resource@nfs.service cssc-monitor@nfs.service\n",
		"cssc-resource@data.service.d/50-cssc-resource.conf": "[Unit]\nRequires=cssc-resource@vg.service\nAfter=cssc-resource@vg.service\n",
		"cssc-monitor@data.service.d/zz-cssc-role.conf":      "ConditionPathExists=/run/cssc/role/master\nConditionPathExists=!/run/cssc/demoting\n",
	} {
		if got, err := os.ReadFile(filepath.Join(out, name)); !strings.HasSuffix(string(got), want) {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, want)
		}
	}
}

// TestIneligibleNodeOnlyOrdersResources covers a master that has just been made a witness, and must stop them.
func TestIneligibleNodeOnlyOrdersResources(t *testing.T) {
	t.Parallel()
	root, out := t.TempDir(), t.TempDir()
	target := levels.RoleTarget(levels.RoleMaster, 0)
	active := config.Config{Levels: machine.DefaultConfig("w")}
	active.Levels.Eligible, active.Resources = false, []config.Resource{{Name: "vg", Target: target}, {Name: "data", Target: target}}
	if err := store.New(store.Options{RunDir: filepath.Join(root, "run/cssc"), Incarnation: "boot"}).SaveConfig(active); err != nil {
		t.Fatal(err)
	}
	code := run([]string{out, "", ""}, root, t.Output())
	got, err := filepath.Glob(filepath.Join(out, "*", "50-cssc-resource.conf"))
	if code != 0 || err != nil || len(got) != 1 || !strings.Contains(got[0], "cssc-resource@data") {
		t.Errorf("exit %d, drop-ins %q, %v; want only the order of the second resource", code, got, err)
	}
}

// TestKernelMessagesAreWarnings also checks that a failed write is ignored.
func TestKernelMessagesAreWarnings(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	if n, err := (kernelLogWriter{&out}).Write([]byte("x\n")); n != 2 || err != nil || out.String() != "<4>x\n" {
		t.Errorf("got %d, %v, %q", n, err, out.String())
	}
	closed, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	_ = closed.Close()
	if n, err := (kernelLogWriter{closed}).Write([]byte("x\n")); n != 2 || err != nil {
		t.Errorf("closed file: got %d, %v", n, err)
	}
}

// TestAddressSettings checks the variable that [limits] gives the units of addresses.
func TestAddressSettings(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                          "",
		"[limits]\narp_rate = 50\n": "Environment=CSSC_ARP_RATE=50\n",
	} {
		root, out := t.TempDir(), t.TempDir()
		if err := write(filepath.Join(root, "etc/cssc/cssc.toml"), text); err != nil {
			t.Fatal(err)
		}
		var warn bytes.Buffer
		code := run([]string{out, "", ""}, root, &warn)
		file, _ := os.ReadFile(filepath.Join(out, "cssc-address@.service.d/50-cssc-settings.conf"))
		if _, got, _ := strings.Cut(string(file), "[Service]\n"); got != want || code != 0 || warn.Len() > 0 {
			t.Errorf("%q: got %q, want %q; exit %d, %s", text, got, want, code, warn.String())
		}
	}
}

// TestStoppedServiceCannotStart checks that a level wants a listed unit, or a drop-in keeps it from starting, but never both.
func TestStoppedServiceCannotStart(t *testing.T) {
	t.Parallel()
	for _, isStopped := range []bool{false, true} {
		root, out := t.TempDir(), t.TempDir()
		if err := errors.Join(
			write(filepath.Join(root, "etc/cssc/cssc.toml"), fmt.Sprintf("[[service]]\nunit = \"web\"\nstopped = %v\n", isStopped)),
			write(filepath.Join(root, "etc/systemd/system/web.service"), "[Service]\nExecStart=/bin/true\n"),
		); err != nil {
			t.Fatal(err)
		}
		code := run([]string{out, "", ""}, root, t.Output())
		_, err := os.Stat(filepath.Join(out, "web.service.d/50-cssc-stopped.conf"))
		isWanted := false
		paths, _ := filepath.Glob(filepath.Join(out, "cssc-master-last.target.*", "*"))
		for _, path := range paths {
			text, _ := os.ReadFile(path)
			isWanted = isWanted || strings.Contains(filepath.Base(path)+string(text), "web.service")
		}
		if code != 0 || (err == nil) != isStopped || isWanted == isStopped {
			t.Errorf("stopped = %v: exit %d, drop-in: %v, wanted by its level: %v", isStopped, code, err, isWanted)
		}
	}
}

func TestStandInReplacesKeepalived(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{"": false, "[[check]]\nname = 'k'\nstand_in = 'keepalived'\n": true} {
		root, out, late := t.TempDir(), t.TempDir(), t.TempDir()
		if err := write(filepath.Join(root, "etc/cssc/cssc.toml"), text); err != nil {
			t.Fatal(err)
		}
		var warn bytes.Buffer
		if code := run([]string{out, "", late}, root, &warn); code != 0 {
			t.Fatalf("exit %d, %s", code, warn.String())
		}
		for _, path := range []string{out + "/cssc-keepalived.service", out + "/keepalived.service.d", late + "/keepalived.service"} {
			if _, err := os.Stat(path); (err == nil) != want {
				t.Errorf("%q: got %v, want %s to exist: %v", text, err, path, want)
			}
		}
	}
}
