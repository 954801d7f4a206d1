package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// upgraded returns a directory as the upgrade from a release leaves it.
func upgraded(t *testing.T, release, main string) string {
	t.Helper()
	dir := t.TempDir()
	files := map[string]string{mainFile: main}
	sources := map[string]string{names.CompatName: release, names.Compat04Name: "0.4", names.Compat05Name: "0.5", names.Compat06Name: "0.6"}
	for name, source := range sources {
		kept, err := os.ReadFile("../../contrib/dist/compat/" + source + ".toml")
		if err != nil {
			t.Fatal(err)
		}
		files[name] = string(kept)
	}
	if release >= "0.4" {
		delete(files, names.CompatName)
	}
	if release >= "0.5" {
		delete(files, names.Compat04Name)
	}
	if release >= "0.6" {
		delete(files, names.Compat05Name)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	return dir
}

func loadUpgraded(t *testing.T, release, main string) Config {
	t.Helper()
	c, err := load(upgraded(t, release, main), "n1")
	if err != nil {
		t.Fatal(err)
	}

	return c
}

func TestUpgradeKeepsHashAndDefaults(t *testing.T) {
	t.Parallel()
	const main = "[[address]]\nip = \"192.0.2.100/24\"\n"
	fresh, err := Check(t.TempDir(), main)
	if err != nil {
		t.Fatal(err)
	}
	for _, release := range []string{"0.1", "0.2", "0.3", "0.4"} {
		if c := loadUpgraded(t, release, main); c.Hash != fresh.Hash || c.Main != main {
			t.Errorf("after %s, hash and text are %s and %q, want %s and %q", release, c.Hash, c.Main, fresh.Hash, main)
		} else if !c.Levels.Recovery.KeepsPolicies || fresh.Levels.Recovery.KeepsPolicies {
			t.Errorf("on_failure must have its old meaning after %s, and only after an upgrade", release)
		}
	}
	c := loadUpgraded(t, "0.2", main)
	if len(c.NodeChecks()) != 0 || len(fresh.NodeChecks()) != 2 {
		t.Errorf("got the checks %v after 0.2 and %v without an upgrade, want a link and a port only in the second", c.NodeChecks(), fresh.NodeChecks())
	}
	if got := c.Levels.OnMemberFailure; got[levels.RoleVice] != levels.FailureReport || got[levels.RoleMaster] != levels.FailureSwitchover {
		t.Errorf("on_member_failure is %v, want the defaults of 0.2", got)
	}
}

func TestMainFileOverridesTheUpgrade(t *testing.T) {
	t.Parallel()
	const main = "[role.vice]\non_member_failure = \"restart\"\n[compat]\nlocal_endpoints = false\n"
	applied, err := Check(upgraded(t, "0.2", ""), main)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []Config{loadUpgraded(t, "0.2", main), applied} {
		if keys := c.Levels.Compat; keys.Has(levels.CompatLocalEndpoints) || !keys.Has(levels.CompatIgnoreLinks) ||
			c.Levels.OnMemberFailure[levels.RoleVice] != levels.FailureRestart || c.Main != main {
			t.Errorf("got %v, %v and the text %q", keys, c.Levels.OnMemberFailure, c.Main)
		}
	}
}

func TestRequireStoppedOverridesKeysThatAssumeAStop(t *testing.T) {
	t.Parallel()
	keys := loadUpgraded(t, "0.2", "[mastership]\nrequire_stopped = true\n").Levels.Compat
	for _, key := range []levels.CompatKey{levels.CompatIgnoreFailedStops, levels.CompatLeaveProcesses, levels.CompatSkipProbes} {
		if keys.Has(key) {
			t.Errorf("%s is in effect", key)
		}
	}
	if !keys.Has(levels.CompatLocalEndpoints) {
		t.Errorf("got %v, want the other keys", keys)
	}
}

func TestManualNamesTheReleasesOfEachCompatKey(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../contrib/man/cssc.toml.5.scd")
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range compatKeys() {
		releases := slices.DeleteFunc([]string{"0.1", "0.2", "0.3", "0.4", "0.5", "0.6"}, func(release string) bool {
			return !loadUpgraded(t, release, "").Levels.Compat.Has(key)
		})
		_, text, _ := strings.Cut(string(page), "\n*"+string(key)+"*\n")
		text, _, _ = strings.Cut(text, "\n\n")
		_, named, _ := strings.Cut(strings.Join(strings.Fields(text), " "), "Set after ")
		if len(releases) == 0 || strings.Replace(named, " and ", ", ", 1) != strings.Join(releases, ", ")+"." {
			t.Errorf("contrib/dist/compat sets %s after %v, and cssc.toml(5) says: %q", key, releases, text)
		}
	}
}

func TestBootEndsAFailedStartOnlyAfterVersion05(t *testing.T) {
	t.Parallel()
	for name, isKept := range map[string]bool{names.Compat05Name: false, names.Compat06Name: true} {
		loaded, err := load(write(t, "cssc.toml", groupNodes+groupDB, name, "[compat]\nhold_shutdowns = true\n"), "n1")
		if err != nil || len(loaded.Groups) != 1 {
			t.Fatalf("%d groups, %v", len(loaded.Groups), err)
		}
		for _, c := range loaded.WithGroups() {
			marks := levels.New(levels.Options{Config: c.Levels, FailedStarts: []string{"db.service"}}).FailedStarts()
			if (len(marks) > 0) != isKept {
				t.Errorf("with %s, group %q has the marks %q", name, c.Group, marks)
			}
		}
	}
}
