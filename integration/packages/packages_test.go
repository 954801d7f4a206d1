//go:build integration

package packages_test

import (
	"crypto/sha256"
	"debug/buildinfo"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestPackagesHoldWhatIsInstalled checks that "make install", the .deb and the .rpm have the same files with
// the same content and mode, apart from the distributions' own names, that each file is in one package, and that the
// licences of all linked modules are with the programs.
func TestPackagesHoldWhatIsInstalled(t *testing.T) {
	t.Parallel()
	debs, rpms := unpacked(t, lab.Deb, ".deb", "dpkg-deb -x %s %s"), unpacked(t, lab.RPM, ".rpm", "rpm2archive - <%s | tar -xz -C %s")
	installed := filepath.Join(t.TempDir(), "tree")
	harness.RunOnHost(t, "make", "-s", "-C", harness.SourcePath(t), "build", "docs", "libcssc", "install", "install-python", "BUILD="+t.TempDir(), "DESTDIR="+installed, "VERSION="+lab.NewerVersion)
	want := contents(t, installed)
	if len(want) < 30 {
		t.Errorf("make install installs %d files, want at least 30: %v", len(want), want)
	}
	for kind, tree := range map[string]string{"the .deb": debs, "the .rpm": rpms} {
		got := contents(t, tree)
		for _, line := range slices.Concat(want, got) {
			if !slices.Contains(want, line) {
				t.Errorf("only in %s: %s", kind, line)
			} else if !slices.Contains(got, line) {
				t.Errorf("not in %s: %s", kind, line)
			}
		}
	}
	const notices = "/usr/share/licenses/%s/THIRD-PARTY-NOTICES"
	checkNotices(t, installed, notices, "cssc")
	for _, name := range []string{"cssc", "cssc-agent", "cssc-postgresql", "cssc-drbd", "cssc-witness"} {
		checkNotices(t, debs, "/usr/share/doc/%s/copyright", name)
		checkNotices(t, rpms, notices, name)
	}
}

// checkNotices checks that a file has, for each module that a program links, its licences and notices and the address
// of its source.
func checkNotices(t *testing.T, tree, format, name string) {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(tree, fmt.Sprintf(format, name)))
	if err != nil {
		t.Errorf("no licences in the package %s: %v", name, err)

		return
	}
	text, modules := string(data), map[string]string{strings.TrimSpace(harness.RunOnHost(t, "go", "env", "GOROOT")): "Go "}
	folders := map[string]string{}
	for line := range strings.Lines(harness.RunOnHost(t, "go", "-C", harness.SourcePath(t), "list", "-deps", "-f", "{{with .Module}}{{.Path}} {{.Dir}}{{end}}", "./cmd/...")) {
		path, folder, _ := strings.Cut(strings.TrimSpace(line), " ")
		folders[path] = folder
	}
	for _, program := range []string{"bin/cssc", "sbin/cssc-agent", "sbin/cssc-guard", "sbin/cssc-address", "sbin/cssc-resource", "sbin/cssc-check", "sbin/cssc-postgresql", "sbin/cssc-drbd", "lib/systemd/system-generators/cssc-generator"} {
		info, err := buildinfo.ReadFile(filepath.Join(tree, "usr", program))
		if err != nil {
			t.Fatal(err)
		}
		for _, module := range info.Deps {
			if folders[module.Path] == "" {
				t.Fatalf("go list has no folder for %s, which %s links", module.Path, program)
			}
			modules[folders[module.Path]] = module.Path + " " + module.Version + ": "
		}
	}
	if len(modules) < 20 {
		t.Errorf("the programs link %d modules, want at least 20: %v", len(modules), modules)
	}
	for folder, module := range modules {
		if !regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(module) + `.*\n    https://\S+$`).MatchString(text) {
			t.Errorf("the package %s does not say where the source of %s is", name, module)
		}
		licenses, _ := filepath.Glob(filepath.Join(folder, "LICENSE*"))
		copying, _ := filepath.Glob(filepath.Join(folder, "COPYING*"))
		notices, _ := filepath.Glob(filepath.Join(folder, "NOTICE*"))
		if len(licenses)+len(copying) == 0 {
			t.Errorf("%s has no licence in %s", module, folder)
		}
		for _, file := range slices.Concat(licenses, copying, notices) {
			if license, err := os.ReadFile(file); err != nil || !strings.Contains(text, string(license)) {
				t.Errorf("the package %s lacks %s (%v)", name, file, err)
			}
		}
	}
}

