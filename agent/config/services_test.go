package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// withServices loads three nodes with one [[service]] for each entry, whose keys are separated by ";".
func withServices(t *testing.T, entries ...string) (Config, error) {
	t.Helper()
	text := threeNodes
	for _, entry := range entries {
		text += "[[service]]\n" + strings.ReplaceAll(entry, ";", "\n") + "\n"
	}

	return load(write(t, "cssc.toml", text), "n1")
}

// TestServicesAreRead
//
// Goal: unit, role and level give the unit and the target that cssc attach would take.
// Method: one entry for each spelling.
func TestServicesAreRead(t *testing.T) {
	t.Parallel()
	for entry, want := range map[string]string{
		`unit = "nginx"`:                                 "nginx.service master-last",
		`unit = " nginx.service "`:                       "nginx.service master-last",
		`unit = "php8.2-fpm"; level = 3`:                 "php8.2-fpm.service master-3",
		`unit = "timer"; role = "vice"; level = "last"`:  "timer.service vice-last",
		`unit = "postgresql@15-main"; role = "all"`:      "postgresql@15-main.service init-last",
		`unit = "backup.timer"; role = "all"; level = 0`: "backup.timer init-0",
		`unit = 'srv-my\x2ddata.mount'; role = "spare"`:  `srv-my\x2ddata.mount spare`,
		`unit = "mail@a@b.org.socket"; role = "offline"`: "mail@a@b.org.socket offline",
	} {
		c, err := withServices(t, entry)
		if got := fmt.Sprint(c.Services); err != nil || got != "[{"+want+"}]" {
			t.Errorf("%s: got %s, %v; want %s", entry, got, err, want)
		}
	}
}

// TestInvalidServices
//
// Goal: a name that would change the meaning of a unit file, a path or a command is refused, as is an entry that cannot work.
// Method: one entry, or two, for each mistake.
func TestInvalidServices(t *testing.T) {
	t.Parallel()
	for entry, want := range map[string]string{
		`role = "vice"`:                         "service[1].unit: missing; every [[service]] needs one",
		`unit = ""`:                             `"" is not a unit name`,
		`unit = ".service"`:                     "is not a unit name",
		`unit = "a b"`:                          "is not a unit name",
		`unit = "a\nExecStart=/bin/sh"`:         "is not a unit name",
		`unit = "../../etc/a"`:                  "is not a unit name",
		`unit = "%H"`:                           "is not a unit name",
		`unit = "$(id)"`:                        "is not a unit name",
		`unit = "nginx*"`:                       "is not a unit name",
		`unit = "--all"`:                        "is not a unit name",
		`unit = "-.mount"`:                      "is not a unit name",
		`unit = "@a"`:                           "is not a unit name",
		`unit = "/srv/data"`:                    `is a path; want the name of a unit, like "nginx.service" or "srv-data.mount"`,
		`unit = "getty@"`:                       `getty@.service is a template; name an instance, like "getty@main.service"`,
		`unit = "dev-sda.device"`:               "systemd cannot start a unit of the type device",
		`unit = "cssc-postgresql"`:              "systemctl restart cssc-postgresql.service; to stop it without a failover: cssc pause",
		`unit = "cssc-drbd@data"`:               "systemctl restart cssc-drbd@data.service; to stop the use of the disk",
		`unit = "cssc-agent"`:                   "cssc-agent.service is part of cssc itself",
		`unit = "dbus"`:                         "every node needs dbus.service to run",
		`unit = "system.slice"`:                 "every node needs system.slice to run",
		`unit = "multi-user.target"`:            "every node needs multi-user.target to run",
		`unit = "a"; role = "primary"`:          `unknown value "primary"`,
		`unit = "a"; level = 11`:                "level 11 does not exist, the sequences init and promote have levels = 10",
		`unit = "a"; role = "all"; level = 11`:  "level 11 does not exist, the sequence init has levels = 10",
		`unit = "a"; role = "spare"; level = 1`: `it applies only to the roles "master", "vice" and "all"`,

		`unit = "` + strings.Repeat("a", 246) + `"`:              "the name of the unit has 254 characters, limit 253",
		`unit = "a"; [[service]]; unit = "a.service"; level = 2`: "a.service is listed twice, first at ",
		`unit = "a"; [[service]]; unit = "a"; role = "all"`:      "cssc.toml:13 for the master; remove one",
	} {
		_, err := withServices(t, entry)
		if invalid, ok := errors.AsType[*InvalidError](err); !ok || len(invalid.Problems) != 1 || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s: got %v, want one problem: %s", entry, err, want)
		}
	}
}

