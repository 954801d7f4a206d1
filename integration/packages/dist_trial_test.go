//go:build integration && trials

package packages_test

import (
	"debug/elf"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// architecture has the names of one processor. lib and bits are the folder of libraries in an .rpm, and the mark of their names.
type architecture struct {
	goarch, deb, rpm, triplet, qemu, lib, bits string
	machine                                    elf.Machine
}

var architectures = []architecture{
	{"amd64", "amd64", "x86_64", "x86_64-linux-gnu", "qemu-x86_64", "lib64", "(64bit)", elf.EM_X86_64},
	{"arm64", "arm64", "aarch64", "aarch64-linux-gnu", "qemu-aarch64", "lib64", "(64bit)", elf.EM_AARCH64},
	{"arm", "armhf", "armv7hl", "arm-linux-gnueabihf", "qemu-arm", "lib", "", elf.EM_ARM},
}

// TestTrialDist builds a release and runs the programs and the library of each package under QEMU. The cross builds would starve
// the nodes of other trials, so it runs alone.
func TestTrialDist(t *testing.T) {
	build := t.TempDir()
	version := strings.TrimSpace(harness.RunOnHost(t, harness.SourcePath(t, "contrib/packages/version.sh")))
	harness.RunOnHost(t, "make", "-s", "-C", harness.SourcePath(t), "dist", "BUILD="+build, "VERSION="+version, "ARCHITECTURES=amd64 arm64 arm")
	dist := filepath.Join(build, "dist")

	// Each kind has seven packages for each architecture and three for all. The sources and the bare witnesses follow.
	const files = 2*(7*3+3) + 1 + 3
	checked := harness.RunOnHost(t, "sh", "-ec", `cd "$1"; sha256sum --check --strict SHA256SUMS`, "-", dist)
	if entries, err := os.ReadDir(dist); err != nil || len(entries) != files+1 || strings.Count(checked, ": OK\n") != files {
		t.Errorf("got %v (%v) and\n%s\nwant %d files and their checksums", entries, err, checked, files)
	}
	sources := t.TempDir()
	harness.RunOnHost(t, "tar", "-C", sources, "--strip-components=1", "-xf", filepath.Join(dist, "cssc-"+version+".tar.gz"))
	requireOutput(t, version, filepath.Join(sources, "contrib/packages/version.sh"))
	requireOutput(t, "cssc-guard "+version, "env", "CGO_ENABLED=0", "go", "-C", sources, "run", "-trimpath", "./cmd/cssc-guard", "--version")

	for _, released := range []string{lab.PackageVersion(lab.LastRelease), "0.7.0"} {
		harness.RunOnHost(t, "dpkg", "--compare-versions", version+"-1~cssc1", "gt", released+"-1~cssc1")
		requireOutput(t, "1", "rpm", "--eval", fmt.Sprintf(`%%{lua:print(rpm.vercmp("%s-1", "%s-1"))}`, version, released))
	}
	for _, a := range architectures {
		t.Run(a.goarch+"/deb", func(t *testing.T) { a.checkDebs(t, dist, version) })
		t.Run(a.goarch+"/rpm", func(t *testing.T) { a.checkRPMs(t, dist, version) })
	}
}

func (a architecture) checkDebs(t *testing.T, dist, version string) {
	tree := t.TempDir()
	for _, arch := range []string{a.deb, "all"} {
		for _, file := range filesIn(t, dist, "*_"+arch+".deb") {
			requireOutput(t, arch+" "+version+"-1~cssc1", "dpkg-deb", "--show", "--showformat=${Architecture} ${Version}", file)
			harness.RunOnHost(t, "dpkg-deb", "-x", file, tree)
		}
	}
	harness.RunOnHost(t, slices.Concat([]string{"lintian", "--allow-root", "--fail-on", "error,warning"}, filesIn(t, dist, "*_"+a.deb+".deb"))...)
	a.checkTree(t, tree, "lib/"+a.triplet, version)
}

func (a architecture) checkRPMs(t *testing.T, dist, version string) {
	tree := t.TempDir()
	for _, arch := range []string{a.rpm, "noarch"} {
		for _, file := range filesIn(t, dist, "*."+arch+".rpm") {
			requireOutput(t, arch+" "+version, "rpm", "-qp", "--queryformat", "%{ARCH} %{VERSION}", file)
			harness.RunOnHost(t, "sh", "-ec", `rpm2archive - <"$1" | tar -xz -C "$2"`, "-", file, tree)
		}
	}
	provides := harness.RunOnHost(t, "rpm", "-qp", "--provides", filesIn(t, dist, "libcssc0-*."+a.rpm+".rpm")[0])
	script := readFile(t, harness.SourcePath(t, "contrib/libcssc/libcssc.map"))
	for _, symbols := range regexp.MustCompile(`(?m)^(CSSC_\w+) \{`).FindAllStringSubmatch(script, -1) {
		if want := "libcssc.so.0(" + symbols[1] + ")" + a.bits + "\n"; !strings.Contains(provides, want) {
			t.Errorf("libcssc0 provides\n%swant %s", provides, want)
		}
	}
	a.checkTree(t, tree, a.lib, version)
}

// checkTree checks the unpacked packages, whose libraries are in the folder lib of /usr.
func (a architecture) checkTree(t *testing.T, tree, lib, version string) {
	t.Helper()
	programs := 0
	err := filepath.WalkDir(tree, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || !strings.HasPrefix(readFile(t, path), elf.ELFMAG) {
			return err
		}
		file, err := elf.Open(path)
		if err != nil {
			return err
		}
		if file.Machine != a.machine {
			t.Errorf("%s is for %s, want %s", path, file.Machine, a.machine)
		}
		if file.Type == elf.ET_EXEC {
			programs++
			requireOutput(t, entry.Name()+" "+version, a.qemu, path, "--version")
		}

		return file.Close()
	})
	if want := len(filesIn(t, harness.SourcePath(t), "cmd/*")); err != nil || programs != want {
		t.Errorf("got %d programs (%v), want %d", programs, err, want)
	}
	usr := filepath.Join(tree, "usr")
	requireOutput(t, "cssc "+version+"\nagent not running",
		"env", "DBUS_SYSTEM_BUS_ADDRESS=unix:path="+tree+"/no-bus", a.qemu, usr+"/bin/cssc", "version")
	requireOutput(t, version, "pkg-config", "--modversion", filepath.Join(usr, lib, "pkgconfig/libcssc.pc"))
	python := filepath.Dir(filesIn(t, usr, "lib/python3*/*-packages/cssc")[0])
	requireOutput(t, version, "env", "PYTHONPATH="+python, "/usr/bin/python3", "-B", "-c", "import cssc; print(cssc.__version__)")

	const source = "#include <cssc.h>\n#include <stdio.h>\nint main(void) { return puts(cssc_strerror(CSSC_EACCES)) < 0; }"
	harness.RunOnHost(t, "sh", "-ec", `printf '%s\n' "$1" | "$2"-gcc -x c - -o "$3/client" -I"$3/include" -L"$3/$4" -Wl,-rpath,"$3/$4" -lcssc`,
		"-", source, a.triplet, usr, lib)
	requireOutput(t, "permission denied", a.qemu, usr+"/client")
}

// filesIn returns the files that match a pattern, at least one.
func filesIn(t *testing.T, folder, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(folder, pattern))
	if len(files) == 0 {
		t.Fatalf("%s has no %s (%v)", folder, pattern, err)
	}

	return files
}

func requireOutput(t *testing.T, want string, argv ...string) {
	t.Helper()
	if got := strings.TrimSpace(harness.RunOnHost(t, argv...)); got != want {
		t.Errorf("%s: got %q, want %q", strings.Join(argv, " "), got, want)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}

	return string(text)
}