// unpacked unpacks every package of the newer version into one folder, and fails if two have the same file.
func unpacked(t *testing.T, kind, suffix, how string) string {
	t.Helper()
	folder, err := lab.Packages(kind, lab.NewerVersion)
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(folder, "*"+suffix))
	if err != nil || len(files) != 10 {
		t.Fatalf("%s has %d packages (%v), want 10", folder, len(files), err)
	}
	all, seen := t.TempDir(), map[string]string{}
	for _, file := range files {
		one := t.TempDir()
		harness.RunOnHost(t, "sh", "-ec", fmt.Sprintf(how, file, one))
		for _, line := range contents(t, one) {
			if other, twice := seen[line]; twice {
				t.Errorf("%s is in %s, too: %s", line, other, file)
			}
			seen[line] = file
		}
		harness.RunOnHost(t, "cp", "-a", one+"/.", all)
	}

	return all
}

// contents lists the files of a folder with mode and checksum. Compressed files are listed uncompressed, and
// all under Debian's names.
func contents(t *testing.T, folder string) []string {
	t.Helper()
	var all []string
	err := filepath.WalkDir(folder, func(path string, entry os.DirEntry, err error) error {
		name := strings.TrimPrefix(path, folder)
		if err != nil || entry.IsDir() || ofTheKind(name) {
			return err
		}
		all = append(all, named(name)+" "+content(t, path))

		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(all)

	return all
}

// named returns the name that Debian gives a file, without the suffix of compression.
func named(name string) string {
	name = regexp.MustCompile(`^/usr/lib(64|/[a-z0-9_]+-linux-gnu[a-z0-9]*)/`).ReplaceAllString(name, "/usr/lib/ARCHITECTURE/")
	name = regexp.MustCompile(`^/usr/lib/python3[0-9.]*/(site|dist)-packages/`).ReplaceAllString(name, "/usr/lib/python3/dist-packages/")
	name = strings.Replace(name, "/zsh/site-functions/", "/zsh/vendor-completions/", 1)

	return strings.TrimSuffix(name, ".gz")
}

// content returns the mode and checksum of a file, or the target of a link. A file that is compiled with
// other options, or that has its own path in it, has only the mode.
func content(t *testing.T, path string) string {
	t.Helper()
	if target, err := os.Readlink(path); err == nil {
		return "→ " + target
	}
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	sum := ""
	if !regexp.MustCompile(`/libcssc\.(so\.[0-9.]+|pc)$`).MatchString(path) {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasSuffix(path, ".gz") {
			data = []byte(harness.RunOnHost(t, "zcat", path))
		}
		sum = fmt.Sprintf("%x", sha256.Sum256(data))
	}

	return fmt.Sprintf("%o %.12s", info.Mode().Perm(), sum)
}

// ofTheKind reports whether only this kind of package has the file.
func ofTheKind(name string) bool {
	pattern := regexp.MustCompile(`^/usr/share/(doc/[^/]+/(copyright|changelog.*|NEWS.Debian.gz)|lintian/.*|licenses/.*)$`)

	return name == "/etc/needrestart/conf.d/cssc.conf" || pattern.MatchString(name)
}

// lintian checks the one file that matches the pattern.
func lintian(t *testing.T, pattern string) {
	t.Helper()
	files, _ := filepath.Glob(pattern)
	if len(files) != 1 {
		t.Fatalf("%s matches %v, want one file", pattern, files)
	}
	harness.RunOnHost(t, "lintian", "--allow-root", "--fail-on", "error,warning", files[0])
}
