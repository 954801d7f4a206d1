package release

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestCopiesOfTheNumberAreEqual checks the files that cannot read VERSION.
func TestCopiesOfTheNumberAreEqual(t *testing.T) {
	t.Parallel()
	number := regexp.MustCompile(`^\d+\.\d+\.\d+`).FindString(versionFile)
	for path, pattern := range map[string]string{
		"CHANGELOG.md":                    `(?m)^## (\d\S*)`,
		"contrib/python/cssc/_version.py": `(?m)^__version__ = "(.*)"`,
	} {
		text, err := os.ReadFile("../../../" + path)
		if err != nil {
			t.Fatal(err)
		}
		if match := regexp.MustCompile(pattern).FindStringSubmatch(string(text)); match == nil || match[1] != number {
			t.Errorf("%s has %q, want the version %q of internal/base/release/VERSION", path, match, number)
		}
	}
}

// TestEveryWayToBuildGivesTheSameVersion takes a repository through a release. At each step it compares make with "go build", in
// the work tree and in an archive of the commit.
func TestEveryWayToBuildGivesTheSameVersion(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	shell(t, "../../..", `mkdir -p "$1/clone" && cp --parents contrib/packages/version.sh internal/base/release/.gitattributes "$1/clone"`, folder)
	clone := filepath.Join(folder, "clone")
	shell(t, clone, `echo '$Format:%ct %H %(describe:tags=true,match=v[0-9]*)$' >internal/base/release/COMMIT; echo 0.3.0 >internal/base/release/VERSION
		printf 'module example.org/m\ngo 1.27\n' >go.mod
		echo 'package main; import "runtime/debug"; func main() { i, _ := debug.ReadBuildInfo(); print(i.Main.Version) }' >main.go`)
	const commit = `git add -A; GIT_COMMITTER_DATE=$1 git commit -qm change --allow-empty; `
	for _, step := range []struct{ name, script, time, want string }{
		{"without git", "", "", "0.3.0"},
		{"before the first tag", "git init -q; " + commit, "2026-12-26T09:46:23+01:00", "0.3.0~20261226.084623.gHASH"},
		{"the release", "git tag v0.3.0", "", "0.3.0"},
		{"a changed release", "touch new", "", "0.3.0.dirty"},
		{"after the release", commit, "2027-01-05T12:00:00Z", "0.3.0+20270105.120000.gHASH"},
		{"the next number", "echo 0.3.1 >internal/base/release/VERSION; " + commit, "2027-02-01T00:00:00Z", "0.3.1~20270201.000000.gHASH"},
		{"a changed commit", "rm new", "", "0.3.1~20270201.000000.gHASH.dirty"},
	} {
		shell(t, clone, step.script, step.time)
		hash := shell(t, clone, `if test -e .git; then git rev-parse HEAD | cut -c1-7; fi`)
		want := strings.Replace(step.want, "HASH", hash, 1)
		module := shell(t, clone, `go build -o ../program && ../program 2>&1`)
		requireVersion(t, step.name, clone, module, want)
		if hash != "" {
			archive := t.TempDir()
			shell(t, clone, `git archive HEAD | tar -x -C "$1"`, archive)
			requireVersion(t, step.name+", archived", archive, "(devel)", strings.TrimSuffix(want, ".dirty"))
		}
	}
}

// TestVersionOfAnUnusualBuild covers what the repository of the other test does not produce.
func TestVersionOfAnUnusualBuild(t *testing.T) {
	t.Parallel()
	const whole = "0.3.0+20270105.120000.g1a2b3c4"
	for _, c := range []struct{ name, version, archived, module, want string }{
		{"archive of make dist", whole, "", "(devel)", whole},
		{"that archive in another repository", whole, "", "v0.0.0-20280101000000-abcdef012345", "0.3.0~20280101.000000.gabcdef0"},
		{"git that cannot describe", "0.3.0", "0 abcdef012345 %(describe:tags=true)\n", "", "0.3.0~19700101.000000.gabcdef0"},
		{"after 2038", "0.3.0", "4102444800 abcdef012345 \n", "", "0.3.0~21000101.000000.gabcdef0"},
	} {
		if got := derive(c.version, c.archived, c.module); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func requireVersion(t *testing.T, name, sources, module, want string) {
	t.Helper()
	if got := shell(t, sources, "contrib/packages/version.sh"); got != want {
		t.Errorf("%s: version.sh prints %q, want %q", name, got, want)
	}
	version, archived := shell(t, sources, "cat internal/base/release/VERSION"), shell(t, sources, "cat internal/base/release/COMMIT")
	if got := derive(version, archived, module); got != want {
		t.Errorf("%s: got %q from %q and %q, want %q", name, got, archived, module, want)
	}
}

// shell runs a script without the user's settings for git, and returns its output.
func shell(t *testing.T, folder, script string, args ...string) string {
	t.Helper()
	process := exec.CommandContext(t.Context(), "sh", append([]string{"-ec", script, "-"}, args...)...)
	process.Dir, process.Stderr = folder, t.Output()
	process.Env = append(os.Environ(), "GOFLAGS=-buildvcs=auto", "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_NOSYSTEM=1",
		"GIT_AUTHOR_NAME=a", "GIT_AUTHOR_EMAIL=a@example.org", "GIT_COMMITTER_NAME=a", "GIT_COMMITTER_EMAIL=a@example.org")
	output, err := process.Output()
	if err != nil {
		t.Fatalf("%s: %v", script, err)
	}

	return strings.TrimSpace(string(output))
}
