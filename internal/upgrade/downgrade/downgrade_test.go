package downgrade

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
)

func directory(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	return dir
}

// requireFindings compares the beginning of each finding, without the directory.
func requireFindings(t *testing.T, dir string, got []string, want ...string) {
	t.Helper()
	if !slices.EqualFunc(got, want, func(a, b string) bool { return strings.HasPrefix(strings.TrimPrefix(a, dir+"/"), b) }) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestSettingsNameFileAndLine(t *testing.T) {
	t.Parallel()
	dir := directory(t, map[string]string{
		"compat.toml":   "[compat]\nignore_links = true\n",
		"cssc.toml":     "\ufeffcomponent = []\r\nsequence.init.on_failure = 'retry'\r\n\r\n[[address]]\r\nip = \"192.0.2.100/24\"\r\n",
		"conf.d/a.toml": "[[check]]\nname = \"web\"\nhttp = \"http://127.0.0.1/\"\nhost = \"example.test\"\n",
	})
	const list = "cssc.toml:1: component is a list in brackets"
	requireFindings(t, dir, Settings(dir, V04))
	requireFindings(t, dir, Settings(dir, V03), list, "conf.d/a.toml:4: check.host is unknown")
	requireFindings(t, dir, Settings(dir, V02), list, "cssc.toml:2: sequence.init.on_failure cannot be 'retry'",
		"conf.d/a.toml:1: check is unknown")
	requireFindings(t, dir, Settings(t.TempDir(), V01))
	requireFindings(t, dir, Settings(directory(t, map[string]string{"cssc.toml": "["}), V03), "the configuration is not valid")
}

func TestEarlierReleasesCannotStopAService(t *testing.T) {
	t.Parallel()
	const service = "[[service]]\nunit = \"web\"\n"
	dir := directory(t, map[string]string{"cssc.toml": service + "stopped = true\n"})
	requireFindings(t, dir, Settings(dir, V03), "cssc.toml:3: service.stopped is unknown")
	requireFindings(t, dir, Settings(directory(t, map[string]string{"cssc.toml": service}), V03))
}

func TestEarlierReleasesAllowNoResourceInAnAvailablePair(t *testing.T) {
	t.Parallel()
	const pair = "[local]\nnode = 'n1'\n[security]\ninsecure = true\n[mastership]\ntwo_node = 'available'\n" +
		"[[node]]\nname = 'n1'\naddress = '192.0.2.1'\n[[node]]\nname = 'n2'\naddress = '192.0.2.2'\n[[address]]\nip = '192.0.2.100/24'\n"
	dir := directory(t, map[string]string{"cssc.toml": pair + "[[resource]]\nname = 'web'\nagent = 'ocf:heartbeat:nginx'\n"})
	requireFindings(t, dir, Settings(dir, V04), `two_node = "available" allows no [[resource]]`)
	requireFindings(t, dir, Settings(directory(t, map[string]string{"cssc.toml": pair}), V04))
}

func TestEarlierReleasesHaveNoResourceOfAllNodes(t *testing.T) {
	t.Parallel()
	dir := directory(t, map[string]string{"cssc.toml": "[[resource]]\nname = 'web'\nagent = 'ocf:heartbeat:nginx'\nrole = 'all'\n"})
	requireFindings(t, dir, Settings(dir, V04), "cssc.toml:4: resource.role cannot be 'all'")
}

func TestWindowsLineEndsInAString(t *testing.T) {
	t.Parallel()
	files := map[string]string{"cssc.toml": "[[check]]\r\nname = \"a\"\r\ncommand = \"\"\"\r\ntrue\r\ntrue\"\"\"\r\n"}
	dir := directory(t, files)
	requireFindings(t, dir, Settings(dir, V03), "cssc.toml: a string has Windows line ends")
	requireFindings(t, dir, Settings(dir, V04))
	files["compat.toml"] = "[compat]\nhash_line_ends = true\n"
	requireFindings(t, dir, Settings(directory(t, files), V03))
}

func TestUnitsThatAReleaseCannotStart(t *testing.T) {
	t.Parallel()
	dir := directory(t, map[string]string{
		"app.service":                               "[Service]\nEnvironmentFile=/run/cssc/role.env\nRestart=always\n",
		"other.service":                             "[Service]\n# EnvironmentFile=/run/cssc/role.env\nType=oneshot\n",
		"cssc-address@.service.d/a.conf":            "[Service]\nRestart=always\n",
		"cssc-.service.d/all.conf":                  "[Service]\nExecStopPost=/bin/kill $MAINPID\n",
		"cssc-address@192.0.2.100.service.d/b.conf": "[Service]\nExecStart=\nExecStart=/usr/sbin/cssc-address --start ${ADDRESS}\n",
		"cssc-address@192.0.2.101.service.d/c.conf": "[Service]\nExecStart=\nExecStart=/usr/sbin/cssc-address ${ADDRESS}\n",
		"cssc-address@192.0.2.102.service.d/d.conf": "[Service]\nExecStartPre=/bin/true\n",
		"cssc-address@192.0.2.103.service.d/e.conf": "[Service]\nType=notify\n",
		"cssc-address@192.0.2.104.service.d/f.conf": "[Service]\nExecStart=\nExecStart=/opt/wrapper\n",
		"cssc-address@.service":                     "[Service]\nType=oneshot\n",
	})
	requireFindings(t, dir, Units(dir, V02), "app.service reads", "cssc-address@.service is written for a oneshot",
		"cssc-address@192.0.2.100.service.d/b.conf is written for a oneshot")
	requireFindings(t, dir, Units(dir, V04))
	requireFindings(t, dir, Units(dir, V03),
		"cssc-.service.d/all.conf is written for a running",
		"cssc-address@.service.d/a.conf is written for a running", "cssc-address@192.0.2.101.service.d/c.conf is written for a running",
		"cssc-address@192.0.2.103.service.d/e.conf is written for a running", "cssc-address@192.0.2.104.service.d/f.conf is written for a running")
}

func TestStateAndCallbacksThatAReleaseLacks(t *testing.T) {
	t.Parallel()
	state := &agreed.State{Pause: agreed.Pause{ID: 1}, InSync: agreed.InSyncSets{"db": {}}}
	requireFindings(t, "", State(state, V02), "the cluster is paused", "db has an in-sync set")
	requireFindings(t, "", State(state, V03))
	requireFindings(t, "", State(&agreed.State{}, V02))
	state = &agreed.State{Checkpoints: map[string]levels.Checkpoint{"counter": {}}}
	requireFindings(t, "", State(state, V02), "counter has a checkpoint")
	requireFindings(t, "", State(state, V03), "counter has a checkpoint")
	requireFindings(t, "", State(state, V04))
	all := []levels.Registration{
		{Component: "a", Position: levels.Position{Sequence: levels.Init}},
		{Component: "b", Position: levels.Position{Sequence: levels.Reconnect, Level: 1}},
		{Component: "b", Position: levels.Position{Sequence: levels.Reconnect, Level: 2}},
		{Component: "c", Position: levels.Position{Sequence: levels.Init}, OnFailure: levels.PolicyRetry},
	}
	requireFindings(t, "", Registrations(all, V02), "b is registered for reconnect", "c is registered with the policy retry")
	requireFindings(t, "", Registrations(all, V03))
}

func TestSettingsNameFilesThatOlderReleasesCannotDecode(t *testing.T) {
	t.Parallel()
	keyring := filepath.Join(directory(t, map[string]string{"keyring": "\ufeffkey\r\n"}), "keyring")
	dir := directory(t, map[string]string{"cssc.toml": "[security]\rkeyring = '" + keyring + "'\r"})
	requireFindings(t, dir, Settings(dir, V03), "cssc.toml: its lines end with", keyring+": save it as UTF-8")
	requireFindings(t, dir, Settings(dir, V04))
}

func TestKeyOfTheUpgradeIsNoObstacle(t *testing.T) {
	t.Parallel()
	const text = "[compat]\nkeep_stopped_units = true\n"
	dir := directory(t, map[string]string{"compat-0.4.toml": text})
	for _, release := range []Release{V02, V03, V04, V05} {
		requireFindings(t, dir, Settings(dir, release))
	}
	dir = directory(t, map[string]string{"cssc.toml": text})
	requireFindings(t, dir, Settings(dir, V04), "cssc.toml:2: compat.keep_stopped_units is unknown")
	requireFindings(t, dir, Settings(dir, V05))
}

func TestGroupsNeedTheFifthRelease(t *testing.T) {
	t.Parallel()
	dir := directory(t, map[string]string{"cssc.toml": "[[group]]\nname = 'db'\n[[service]]\nunit = 'a'\ngroup = 'db'\n" +
		"[[address]]\nip = '192.0.2.100/24'\ngroup = 'default'\n" +
		"[[resource]]\nname = 'web'\nagent = 'ocf:heartbeat:nginx'\nparameters = {group = 'www'}\n"})
	requireFindings(t, dir, Settings(dir, V04), "cssc.toml:1: group is unknown", "cssc.toml:5: service.group", "cssc.toml:8: address.group")
	requireFindings(t, dir, Settings(dir, V05))
}

func TestAvailableDefaultGroupNeedsAnAddressInTheFifthRelease(t *testing.T) {
	t.Parallel()
	dir := directory(t, map[string]string{"cssc.toml": "[local]\nnode = 'n1'\n[security]\ninsecure = true\n[mastership]\ntwo_node = 'available'\n" +
		"[[node]]\nname = 'n1'\naddress = '192.0.2.1'\n[[node]]\nname = 'n2'\naddress = '192.0.2.2'\n" +
		"[[group]]\nname = 'a'\n[[service]]\nunit = 'nginx'\nrole = 'all'\n[[address]]\nip = '192.0.2.100/24'\ngroup = 'a'\n"})
	requireFindings(t, dir, Settings(dir, V05), `two_node = "available" needs an address in the default group`)
}

func TestSixthReleaseLacksTheKeysAndTheOptionOfCallbacks(t *testing.T) {
	t.Parallel()
	const text = "[compat]\nspare_callback_services = true\nallow_unreached_callbacks = true\n"
	dir := directory(t, map[string]string{"compat-0.6.toml": text})
	requireFindings(t, dir, Settings(dir, V06))
	dir = directory(t, map[string]string{"cssc.toml": text})
	requireFindings(t, dir, Settings(dir, V06), "cssc.toml:2: compat.spare_callback_services", "cssc.toml:3: compat.allow_unreached_callbacks")
	registered := []levels.Registration{{Component: "store", CatchUp: true}, {Component: "porter"}}
	requireFindings(t, dir, Registrations(registered, V06), "store is registered with the option catch-up")
}
