//go:build integration

package units_test

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/units"
)

// TestAttachAndDetach covers a unit that the distribution enables for other targets, one without [Install], an
// instance of a template, a socket and a D-Bus service. The services record their starts: an attached one starts
// only with its level, also after a boot, and a detached one as before.
func TestAttachAndDetach(t *testing.T) {
	t.Parallel()
	for _, suite := range lab.Suites() {
		t.Run(suite, func(t *testing.T) {
			t.Parallel()
			n := newUnitsNode(t, suite, map[string]string{
				"/usr/lib/systemd/system/plain.service":                         oneshot("echo plain >> /var/record", "[Install]", "WantedBy=multi-user.target"),
				"/usr/lib/systemd/system/other.service":                         oneshot("echo other >> /var/record"),
				"/usr/lib/systemd/system/bus.service":                           oneshot("echo bus >> /var/record"),
				"/usr/share/dbus-1/system-services/org.example.Test.service":    "[D-BUS Service]\nName=org.example.Test\nExec=/bin/false\nUser=root\nSystemdService=bus.service\n",
				"/usr/lib/systemd/system/bare.service":                          oneshot("true"),
				"/usr/lib/systemd/system/inst@.service":                         oneshot("true"),
				"/usr/lib/systemd/system/sock.service":                          oneshot("true", "[Install]", "Also=sock.socket"),
				"/usr/lib/systemd/system/sock.socket":                           "[Socket]\nListenStream=/run/sock\n[Install]\nWantedBy=sockets.target\n",
				"sockets.target.wants/sock.socket":                              "-> /usr/lib/systemd/system/sock.socket",
				"multi-user.target.wants/plain.service":                         "-> /usr/lib/systemd/system/plain.service",
				"/usr/lib/systemd/system/multi-user.target.wants/other.service": "-> ../other.service",
				"/usr/lib/systemd/system/masked.service":                        oneshot("true"),
				"masked.service":                                                "-> /dev/null",
			})
			n.boot(t)
			attacher := func() units.Attacher { return units.Attacher{Root: n.Root(), Address: n.bus()} }
			attach := func(unit, target string) string {
				parsed, err := levels.ParseTarget(target)
				if err != nil {
					t.Fatal(err)
				}
				warnings, err := attacher().Attach(t.Context(), unit, []levels.Target{parsed})
				if err != nil {
					warnings = append(warnings, err.Error())
				}

				return strings.Join(warnings, "\n")
			}
			for _, c := range []struct{ unit, target, want string }{
				{"plain.service", "init-3", ""},
				{"plain", "shut-last", ""},
				{"other.service", "init-3", ""},
				{"bus.service", "init-3", ""},
				{"bare.service", "master-3", ""},
				{"inst@x.service", "init-2", ""},
				{"sock.service", "init-4", "sock.socket starts it on demand, whatever its level; run: cssc attach sock.socket --init 4"},
				{"sock.socket", "init-4", ""},
				{"sock.service", "init-4", ""},
				{"none.service", "init-3", "attach none.service: invalid argument: there is no such unit"},
				{"masked.service", "init-3", "is masked"},
				{"inst@.service", "init-3", "is a template"},
				{"plain.service", "init-77", "there is no cssc-init-77.target"},
				{"cssc-init-2.target", "init-3", "part of cssc itself"},
			} {
				if got := attach(c.unit, c.target); !strings.Contains(got, c.want) || (c.want == "") != (got == "") {
					t.Errorf("attach %s %s: got %q, want %q", c.unit, c.target, got, c.want)
				}
			}
			members, err := n.driver.Members(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			for target, want := range map[levels.Target]string{
				initLevel(2):                            "inst@x.service",
				initLevel(3):                            "bus.service other.service plain.service",
				initLevel(4):                            "sock.service sock.socket",
				levels.RoleTarget(levels.RoleMaster, 3): "bare.service",
				levels.SequenceTarget(levels.Position{Sequence: levels.Shut, Level: levels.Last}): "plain.service",
			} {
				if got := strings.Join(members[target], " "); got != want {
					t.Errorf("members of %v: got %q, want %q", target, got, want)
				}
			}
			if len(members) != 5 {
				t.Errorf("members: got %v, want five targets", members)
			}
			if got := n.Run(t, "systemctl", "is-enabled", "plain.service"); got != "enabled\n" {
				t.Errorf("is-enabled: got %q", got)
			}

			// Only a level starts them.
			record := func() string {
				text := strings.Fields(n.Run(t, "sh", "-c", "cat /var/record; rm -f /var/record"))
				slices.Sort(text)

				return strings.Join(text, " ")
			}
			reboot := func() {
				n.Reboot(t)
				n.WaitBoot(t)
				// The call fails in any case, because no service takes the name.
				_, _, _ = n.Exec("busctl", "--timeout=5", "call", "org.freedesktop.DBus", "/org/freedesktop/DBus",
					"org.freedesktop.DBus", "StartServiceByName", "su", "org.example.Test", "0")
				n.driver = n.newDriver(t)
			}
			if got := record(); got != "other plain" {
				t.Errorf("started by the first boot: %q", got)
			}
			n.Run(t, "touch", "/var/record")
			reboot()
			if got := record(); got != "" {
				t.Errorf("started without their level: %q", got)
			}
			n.start(t, machine.StartUnits{Target: initLevel(3)})
			if got := record(); got != "bus other plain" {
				t.Errorf("started by the level: %q", got)
			}

			// systemctl disable and reenable take the level away, and cssc attach repairs it.
			for _, verb := range []string{"disable", "reenable"} {
				n.Run(t, "systemctl", verb, "plain.service")
				findings := units.Listed{}.CheckGraph(n.Root(), units.LevelRangesOf(machine.DefaultConfig("")))
				disabled := slices.ContainsFunc(findings, func(f units.Finding) bool {
					return f.Unit == "plain.service" && strings.Contains(f.Text, "run: cssc attach plain.service --init 3")
				})
				linked, _ := n.driver.Members(t.Context())
				if isMember := slices.Contains(linked[initLevel(3)], "plain.service"); isMember == disabled {
					t.Errorf("after systemctl %s: member %t, findings %v", verb, isMember, findings)
				}
				if got := attach("plain.service", "init-3"); got != "" {
					t.Errorf("attach after systemctl %s: %s", verb, got)
				}
			}

			for _, unit := range []string{"plain.service", "other.service", "bus.service", "sock.socket"} {
				if err := attacher().Detach(t.Context(), unit); err != nil {
					t.Errorf("detach: %v", err)
				}
			}
			if err := attacher().Detach(t.Context(), "plain.service"); !errors.Is(err, levels.ErrInvalid) {
				t.Errorf("detach twice: got %v, want ErrInvalid", err)
			}
			if members, err = n.driver.Members(t.Context()); err != nil || len(members) != 3 {
				t.Errorf("members after detach: got %v, %v, want three targets", members, err)
			}
			reboot()
			if got := record(); got != "bus other plain" {
				t.Errorf("started after detach: %q", got)
			}
			if got := n.Run(t, "systemctl", "is-active", "sock.socket"); got != "active\n" {
				t.Errorf("socket after detach: %q", got)
			}
			if _, err := os.Lstat(n.Root() + "/etc/systemd/system/plain.service.d"); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("detach left the drop-in's folder: %v", err)
			}
		})
	}
}
