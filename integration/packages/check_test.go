//go:build integration

package packages_test

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/integration/internal/settings"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/internal/upgrade/downgrade"
)

func TestLastReleaseRefusesWhatTheCheckNames(t *testing.T) {
	t.Parallel()
	compareWithCheck(t, map[string]downgrade.Release{lab.LastRelease: downgrade.V06})
}

// compareWithCheck gives every key and value of the random tests to "cssc verify" of each released commit. The check before a
// downgrade must name the lines that the release refuses, and from 0.3 on no others.
func compareWithCheck(t *testing.T, releases map[string]downgrade.Release) {
	t.Helper()
	texts, nodes := map[string]bool{}, []string{"n1", "n2", "n3"}
	for key, values := range settings.Values() {
		for value := range strings.SplitSeq(values, "|") {
			s := settings.Initial()
			s[key] = value
			texts[s.Text(nodes)+"[local]\nnode = \"n1\"\n"] = true
		}
	}
	for commit, release := range releases {
		tree, err := lab.CommitTree(commit)
		if err != nil {
			t.Fatal(err)
		}
		dir, tried := t.TempDir(), 0
		for text := range texts {
			if _, err := config.Check(dir, text); err != nil {
				continue // the value needs another one
			}
			tried++
			file := filepath.Join(dir, "cssc.toml")
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			output, _ := exec.CommandContext(t.Context(), filepath.Join(tree, "usr/bin/cssc"), "verify", file).CombinedOutput() // it may fail
			refused := numberedLines(text, `cssc\.toml:(\d+):\d+: .*unknown (key|value|operation)`, string(output))
			named := numberedLines(text, `cssc\.toml:(\d+): `, strings.Join(downgrade.Settings(dir, release), "\n"))
			isMissed := func(line string) bool { return !slices.Contains(named, line) }
			isUnparsed := len(refused) == 0 && release < downgrade.V04 // each file has a key of 0.4
			if isUnparsed || slices.ContainsFunc(refused, isMissed) || release >= downgrade.V03 && !slices.Equal(refused, named) {
				t.Fatalf("version %s refuses %q, the check names %q; complete additions in internal/upgrade/downgrade\n%s", release, refused, named, output)
			}
		}
		if tried < 100 {
			t.Errorf("only %d of %d files are valid", tried, len(texts))
		}
	}
}

// numberedLines returns the lines of text whose numbers the pattern finds in output, sorted.
func numberedLines(text, pattern, output string) []string {
	lines, found := strings.Split(text, "\n"), map[string]bool{}
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(output, -1) {
		number, _ := strconv.Atoi(match[1]) // it has only digits
		found[lines[number-1]] = true
	}

	return slices.Sorted(maps.Keys(found))
}
