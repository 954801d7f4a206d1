package config_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

func parseChecks(t *testing.T, text string) config.Config {
	t.Helper()
	c, err := config.Check(t.TempDir(), text)
	if err != nil {
		t.Fatal(err)
	}

	return c
}

func TestChecksAreRead(t *testing.T) {
	t.Parallel()
	got := parseChecks(t, `
[[check]]
name = "web"
unit = "nginx.service"
http = "https://localhost/up"
interval = "100ms"
timeout = "50ms"
fall = 3
rise = 4
start_period = "1m"
wait = true
status = 204
body = "ok"
ca_file = "/ca.pem"
host = "shop.example.com:8443"
[[check]]
name = "script"
command = "test -e /x"
[[check]]
name = "cable"
link = "eth0"
`).Checks
	want := []config.HealthCheck{
		{
			Name: "web", Kind: "http", Target: "https://localhost/up", Unit: "nginx.service", Interval: 100 * time.Millisecond,
			Timeout: 50 * time.Millisecond, Fall: 3, Rise: 4, StartPeriod: time.Minute, Wait: true, Status: 204, Body: "ok", CAFile: "/ca.pem",
			Host: "shop.example.com:8443",
		},
		{
			Name: "script", Kind: "command", Command: []string{"/bin/sh", "-c", "test -e /x"}, User: "nobody",
			Interval: time.Second, Timeout: time.Second, Fall: 2, Rise: 2,
		},
		{Name: "cable", Kind: "link", Target: "eth0", Interval: time.Second, Timeout: time.Second, Fall: 1, Rise: 1},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestInvalidChecks(t *testing.T) {
	t.Parallel()
	const tcp = "tcp = '127.0.0.1:1'\n"
	for lines, want := range map[string]string{
		"":                                     "nothing to check",
		tcp + "ping = '127.0.0.1'":             "already has tcp",
		"tcp = '127.0.0.1'":                    "want host:port",
		"tcp = '127.0.0.1:70000'":              "want host:port",
		"ping = '192.0.2.256'":                 "want an IP address",
		"link = 'a b'":                         "not the name of an interface",
		"http = 'u:hunter2@localhost/'":        "want a URL",
		"http = http://u:hunter2@localhost/":   "not valid TOML",
		"stand_in = 'pacemaker'":               `want "keepalived"`,
		"stand_in = 'keepalived'\nfall = 2":    "only to other kinds",
		tcp + "keepalived = true":              "only to a check with command",
		"link = 'a'\none_node = true":          "only to a check with http, tcp or command",
		"command = 'a'\ncounts = false":        "only to a check with keepalived",
		"command = []":                         "want a program",
		"command = ' '":                        "want a program",
		"command = ['a', 1]":                   "want a list of strings",
		"command = ['./a']":                    "relative path",
		"command = ['psql -W hunter2']":        "separate them",
		"command = 'a'\nuser = 'a b'":          "not the name of a user",
		tcp + "user = 'root'":                  "applies only to a check with command",
		tcp + "wait = true":                    "applies only to a check with unit",
		tcp + "status = 200":                   "applies only to a check with http",
		tcp + "unit = 'nginx'":                 "not a unit name",
		tcp + "unit = 'a@.service'":            "not a unit name",
		tcp + "unit = 'a.mount'\nwait = true":  "only a service",
		waitsForAddress:                        "is added after all levels",
		tcp + "interval = '99ms'":              "from 100ms",
		tcp + "fall = 0":                       "1…100",
		"http = 'http://a/'\nhost = 'b/c'":     "want a host name",
		"http = 'http://a/'\nhost = 'b:0'":     "want a host name",
		"http = 'http://a/'\nhost = ''":        "want a host name",
		"tcp = 'a:1'\nhost = 'b'":              "applies only to a check with http",
		"http = 'http://a/'\ninsecure = true":  "applies only to an https:// URL",
		tcp + "[[check]]\nname = 'c'\n" + tcp:  "listed twice",
		tcp + "[[check]]\nname = 'a:'\n" + tcp: "is not a name",
	} {
		_, err := config.Check(t.TempDir(), "[[check]]\nname = 'c'\n"+lines+"\n")
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got %v, want %q and no password", lines, err, want)
		}
	}
	var many strings.Builder
	for i := range 65 {
		fmt.Fprintf(&many, "[[check]]\nname = 'c%d'\n%s", i, tcp)
	}
	if _, err := config.Check(t.TempDir(), many.String()); err == nil || !strings.Contains(err.Error(), "more than 64 checks") {
		t.Errorf("65 checks: got %v", err)
	}
}

const waitsForAddress = "http = 'http://192.0.2.9:80/'\nunit = 'a.service'\nwait = true\n[[address]]\nip = '192.0.2.9/24'"

func TestChecksAreShared(t *testing.T) {
	t.Parallel()
	const check = "[[check]]\nname = 'c'\ntcp = '127.0.0.1:1'\n"
	none, one, other := parseChecks(t, ""), parseChecks(t, check), parseChecks(t, check+"fall = 3\n")
	if none.Hash == one.Hash || one.Hash == other.Hash {
		t.Errorf("got the hashes %s, %s and %s, want different ones", none.Hash, one.Hash, other.Hash)
	}
	if got := config.Differences(one.Fingerprint, other.Fingerprint); !reflect.DeepEqual(got, []string{"check"}) {
		t.Errorf("got the differences %q, want check", got)
	}
}

func TestInterfacesOfAddressesAreChecked(t *testing.T) {
	t.Parallel()
	c := parseChecks(t, `
[[address]]
ip = "192.0.2.10/24"
[[address]]
ip = "192.0.2.11/24"
[[address]]
ip = "198.51.100.1/32"
interface = "eth1"
[[address]]
ip = "198.51.100.2/32"
interface = "eth2"
[[check]]
name = "slow"
link = "eth2"
fall = 5
[[check]]
name = "unit"
unit = "a.service"
tcp = "127.0.0.1:1"
`)
	names := func() (all string) {
		for _, check := range c.NodeChecks() {
			all += check.Name + " "
		}

		return all
	}
	if got, want := names(), "slow unit link:192.0.2.0/24 port:192.0.2.0/24 link:eth1 port:eth1 port:eth2 "; got != want {
		t.Errorf("eligible node: got %q, want %q", got, want)
	}
	if c.Levels.Eligible = false; names() != "unit " {
		t.Errorf("witness: got %q, want only the check of the unit", names())
	}
}

func TestSecretsOfChecksAreLeftOut(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		`http = "http://u:hunter2@localhost/a?token=hunter2"`, `command = ["login", "hunter2"]`, `command = "PASSWORD=hunter2 login"`,
		"command = [\n'login',\n'hunter2']", "tcp = 'localhost:1'\n# command = 'login hunter2'",
	} {
		text := "[[check]]\nname = 'c'\n" + line + "\n"
		c := parseChecks(t, text)
		document, _ := json.Marshal(c)
		redacted, err := config.RedactJSON(document)
		if err != nil {
			t.Fatal(err)
		}
		for _, shown := range []string{
			c.Checks[0].PublicTarget(), string(redacted), config.RedactFile(text), config.RedactFile(text + "broken\n"),
			fmt.Sprint(config.Changes(config.Config{}, c)),
		} {
			if strings.Contains(shown, "hunter2") {
				t.Errorf("%s: the password is in: %s", line, shown)
			}
		}
	}
}

