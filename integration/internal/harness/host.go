package harness

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
)

// Trials returns how often each fault is tried; CSSC_TRIALS sets it.
func Trials() int {
	number, err := strconv.Atoi(os.Getenv("CSSC_TRIALS"))
	if err != nil {
		return 1
	}

	return max(number, 1)
}

// SourcePath returns the absolute path of a file or folder of the source tree, by default of its top.
func SourcePath(t *testing.T, names ...string) string {
	t.Helper()
	top, err := lab.Repository()
	if err != nil {
		t.Fatal(err)
	}

	return filepath.Join(top, filepath.Join(names...))
}

// Seed returns CSSC_SEED, or else 1, or a fresh seed among the trials. It logs the command that repeats the test with that seed.
func Seed(t *testing.T) uint64 {
	t.Helper()
	tags, folder := testProgram()
	seed, err := strconv.ParseUint(os.Getenv("CSSC_SEED"), 10, 64)
	switch {
	case err == nil:
	case strings.Contains(tags, "trials"):
		seed = rand.Uint64N(1 << 32)
	default:
		seed = 1
	}
	t.Logf("repeat with: CSSC_SEED=%d CSSC_TRIALS=%d go test -tags %s -run '^%s$' %s", seed, Trials(), tags, t.Name(), folder)

	return seed
}

// testProgram returns the build tags and the folder of the running tests. "make random" runs them in another folder.
func testProgram() (tags, folder string) {
	build, ok := debug.ReadBuildInfo()
	if !ok {
		return "integration,trials", "./integration/..."
	}
	for _, setting := range build.Settings {
		if setting.Key == "-tags" {
			tags = setting.Value
		}
	}

	return tags, "." + strings.TrimSuffix(strings.TrimPrefix(build.Path, build.Main.Path), ".test")
}

// RunOnHost runs a tool on this machine.
func RunOnHost(t *testing.T, argv ...string) string {
	t.Helper()
	output, err := exec.CommandContext(t.Context(), argv[0], argv[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(argv, " "), err, output)
	}

	return string(output)
}
