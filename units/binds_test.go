package units

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

func writeBelow(t *testing.T, root, path, text string) {
	t.Helper()
	path = filepath.Join(root, path)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// TestCheckBinds checks which members get advice, by their target, their configuration and the kernel's setting.
func TestCheckBinds(t *testing.T) {
	t.Parallel()
	const binds = "frontend web\n  bind 192.0.2.100:80\n"
	for name, c := range map[string]struct{ target, config, setting, want string }{
		"of the role":     {"master-3", binds, "0", ""},
		"on every node":   {"ready", binds, "0", "haproxy.service binds 192.0.2.100 (/etc/haproxy/haproxy.cfg:2), but also starts on nodes"},
		"allowed":         {"ready", binds, "1", ""},
		"no setting":      {"master-3", binds, "", "set level = 0"},
		"other address":   {"ready", "bind 192.0.2.10:80\nbind 192.0.2.1000\n", "0", ""},
		"only a client":   {"ready", "server db 192.0.2.100:5432 # listen\n", "0", ""},
		"binds it freely": {"ready", "bind 192.0.2.100:80 transparent\n", "0", ""},
	} {
		root := t.TempDir()
		writeBelow(t, root, "etc/systemd/system/haproxy.service", "[Service]\nExecStart=/usr/sbin/haproxy\n")
		writeBelow(t, root, "etc/systemd/system/cssc-"+c.target+".target.d/wants.conf", "[Unit]\nWants=haproxy.service\n")
		writeBelow(t, root, "etc/haproxy/haproxy.cfg", c.config)
		if c.setting != "" {
			writeBelow(t, root, "proc/sys/net/ipv4/ip_nonlocal_bind", c.setting+"\n")
		}
		got := strings.Join(Listed{}.CheckBinds(root, []Address{{IP: netip.MustParsePrefix("192.0.2.100/24"), Target: levels.PlainTarget("master")}}), "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// TestNonlocalBindIsRestored checks that the setting returns to the administrator's value, also after repeated calls.
func TestNonlocalBindIsRestored(t *testing.T) {
	t.Parallel()
	for _, before := range []string{"0\n", "1\n"} {
		files := RoleFiles{Root: t.TempDir(), RunDir: t.TempDir()}
		writeBelow(t, files.Root, "proc/sys/net/ipv6/ip_nonlocal_bind", before)
		for _, isAllowed := range []bool{false, true, true, false, false} {
			err := files.SetNonlocalBind("ipv6", isAllowed)
			got, _ := os.ReadFile(nonlocalBindPath(files.Root, "ipv6"))
			if want := map[bool]string{true: "1\n", false: before}[isAllowed]; err != nil || string(got) != want {
				t.Errorf("from %q, allowed %t: got %q, %v, want %q", before, isAllowed, got, err, want)
			}
		}
		if err := files.SetNonlocalBind("ipv4", true); err == nil || !strings.Contains(err.Error(), "net.ipv4.ip_nonlocal_bind") {
			t.Errorf("without the setting: got %v, want an error that names it", err)
		}
	}
}

// TestAddressMustBeOnAnInterface checks the advice for Postfix, which ip_nonlocal_bind does not help.
func TestAddressMustBeOnAnInterface(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	writeBelow(t, root, "etc/postfix/main.cf", "mynetworks = 192.0.2.100\ninet_interfaces = localhost,\n  192.0.2.100\n")
	writeBelow(t, root, "proc/sys/net/ipv4/ip_nonlocal_bind", "1\n")
	for target, want := range map[levels.Target]string{
		levels.PlainTarget("master"):            "run: cssc address add 192.0.2.100/24 --role master --level 0;",
		levels.PlainTarget("vice"):              "main.cf:3), and fails to start on a node without that address",
		levels.RoleTarget(levels.RoleMaster, 0): "",
	} {
		address := Address{IP: netip.MustParsePrefix("192.0.2.100/24"), Target: target}
		if got := strings.Join(listedForMaster("postfix.service").CheckBinds(root, []Address{address}), ""); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%v: got %q, want %q", target, got, want)
		}
	}
}
