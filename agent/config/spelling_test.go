package config

import (
	"reflect"
	"strings"
	"testing"
)

const withHeaders = `[security]
insecure = true
[local]
node = "n1"
[sequence.init.level.1]
timeout = "5s"
[[node]]
name = "n1"
address = "192.0.2.1"
[[node]]
name = "n2"
address = "192.0.2.2"
[[node]]
name = "n3"
address = "192.0.2.3"
[[service]]
unit = "web"
level = 1
[[address]]
ip = "192.0.2.100/24"
[[component]]
name = "naming"
required = ["init:0"]
[[resource]]
name = "db"
agent = "ocf:heartbeat:Dummy"
[resource.parameters]
state = '''
a
b'''
[[check]]
name = "dirs"
command = """
test -d /etc
test -d /run"""
[[alert]]
name = "mail"
command = """
true
true"""
[[fence]]
node = "n2"
agent = "fence_ipmilan"
[fence.options]
ip = "192.0.2.12"
`

const withoutHeaders = `security.insecure = true
"local" = { 'node' = '''n1''' }
sequence = { init.level = { "1" = { timeout = "\u0035s" } } }
node = [
  { name = "n1", address = "192.0.2.1" }, # a comment
  { name = "n2", address = "192.0.2.2" },
  {
    name = "n3",
    address = "192.0.2.3",
  },
]
service = [{ level = 0x1, unit = "web" }]
address = [{ ip = "192.0.2.100/24" }]
component = [{ name = "naming", required = ["init:0",] }]
resource = [{ name = "db", agent = "ocf:heartbeat:Dummy", parameters.state = "a\nb" }]
check = [{ name = "dirs", command = "test -d /etc\ntest -d /run" }]
alert = [{ name = "mail", command = "true\ntrue" }]
fence = [{ node = "n2", agent = "fence_ipmilan", options = { ip = "192.0.2.12" } }]
`

// meaning returns a configuration without what describes its files.
func meaning(t *testing.T) func(Config, error) Config {
	t.Helper()

	return func(c Config, err error) Config {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		c.Main, c.Digest, c.Files, c.Warnings = "", "", nil, nil

		return c
	}
}

// TestSameDataGivesTheSameConfiguration saves one configuration in several ways, and passes each by every route.
func TestSameDataGivesTheSameConfiguration(t *testing.T) {
	t.Parallel()
	want := meaning(t)(Load(write(t, "cssc.toml", withHeaders)))
	windows := strings.ReplaceAll(withHeaders, "\n", "\r\n")
	for name, saved := range map[string]string{
		"CRLF": windows, "CRLF with a mark": "\ufeff" + windows, "CR": strings.ReplaceAll(withHeaders, "\n", "\r"),
		"mixed": strings.Replace(windows, "\r\n", "\n", 9), "UTF-16": utf16Text(windows, false), "UTF-16 BE": utf16Text(withHeaders, true),
		"inline": withoutHeaders, "inline with CRLF": strings.ReplaceAll(withoutHeaders, "\n", "\r\n"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			loaded, err := Load(write(t, "cssc.toml", saved))
			applied, _ := Normalize([]byte(saved))
			for route, got := range map[string]Config{
				"cssc.toml": meaning(t)(loaded, err),
				"conf.d":    meaning(t)(Load(write(t, "conf.d/a.toml", saved))),
				"apply":     meaning(t)(Check(t.TempDir(), JoinLocal(SplitLocal(applied)))),
				"join":      meaning(t)(Check(t.TempDir(), JoinLocal(SplitLocal(loaded.Main)))),
			} {
				if !reflect.DeepEqual(got, want) {
					t.Errorf("by %s:\n got %+v\nwant %+v", route, got, want)
				}
			}
			if SharedDigest(loaded.Main) != SharedDigest(applied) || len(NodeNames(loaded.Main)) != 3 {
				t.Errorf("the loaded text is not the applied one, or lacks nodes: %q", loaded.Main)
			}
		})
	}
}

func TestEmptyListsAreNoEntries(t *testing.T) {
	t.Parallel()
	text := "node = []\nservice = []\naddress = []\ncomponent = []\nresource = []\ncheck = []\nalert = []\nfence = [ # none\n]\n"
	if got, want := meaning(t)(Load(write(t, "cssc.toml", text))), meaning(t)(Load(t.TempDir())); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
}

func TestPositionsInAnySpelling(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"service = [\n  { unit = 'a' },\n  { level = 1 },\n]":          "3:3: service[2].unit: missing",
		"service = [{ unit = 'a' },\r\n { unit = 'b', rol = 'vice' }]": "2:16: service[2].rol: unknown key",
		"\ufeffservice = [{ unit = 'a' }, 'b']":                        "1:1: service: want entries that begin with [[service]], got a list",
		"limits = []":                                                  "1:1: limits: want a table [limits], got a list",
		"\r[limits]\r  history_runs = 'x'\r":                           "3:3: limits.history_runs: want a whole number",
		"[cluster]\r\n# Gr\xfc\xdfe\r\n":                               "2:2: cluster: not valid TOML: invalid UTF-8 byte: 0xfc",
	} {
		if _, err := Load(write(t, "cssc.toml", text)); err == nil || !strings.Contains(err.Error(), "cssc.toml:"+want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

// TestServicesAreSalvagedInAnySpelling checks that a mistake does not let the listed units start on every node at boot.
func TestServicesAreSalvagedInAnySpelling(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"x = = 1\nservice = [\n { unit = 'a' },\n # { unit = 'c' },\n { role = 'all', unit = 'b' },\n]\n[[check]]\nunit = 'd'\n",
		"\ufeff[[service]] # gr\xfcn\r\nunit = 'a' # \xfc\r\n[[service]]\r\nunit = 'b'\r\nrole = 'all'",
	} {
		got := SalvageServices(write(t, "cssc.toml", text))
		if len(got) != 2 || got[0].Unit != "a.service" || got[1].Unit != "b.service" || got[1].Target.Group != "init" {
			t.Errorf("%q: got %v, want a for the master and b for all nodes", text, got)
		}
	}
}

func TestSecretsOfInlineTablesAreHidden(t *testing.T) {
	t.Parallel()
	shown := strings.Join(Changes(Config{}, meaning(t)(Load(write(t, "cssc.toml", withoutHeaders)))), "\n") + RedactFile(withoutHeaders)
	for _, secret := range []string{`a\nb`, "test -d", "192.0.2.12"} {
		if strings.Contains(shown, secret) {
			t.Errorf("%s is shown:\n%s", secret, shown)
		}
	}
}

// Goal: a key that was appended below the wrong table is answered with the right table, not with a similar key.
func TestMisplacedKeyNamesItsTable(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"[[address]]\nip = '192.0.2.100/24'\nfailback = '5m'": "it belongs in [mastership]",
		"[[address]]\nip = '192.0.2.100/24'\nfalback = true":  `did you mean "fallback"`,
		"[[service]]\nunit = 'a'\nstart_period = '1s'":        "it belongs in [[check]]",
		"two_node = 'hold'": "it belongs in [mastership]",
	} {
		_, err := Check(t.TempDir(), text)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), " ip, ip,") { //nolint:dupword // the fault
			t.Errorf("%q: got %v, want %q and each choice once", text, err, want)
		}
	}
}

func TestOmittedProblemsGetNoAdvice(t *testing.T) {
	t.Parallel()
	full := &reader{problems: make([]Problem, maxProblems+1)}
	// Without a source, the search for a position would panic.
	(&table{reader: full, values: map[string]any{"failback": "5m"}}).reportUnknownKeys()
}
