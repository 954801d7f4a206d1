package main

import (
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/BurntSushi/toml"
	"github.com/prometheus/procfs"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/replica"
	"github.com/cssc-ha/cssc/internal/replicated"
)

const validConfig = `version = 17
port = 5433
system_identifier = "7"
data_directory = "/srv/data/"
config_file = "/srv/postgresql.conf"
bin_directory = "/usr/bin"`

func TestConfigAsEditorsSaveIt(t *testing.T) {
	t.Parallel()
	c, err := parseConfig([]byte("\ufeff" + strings.ReplaceAll(validConfig+"\nhang_timeout = \"1m\"", "\n", "\r\n")))
	if err != nil || c.Port != 5433 || c.DataDirectory != "/srv/data" || c.HangTimeout != time.Minute || c.Mode != replica.Synchronous {
		t.Errorf("got %+v, %v", c, err)
	}
}

func TestInvalidConfigIsRefused(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		validConfig + "\nmode = \"fast\"":                    `mode is "fast"`,
		validConfig + "\ngroup = '../db'":                    "not the name of a group",
		validConfig + "\nmod = 1":                            `unknown key "mod"`,
		validConfig + "\nstandby_timeout = 2":                `at least "1s"`,
		validConfig + "\nmax_lag = 0":                        "max_lag is 0",
		strings.Replace(validConfig, "17", "14", 1):          "version is 14",
		strings.Replace(validConfig, "5433", "70000", 1):     "port is 70000",
		strings.Replace(validConfig, "/srv/data/", "/", 1):   "absolute paths",
		strings.Replace(validConfig, "/srv/data/", "dir", 1): "absolute paths",
	} {
		if _, err := parseConfig([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q, for\n%s", err, want, text)
		}
	}
}

