package migrate

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

func TestRunnerIsFoundByTheControlGroup(t *testing.T) {
	t.Parallel()
	const docker = "docker update --restart=no 0123456789ab && docker stop 0123456789ab"
	id := strings.Repeat("0123456789abcdef", 4)
	for _, c := range []struct{ group, state, stop string }{
		{"/system.slice/docker-" + id + ".scope", "", docker},
		{"/docker/" + id, "", docker},
		{"/machine.slice/libpod-" + id + ".scope/container", "", "podman rm --force 0123456789ab"},
		{"/system.slice/vip.service/libpod-payload-" + id, "generated", "systemctl mask --now vip.service"},
		{"/machine.slice/box@a.service/payload/system.slice/keepalived.service", "enabled", "systemctl disable --now box@a.service"},
		{`/system.slice/my\x2dvip.service`, "transient", `systemctl stop 'my\x2dvip.service'`},
		{"/kubepods.slice/kubepods-pod12345678_1234_1234_1234_123456789abc.slice/docker-" + id + ".scope", "", ""},
		{"/lxc.payload.a/system.slice/keepalived.service", "", "kill 7"},
		{"/system.slice/cron.service", "enabled", "kill 7"},
		{"/system.slice/monit.service", "enabled", "kill 7"},
		{"/user.slice/user-0.slice/session-3.scope", "", "kill 7"},
	} {
		if got := runnerOf(&migration.Process{PID: 7, Group: c.group, UnitFileState: c.state}); got.stop != c.stop || got.name == "" {
			t.Errorf("%s: got %+v, want the command %q", c.group, got, c.stop)
		}
	}
}

func TestFileOfAProcess(t *testing.T) {
	t.Parallel()
	for arguments, want := range map[string]string{
		"--dont-fork -f": "root/etc/keepalived/keepalived.conf", "-n -f /a.conf -l": "root/a.conf", "-nlf/a.conf": "root/a.conf",
		"--use-file=/a.conf": "root/a.conf", "--use-file a.conf": "cwd/a.conf", "-p/f.pid -r f": "root/etc/keepalived/keepalived.conf",
	} {
		if got := fileOf(&migration.Process{PID: 7, Arguments: strings.Fields(arguments)}); got != "/proc/7/"+want {
			t.Errorf("%s: got %s, want /proc/7/%s", arguments, got, want)
		}
	}
}

func TestStepsByHandEndEveryKeepalivedBeforeTheApply(t *testing.T) {
	t.Parallel()
	reports := migration.Reports{
		"n1": {Outside: []migration.Process{{PID: 7, Group: "/a.scope"}, {PID: 8, Group: "/a.scope"}}},
		"n2": {Units: []migration.Unit{{Name: "keepalived.service", IsEnabled: true}}},
		"n3": {},
	}
	addresses := []config.Address{{IP: netip.MustParsePrefix("192.0.2.100/24"), Interface: "eth0"}}
	want := []string{
		"on n1: cssc verify 'my file'", "copy the file to n2, n3 and verify it there too, which finds a missing script",
		"on n2: systemctl disable --now keepalived.service",
		"on n1: cssc status --check && kill 7 && ip address flush to 192.0.2.100 dev eth0 && cssc apply 'my file' --yes --force",
	}
	if got := stepsByHand("n1", []levels.NodeID{"n1", "n2", "n3"}, reports, "my file", addresses); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
