package config

import (
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/recovery"
)

func TestNoKeyOfCompatChangesOrStopsAnything(t *testing.T) {
	t.Parallel()
	main := strings.Replace(groupNodes, "[security]", "[security]\nremote_operations = ['qualify']", 1) + groupDB + "[[address]]\nip = \"192.0.2.100/24\"\n"
	fresh, err := load(write(t, "cssc.toml", main), "n1")
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string][]string{
		"[compat]\nkeep_stopped_units = false\nignore_links = true\n":        {"ignore_links", "keep_stopped_units"},
		"[compat]\nallow_unlisted_requests = true\nseparate_groups = true\n": {"allow_unlisted_requests", "separate_groups"},
		"[compat]\nnever_known = [1, 'a']\nconvert_numbers = 'yes'\n":        {"never_known"},
		"[compat.deep]\nkey = 1\n":                                           {"deep"},
		"[[compat]]\nkey = 1\n":                                              nil,
		"compat = true\n":                                                    nil,
	} {
		for _, file := range []string{"compat.toml", "compat-0.4.toml", "compat-0.5.toml", "compat-0.6.toml", "conf.d/old.toml"} {
			c, err := load(write(t, "cssc.toml", main, file, text), "n1")
			if err != nil || !slices.Equal(c.IgnoredKeys, want) || len(c.CompatSettings) > 0 {
				t.Fatalf("%s with %q: ignored %q, files with an effect %q, %v; want only %q", file, text, c.IgnoredKeys, c.CompatSettings, err, want)
			}
			got := []any{c.Hash, c.Fingerprint, c.Levels, c.Security, c.NodeChecks(), len(c.Warnings), c.Groups[0].Digest}
			if same := []any{fresh.Hash, fresh.Fingerprint, fresh.Levels, fresh.Security, fresh.NodeChecks(), len(fresh.Warnings), fresh.Groups[0].Digest}; !reflect.DeepEqual(got, same) {
				t.Errorf("%s with %q gives\n%+v\nwant, as without it,\n%+v", file, text, got, same)
			}
		}
	}
}

func TestCompatFileKeepsItsSettingsBelowTheMainFile(t *testing.T) {
	t.Parallel()
	const kept = "[compat]\nignore_links = true\n[role.master]\non_member_failure = 'report'\n[role.vice]\non_member_failure = 'report'\n"
	dir := write(t, "cssc.toml", "[role.vice]\non_member_failure = 'restart'\n", "compat.toml", kept, "compat-0.6.toml", "[compat]\nignore_links = true\n")
	c, err := load(dir, "n1")
	if err != nil {
		t.Fatal(err)
	}
	if got := c.Levels.OnMemberFailure; got[levels.RoleMaster] != recovery.FailureReport || got[levels.RoleVice] != recovery.FailureRestart {
		t.Errorf("on_member_failure is %v, want report from compat.toml and restart from cssc.toml", got)
	}
	if got, want := fmt.Sprint(c.IgnoredKeys, c.CompatSettings), fmt.Sprintf("[ignore_links] [%s]", filepath.Join(dir, "compat.toml")); got != want {
		t.Errorf("ignored keys and files with an effect are %s, want %s", got, want)
	}
}

// TestConvertNumbersKeepsValuesAndHash compares with the hashes that 0.7 computes for the same files.
func TestConvertNumbersKeepsValuesAndHash(t *testing.T) {
	t.Parallel()
	const (
		numbers   = "[[resource]]\nname = 'db'\nagent = 'ocf:heartbeat:Dummy'\nparameters = { a = 0x1F, b = 4.0, c = 1.10, d = 0o750, e = '4.0' }\n"
		on, off   = "[compat]\nconvert_numbers = true\n", "[compat]\nconvert_numbers = false\n"
		converted = "e9c0458c91542022 map[a:31 b:4 c:1.1 d:488 e:4.0]"
		written   = "4b36c4bd610a5d72 map[a:0x1F b:4.0 c:1.10 d:0750 e:4.0]"
	)
	for _, test := range []struct{ compat, main, want string }{
		{on, numbers, converted}, {"", numbers + on, converted}, {on, numbers + off, written}, {"", numbers, written},
	} {
		c, err := load(write(t, "cssc.toml", test.main, "compat.toml", test.compat), "n1")
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(c.Hash, " ", c.Resources[0].Parameters); got != test.want || len(c.IgnoredKeys) > 0 {
			t.Errorf("%q after %q gives %s and ignores %q; want %s", test.main, test.compat, got, c.IgnoredKeys, test.want)
		}
		if hasEffect := len(c.CompatSettings) > 0; hasEffect != (test.compat == on) {
			t.Errorf("the files with an effect are %q, although compat.toml is %q", c.CompatSettings, test.compat)
		}
	}
}