func TestTokenSurvivesLineBreaksButNoDamage(t *testing.T) {
	t.Parallel()
	c, _ := parseConfig([]byte(validConfig))
	want := token{c.shared, "secret"}
	text, _ := want.encode()
	if got, err := decodeToken(text[:50] + "\r\n " + text[50:] + "\n"); err != nil || got != want {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	for _, damaged := range []string{"", text[:len(text)-1], text[1:], "cssc1_abc"} {
		if _, err := decodeToken(damaged); err == nil {
			t.Errorf("%q is accepted", damaged)
		}
	}
}

func TestEachNodeHasItsOwnValidSlot(t *testing.T) {
	t.Parallel()
	seen := map[string]bool{}
	for _, node := range []string{"n1", "N1", "db-1", "db.1", "db_1", strings.Repeat("a", 63), strings.Repeat("a", 62) + "b"} {
		name := slotName(node)
		if seen[name] || !regexp.MustCompile(`^[a-z0-9_]+$`).MatchString(name) || len(standbyName(node, replica.Origin{Overrides: 99999})) > 63 {
			t.Errorf("%s has the slot %q", node, name)
		}
		seen[name] = true
	}
}

func TestCommitsWaitUnlessTheyMayContinueAlone(t *testing.T) {
	t.Parallel()
	for want, settings := range map[string]replica.Settings{
		`"(no standby)"`:           {},
		``:                         {MayCommitAlone: true},
		`2 ("cssc_n2", "cssc_n3")`: {MayCommitAlone: true, WaitFor: []string{"n2", "n3"}},
		`1 ("cssc_n2.3")`:          {WaitFor: []string{"n2"}, Origin: replica.Origin{Overrides: 3}},
	} {
		if got := standbyNames(&settings); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAccessRulesFollowTheNodes(t *testing.T) {
	t.Parallel()
	const own = "# mine\r\nhost shop all 0.0.0.0/0 reject"
	at := func(ip string) replicated.Host {
		return replicated.Host{Name: "db.example", IP: netip.MustParseAddr(ip)}
	}
	hosts := map[string]replicated.Host{"n1": at("192.0.2.1"), "n2": at("2001:db8::2"), "n3": {Name: "unresolved.example"}}
	withAccessRules := new(transport).withAccessRules
	got := withAccessRules(withAccessRules(own, map[string]replicated.Host{"gone": at("192.0.2.9")}), hosts)
	for _, want := range []string{" 192.0.2.1/32 ", " 2001:db8::2/128 "} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in\n%s", want, got)
		}
	}
	if strings.Contains(got, "192.0.2.9") || strings.Contains(got, "example") || !strings.HasSuffix(got, "\n"+own) || withAccessRules(got, hosts) != got {
		t.Errorf("got\n%s", got)
	}
}

func TestPositionsAreParsed(t *testing.T) {
	t.Parallel()
	got := parseHistory("1\t0/3000158\tno recovery target specified\n\n# a comment\n3\tA/1\tnone")
	if want := map[uint32]replica.LSN{1: 0x3000158, 3: 0xA00000001}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := segmentStart("00000002000000FE", "16777216"); got != 0x2FE000000 {
		t.Errorf("got %X, want 2FE000000", got)
	}
	if got := segmentStart("", "16777216"); got != 0 {
		t.Errorf("got %X for a null value, want 0", got)
	}
}

func TestVersionIsNeverGuessed(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	write := func(path, text string) {
		if err := replaceFile(filepath.Join(root, path), []byte(text), publicMode, false); err != nil {
			t.Fatal(err)
		}
	}
	check := func(asked, want int) {
		t.Helper()
		if _, got, err := (&location{name: "main", version: asked}).findDebianCluster(root); got != want || (err != nil) != (want == 0) {
			t.Errorf("got version %d, %v, want %d", got, err, want)
		}
	}
	check(0, 0)
	write("15/main/postgresql.conf", "")
	if err := os.MkdirAll(filepath.Join(root, "17/main"), publicDirectoryMode); err != nil {
		t.Fatal(err)
	}
	check(0, 15)
	write("17/main/postgresql.conf", "")
	check(0, 0)
	check(17, 17)
	write("15/main/start.conf", "# auto\ndisabled\n")
	check(0, 15)
}

func TestLastValidSettingsAreTheUsersOwn(t *testing.T) {
	rows := [][]string{
		{settingsPath, "wal_keep_size", "256MB", "t"},
		{"/srv/postgresql.conf", "work_mem", "4MB", "f"},
		{"/srv/conf.d/a.conf", "archive_command", "test -e 'a\\b'\nexit", "t"},
		{"/srv/data/" + autoConfigName, "work_mem", "8MB", "t"},
		{"", "shared_buffers", "", "f"},
	}
	const want = "work_mem = '4MB'\n" + `archive_command = 'test -e \'a\\b\'\nexit'` + "\n"
	if text, isLoadable := ownLines(rows); text != want || !isLoadable {
		t.Errorf("got %q, loadable %t, want %q", text, isLoadable, want)
	}
	if _, isLoadable := ownLines(rows[1:2]); isLoadable {
		t.Error("files of which the server applies nothing count as loadable")
	}
}

func TestRejectedSettingsNameTheirCause(t *testing.T) {
	const cause = `unrecognized configuration parameter "no_such_setting" in file "/srv/postgresql.conf" line 7`
	for messages, want := range map[string]string{
		"LOG:  skipping missing configuration file\nLOG:  " + cause + "\nFATAL:  configuration file contains errors\n": cause,
		"postgres: could not access the file\n": "postgres: could not access the file",
	} {
		if got := causeIn(messages); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestFailedRehearsalNamesItsCause(t *testing.T) {
	t.Parallel()
	const (
		routine = "00000 LOG:  listening on Unix socket\n"
		noTLS   = "F0000 LOG:  hostssl record cannot match because SSL is disabled\nF0000 CONTEXT:  line 2 of configuration file \"/hba\"\n"
		typo    = "F0000 LOG:  invalid method\nF0000 CONTEXT:  line 7 of configuration file \"/hba\"\n"
		fatal   = "XX000 FATAL:  could not load\n"
	)
	for messages, want := range map[string]string{
		routine + noTLS + typo + noTLS + fatal + routine: "could not load: invalid method, line 7",
		routine + noTLS + fatal:                          "could not load",
		"postgres: too few connections\n":                "too few connections",
		routine + typo:                                   "",
	} {
		if got := fatalCause(messages); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestSharedMemoryMustFitTheMachine(t *testing.T) {
	t.Parallel()
	machine := &procfs.Meminfo{MemTotal: new(uint64(2048)), SwapTotal: new(uint64(1024)), Hugetlb: new(uint64(1024))}
	for _, c := range []struct {
		size, hugePages string
		memory          *procfs.Meminfo
		fits            bool
	}{
		{"3", "try", machine, true},
		{"4", "off", machine, false},
		{"1", "on", machine, true},
		{"2", "on", machine, false},
		{"9", "on", &procfs.Meminfo{}, true},
		{"1", "off", readMemory(), true},
		{"999999999999", "off", readMemory(), false},
	} {
		if got := lackOfMemory(c.size, c.hugePages, c.memory); (got == "") != c.fits {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestOnlyANamedGroupIsSavedAndPassedOn(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]replicated.Group{"": "", `group = "default"`: "", `group = "db"`: "db"} {
		c, err := parseConfig([]byte(validConfig + "\n" + line))
		saved, _ := toml.Marshal(c)
		if again, _ := parseConfig(saved); err != nil || again.Group != want || strings.Contains(string(saved), "group") != (want != "") {
			t.Errorf("%q: %v, saved as\n%s", line, err, saved)
		}
		text, _ := (&token{c.shared, "secret"}).encode()
		if got, err := decodeToken(text); err != nil || got.Group != want {
			t.Errorf("%q: the token has %+v, %v", line, got, err)
		}
	}
}