func TestProgramAndAccountOfACheck(t *testing.T) {
	t.Parallel()
	plain := filepath.Join(t.TempDir(), "plain")
	if err := os.WriteFile(plain, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for lines, want := range map[string]string{
		"command = ['true']":                 "",
		"command = ['no-such-program']":      "is not found in",
		"command = ['/no/such']":             "/no/such does not exist",
		"command = ['" + plain + "']":        "is not executable",
		"command = 'true'\nuser = 'no-such'": "user no-such is not in /etc/passwd",
	} {
		check := parseChecks(t, "[[check]]\nname = 'c'\n"+lines+"\n").Checks[0]
		_, noProgram := check.Program()
		_, noAccount := check.Account()
		if got := errors.Join(noProgram, noAccount); (got == nil) != (want == "") || !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%q: got %v, want %q", lines, got, want)
		}
	}
}

func TestMinorIsStoredOnlyIfItDiffersFromItsDefault(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]levels.CheckWeight{
		"command = 'true'\nminor = true":                     "",
		"command = 'true'\nminor = false":                    levels.CheckMajor,
		"link = 'eth1'\nminor = true":                        levels.CheckMinor,
		"link = 'eth1'\nminor = false":                       "",
		"command = 'true'\nunit = 'a.service'\nminor = true": levels.CheckMinor,
	} {
		if got := parseChecks(t, "[[check]]\nname = 'a'\n"+keys).Checks[0].Weight; got != want {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
}

func TestMinorLinkCheckLeavesThatOfTheAddress(t *testing.T) {
	t.Parallel()
	c := parseChecks(t, "[[check]]\nname = 'a'\nlink = 'eth0'\nminor = true\n[[address]]\nip = '192.0.2.9/24'\ninterface = 'eth0'")
	if checks := c.NodeChecks(); len(checks) != 3 || checks[1].Weight != "" {
		t.Errorf("got %+v, want the implicit check too", checks)
	}
}