// TestServicesAreShared
//
// Goal: nodes agree on what the services mean, not on their spelling, and a plan names each change once.
// Method: compare the hashes and the changes of three files.
func TestServicesAreShared(t *testing.T) {
	t.Parallel()
	first, err1 := withServices(t, `unit = "a"`, `unit = "b"; role = "vice"`, `unit = "c"`)
	same, err2 := withServices(t, `unit = "c"`, `unit = "b.service"; role = "vice"`, `unit = "a"; role = "master"; level = "last"`)
	other, err3 := withServices(t, `unit = "b"; role = "vice"`, `unit = "b"; level = 2`, `unit = "c"`, `unit = "d"; role = "all"`)
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	if got := Changes(first, same); first.Hash != same.Hash || len(got) > 0 {
		t.Errorf("another spelling: hashes %s and %s, changes %q", first.Hash, same.Hash, got)
	}
	if got := Differences(first.Fingerprint, other.Fingerprint); first.Hash == other.Hash || !slices.Equal(got, []string{"service"}) {
		t.Errorf("other services: hashes %s and %s, differences %q", first.Hash, other.Hash, got)
	}
	want := []string{
		"service a.service is removed",
		"service b.service: the vice → the master (level 2) and the vice",
		"service d.service is added: runs on all nodes",
	}
	if got := Changes(first, other); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestServicesAreSalvaged
//
// Goal: a mistake in the file does not let the units of its services start on every node at boot.
// Method: mistakes before, inside and after the entries, and Windows line ends.
func TestServicesAreSalvaged(t *testing.T) {
	t.Parallel()
	text := "[cluster\nname = 1\n[[service]] # web\nunit = \"a\"\nrole = vice\n\n  [[ service ]]\r\nrole = \"all\"\r\nunit = \"b\"\r\n" +
		"[[check]]\nunit = \"c.service\"\n[[service]]\nunit = \"d e\"\n"
	got := fmt.Sprint(SalvageServices(write(t, "cssc.toml", text, "conf.d/f.toml", "[[service]]\nunit = \"f\"\nlvl = 1")))
	if want := "[{a.service master-last} {b.service init-last} {f.service master-last}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// TestStoppedServices
//
// Goal: a service is stopped for all its roles or for none, and no service runs without the mount below it.
// Method: entries that are accepted, and one for each refusal.
func TestStoppedServices(t *testing.T) {
	t.Parallel()
	const mount, refused = `unit = "srv.mount"; stopped = true; `, "srv.mount cannot be stopped while a.service runs"
	for _, c := range []struct {
		entries []string
		want    string
	}{
		{[]string{`unit = "a"; stopped = true`, `unit = "b"; stopped = false`}, "[{a.service master-last stopped} {b.service master-last}]"},
		{[]string{`unit = "a"; stopped = true`, `unit = "a"; role = "vice"; stopped = true`}, "[{a.service master-last stopped} {a.service vice-last stopped}]"},
		{[]string{`unit = "a"; stopped = true`, `unit = "a"; role = "vice"`}, "a.service is stopped for only one of its roles"},
		{[]string{`unit = "a"; stopped = "yes"`}, "service[1].stopped: "},
		{[]string{mount, `unit = "a"`}, refused},
		{[]string{mount + `level = 2`, `unit = "a"; level = 2`}, refused},
		{[]string{mount + `role = "all"; level = 1`, `unit = "a"; level = 2`}, refused},
		{[]string{mount, `unit = "a"; stopped = true`}, "[{srv.mount master-last stopped} {a.service master-last stopped}]"},
		{[]string{mount + `level = 3`, `unit = "a"; level = 2`}, "[{srv.mount master-3 stopped} {a.service master-2}]"},
		{[]string{mount, `unit = "a"; role = "vice"`}, "[{srv.mount master-last stopped} {a.service vice-last}]"},
	} {
		loaded, err := withServices(t, c.entries...)
		got := fmt.Sprint(loaded.Services)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%q: got %s, want %s", c.entries, got, c.want)
		}
	}
}

// TestStoppingIsAChange
//
// Goal: a stop or a start changes the hash and is named in the plan, and the recovery does not expect a stopped unit.
// Method: compare pairs of files.
func TestStoppingIsAChange(t *testing.T) {
	t.Parallel()
	const runs, stopped = `unit = "a"`, `unit = "a"; stopped = true`
	for _, c := range []struct{ from, to, want string }{
		{runs, stopped, "service a.service is stopped"},
		{stopped, runs, "service a.service is started"},
		{runs, runs + `; stopped = false`, ""},
		{runs, runs + `; [[service]]; unit = "b"; stopped = true`, "service b.service is added, and stopped"},
	} {
		from, err1 := withServices(t, c.from)
		to, err2 := withServices(t, c.to)
		if err := errors.Join(err1, err2); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(Changes(from, to), "\n"); got != c.want || (from.Hash == to.Hash) != (c.want == "") {
			t.Errorf("%s → %s: changes %q, hashes %s and %s; want %q", c.from, c.to, got, from.Hash, to.Hash, c.want)
		}
		if listed := fmt.Sprint(to.Levels.Recovery.Listed); strings.Contains(listed, "a.service") == (c.to == stopped) {
			t.Errorf("%s: the recovery expects %s", c.to, listed)
		}
	}
}

// TestStoppedSurvivesARoundTrip
//
// Goal: a stopped service stays stopped in a saved configuration, and if the file has a mistake. Other services do not get the key.
// Method: encode and decode the entries, and salvage them from a broken file.
func TestStoppedSurvivesARoundTrip(t *testing.T) {
	t.Parallel()
	services := SalvageServices(write(t, "cssc.toml", "[cluster\n[[service]]\nunit = \"a\"\nstopped = true\n[[service]]\nunit = \"b\"\n"))
	text, err := json.Marshal(services)
	var decoded []Service
	if err = errors.Join(err, json.Unmarshal(text, &decoded)); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(decoded, services) || !IsStopped(decoded, "a.service") || strings.Count(string(text), "Stopped") != 1 {
		t.Errorf("got %v from %s, want the key only for a.service", decoded, text)
	}
}
