package main

import (
	"slices"
	"strings"
	"testing"
)

func TestDebianEnvironmentIsRead(t *testing.T) {
	t.Parallel()
	got := parseDebianEnvironment("# A = 1\nB = 'it''s # \\\\ \\'x' # note\r\n  C=/srv/a:b\r\nD 7\nE = ''\nF = 'open\n")
	if want := []string{`B=it's # \ 'x`, "C=/srv/a:b", "D=7", "E="}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEnvironmentStaysText(t *testing.T) {
	t.Parallel()
	got := environmentSection([]string{"A=\"x\"\nUser=y", "HOME=/", "PG_OOM_ADJUST_VALUE=0"}, [][2]any{{"/etc/a b", true}, {"/etc/c", false}})
	if want := "[Service]\n" + `Environment="A=\"x\"\nUser=y"` + "\nEnvironmentFile=-/etc/a b\nEnvironmentFile=/etc/c\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRPMServerIsNeverGuessed(t *testing.T) {
	t.Parallel()
	servers := []rpmServer{{dataDirectory: "/own"}, {dataDirectory: "/16", version: 16}, {dataDirectory: "/17", version: 17}}
	for version, want := range map[int]string{0: "", 15: "/own", 17: "/17"} {
		if got, err := chooseRPMServer(servers, version); got != want || (err != nil) != (want == "") {
			t.Errorf("version %d: got %q, %v, want %q", version, got, err, want)
		}
	}
}

func TestIncompleteTLSIsRefused(t *testing.T) {
	t.Parallel()
	for lines, want := range map[string]string{
		`sslmode = "prefer"`:                          `sslmode is "prefer"`,
		`sslrootcert = "/ca"`:                         `sslmode is ""`,
		`sslmode = "verify-full"`:                     "needs sslrootcert",
		"sslmode = 'require'\nsslcert = '/c'":         "need each other",
		"sslmode = 'require'\nsslrootcert = 'ca.crt'": "absolute paths",
	} {
		if _, err := parseConfig([]byte(validConfig + "\n" + lines)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q, for\n%s", err, want, lines)
		}
	}
}
