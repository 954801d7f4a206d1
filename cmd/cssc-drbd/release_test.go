package main

import (
	"fmt"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/moby/sys/mountinfo"

	"github.com/cssc-ha/cssc/levels"
)

func mountTable(t *testing.T, text string) []mount {
	t.Helper()
	mounts, err := mountinfo.GetMountsFromReader(strings.NewReader(text), nil)
	if err != nil {
		t.Fatal(err)
	}

	return mounts
}

func TestEveryMountOnTheDeviceGoesBeforeItsParent(t *testing.T) {
	t.Parallel()
	const text = `20 1 8:1 / / rw shared:1 - ext4 /dev/sda1 rw
21 20 0:5 / /dev rw shared:2 - devtmpfs udev rw
33 31 0:6 / /srv/data/jail/dev/pts rw - devpts none rw
30 20 147:1 / /srv/data rw shared:3 - ext4 /dev/drbd1 rw
31 30 0:5 / /srv/data/jail/dev rw shared:2 - devtmpfs udev rw
32 20 147:1 /www /var/my\040www rw shared:3 - ext4 /dev/drbd1 rw
34 30 0:7 / /srv/data rw - tmpfs cover rw
35 20 147:10 / /srv/other rw - ext4 /dev/drbd10 rw
`
	var got []string
	for _, m := range mountsOn(mountTable(t, text), 1) {
		got = append(got, fmt.Sprint(m.ID, " ", m.Mountpoint))
	}
	want := []string{"32 /var/my www", "34 /srv/data", "33 /srv/data/jail/dev/pts", "31 /srv/data/jail/dev", "30 /srv/data"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestASandboxKeepsWhatHidesTheDisk(t *testing.T) {
	t.Parallel()
	const text = `20 1 8:1 / / rw - ext4 /dev/sda1 rw
30 20 147:1 / /srv/data rw master:3 - ext4 /dev/drbd1 rw
31 30 0:7 / /srv/data/scratch rw - tmpfs foreign rw
32 30 0:8 / /srv/data rw - tmpfs cover rw
33 32 8:1 /opt /srv/data/shown rw - ext4 /dev/sda1 rw
`
	var got []string
	for _, m := range withoutCovers(mountsOn(mountTable(t, text), 1), 1) {
		got = append(got, strconv.Itoa(m.ID))
	}
	if want := []string{"31", "30"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestABusyDeviceNamesItsHolder(t *testing.T) {
	t.Parallel()
	name, err := os.ReadFile("/proc/self/comm")
	if text := busyError(0, []int{os.Getpid()}, nil).Error(); !strings.Contains(text, "busy: it is held by "+strings.TrimSpace(string(name))+" (PID ") {
		t.Errorf("%q (error: %v)", text, err)
	}
}

func TestRemainingUnitsStopFromTheTop(t *testing.T) {
	t.Parallel()
	service := func(unit string, role levels.Role, level levels.Level, isWanted bool) levels.ServiceView {
		return levels.ServiceView{Kind: levels.ServiceUnit, Unit: unit, Target: levels.RoleTarget(role, level), Wanted: isWanted}
	}
	status := levels.Status{
		Services: []levels.ServiceView{
			service("srv-data.mount", levels.RoleMaster, 0, true), service("a.service", levels.RoleMaster, 0, true),
			service("b.slice", levels.RoleMaster, 0, true), service("both.service", levels.RoleMaster, 1, true),
			service("db.service", levels.RoleMaster, 1, true), service("stopped.service", levels.RoleMaster, 2, false),
			service("vice.service", levels.RoleVice, 0, true),
		},
		Members: []levels.MemberView{{Unit: "both.service", Target: levels.RoleTarget(levels.RoleVice, 1)}},
	}
	want := [][]string{systemctl("stop", "--", "db.service"), systemctl("stop", "--", "b.slice", "a.service")}
	if got := remainingStops(&status); !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMountPointsMustNotOverlap(t *testing.T) {
	t.Parallel()
	others := []config{{Name: "data", Mount: "/srv/data"}}
	for mount, isRefused := range map[string]bool{"/srv/data/logs": true, "/srv/data": true, "/srv": true, "/srv/database": false} {
		if err := (&config{Name: "logs", Mount: mount}).checkApart(others); (err != nil) != isRefused {
			t.Errorf("%s: %v", mount, err)
		}
	}
}

func TestTheKernelDescribesARunningResource(t *testing.T) {
	t.Parallel()
	const shown = "resource data {\n    _remote_host {\n        address\t\t\tipv6 [2001:db8::2]:7789;\n    }\n    _this_host {\n" +
		"        address\t\t\tipv6 [2001:db8::1]:7789;\n        volume 0 {\n            device\t\t\tminor 1;\n            disk\t\t\t\"/dev/vda\";\n"
	want := &resource{
		name: "data", minor: 1, device: "/dev/vda",
		local: netip.MustParseAddrPort("[2001:db8::1]:7789"), remote: netip.MustParseAddrPort("[2001:db8::2]:7789"),
	}
	if got := parseRunning("data", shown); !reflect.DeepEqual(got, want) || parseRunning("data", "") != nil {
		t.Errorf("got %+v, want %+v, and nil without a resource", got, want)
	}
}

func TestANewLinkChangesOnlyTheAddresses(t *testing.T) {
	t.Parallel()
	const text = "    on a {\n        address          ipv4 192.0.2.1:7788;\n    }\n    floating ipv4 192.0.2.11:7788 {\n    }\n"
	r := resource{text: text, local: netip.MustParseAddrPort("192.0.2.1:7788")}
	got := r.withLink(&link{Local: netip.MustParseAddrPort("[2001:db8::1]:1"), Remote: netip.MustParseAddrPort("192.0.2.1:2")})
	if want := "    on a {\n        address          ipv6 [2001:db8::1]:1;\n    }\n    floating ipv4 192.0.2.1:2 {\n    }\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
