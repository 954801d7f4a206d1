package nodecheck

import (
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/linux/needs"
)

func TestMissingNames(t *testing.T) {
	private := filepath.Join(t.TempDir(), "private")
	if err := os.WriteFile(private, nil, 0o700); err != nil { //nolint:gosec // it must be a program
		t.Fatal(err)
	}
	asNobody := "" // only root can ask for another user
	if os.Geteuid() == 0 {
		asNobody = "user nobody may not run"
	}
	eth0 := config.Interface{Name: "eth0", Addresses: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/24")}}
	machine := Machine{Interfaces: []config.Interface{eth0}, LoadState: func(unit string) (string, error) {
		return strings.TrimSuffix(unit, ".service"), nil
	}}
	for entry, want := range map[string]string{
		"[[hook]]\nname = 'h'\nmaster = ['true']":                              "",
		"[[hook]]\nname = 'h'\nmaster = ['no-such']":                           "hook: h cannot work on this node: command no-such is not found",
		"[[hook]]\nname = 'h'\nstop = '/no/such thing'":                        "command /no/such does not exist",
		"[[hook]]\nname = 'h'\nstop = '/no/such || true'":                      "",
		"[[hook]]\nname = 'h'\nstop = ['" + private + "']":                     asNobody,
		"[[hook]]\nname = 'h'\nstop = ['" + private + "']\nuser = 'root'":      "",
		"[[hook]]\nname = 'h'\nstop = 'true'\nuser = 'no-such'":                "user no-such is not in /etc/passwd",
		"[[hook]]\nname = 'h'\nstop = ['no-such']\nnode = 'n9'":                "n9 is not an eligible node",
		"[[hook]]\nname = 'h'\nstop = 'true'\naddress = '192.0.2.7'":           "192.0.2.7 is neither an [[address]] nor",
		"[routing]\nroutes = ['default dev eth0 src 192.0.2.7']":               "192.0.2.7 is neither an [[address]] nor",
		"[routing]\nroutes = ['default dev eth0 src 192.0.2.1']":               "",
		"[[alert]]\nname = 'a'\nunit = 'loaded.service'":                       "",
		"[[alert]]\nname = 'a'\nunit = 'masked.service'":                       "load state masked",
		"[[alert]]\nname = 'a'\nunit = 'not-found.service'":                    "does not exist",
		"[[check]]\nname = 'c'\nlink = 'eth1'":                                 "interface eth1 does not exist",
		"[[check]]\nname = 'c'\nhttp = 'https://[::1]/'\nca_file = '/no/such'": "file /no/such does not exist",
		"[[address]]\nip = '192.0.2.9/24'\ninterface = 'eth1'":                 "this node cannot take 192.0.2.9",
		"[routing]\nroutes = ['default dev eth0 table 7']":                     "",
		"[routing]\nrules = ['table no-such']":                                 "has no table no-such",
	} {
		c, err := config.Check(t.TempDir(), entry)
		if err != nil {
			t.Fatal(err)
		}
		missing := machine.Missing(&c, needs.Of(&c, c.Levels.Node))
		if len(missing) != min(len(want), 1) || want != "" && !strings.Contains(missing[0].Problem().String(), want) {
			t.Errorf("%s\ngives %v, want %q", entry, missing, want)
		}
	}
}
