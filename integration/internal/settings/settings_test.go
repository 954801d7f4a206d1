package settings

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
)

// configurationKeys returns the keys below a table. The parser names them when it rejects an unknown key, and names the type
// of each when it rejects a date.
func configurationKeys(t *testing.T, header, prefix string) (keys []string) {
	problem := func(key string) string {
		_, err := config.Check(t.TempDir(), header+"\n"+key+" = 2000-01-01\n")
		if invalid, ok := errors.AsType[*config.InvalidError](err); ok {
			for _, p := range invalid.Problems {
				if strings.ReplaceAll(p.Key, "[1]", "") == prefix+key {
					return p.Text
				}
			}
		}
		t.Fatalf("a date as %s%s: got %v, want a problem at that key", prefix, key, err)

		return ""
	}
	_, allowed, found := strings.Cut(problem("unknown"), "valid choices: ")
	switch {
	case strings.HasSuffix(prefix, ".level."):
		allowed = "0"
	case !found: // the user names the keys
		return []string{strings.TrimSuffix(prefix, ".")}
	}
	for key := range strings.SplitSeq(allowed, ", ") {
		if prefix+key == "compat" { // it accepts any key
			continue
		}
		switch text, path := problem(key), prefix+key; {
		case strings.HasPrefix(text, "want a table"):
			keys = append(keys, configurationKeys(t, header+"\n["+path+"]", path+".")...)
		case strings.HasPrefix(text, "want entries"):
			keys = append(keys, configurationKeys(t, header+"\n[["+path+"]]", path+".")...)
		default:
			keys = append(keys, path)
		}
	}

	return keys
}

// TestRandomSettingsCoverEveryKey fails if the configuration has a key that TestRandomChanges cannot change.
func TestRandomSettingsCoverEveryKey(t *testing.T) {
	t.Parallel()
	keys, random := configurationKeys(t, "", ""), rand.New(rand.NewPCG(1, 0))
	file := func(s Choice) string { return s.Text([]string{"n1", "n2", "n3"}) + s.Table("local") }
	for _, key := range keys {
		if key == "node.name" { // changes when nodes are added and removed
			continue
		}
		if strings.HasPrefix(key, "fenc") || strings.HasPrefix(key, "mastership.watchdog") { // the nodes have no such devices
			continue
		}
		if strings.HasPrefix(key, "witness.") { // the clusters have no such machine; the simulation changes it
			continue
		}
		if strings.HasPrefix(key, "group.") || strings.HasSuffix(key, ".group") { // its judge knows one master; the simulation has groups
			continue
		}
		if s := Initial(); !s.Draw(t, random, key) || file(s) == file(Initial()) {
			t.Errorf("TestRandomChanges never changes %s; add valid values to Values", key)
		}
	}
	for key := range Values() {
		if !slices.Contains(keys, key) {
			t.Errorf("Values has %s, which the configuration has not", key)
		}
	}
}
