//go:build integration

package election_test

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// model/lease.m is the model of the lease rule, for the model checker rumur. It has a directory of its own,
// because Go would compile it as Objective-C.

// values replace constants of the model.
type values map[string]int

// Goal: no sequence of events violates an invariant of the model, and every rare state ("cover") is reached.
// Method: complete exploration of two masterships with fine clocks.
func TestModelHolds(t *testing.T) {
	t.Parallel()
	requireModelHolds(t, values{"CYCLE": 3, "TERMS": 2})
}

func requireModelHolds(t *testing.T, set values) {
	t.Helper()
	said, err := checkModel(t, set, "-O3")
	if err != nil || !strings.Contains(said, "No error found.") {
		t.Fatalf("with %v: %v\n%s", set, err, said)
	}
	explored := regexp.MustCompile(`\d+ states, \d+ rules fired in \d+s`).FindString(said)
	if explored == "" {
		t.Fatalf("with %v the check did not finish:\n%s", set, said)
	}
	t.Log(explored)
}

// model returns the text of the model.
func model(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile("model/lease.m")
	if err != nil {
		t.Fatal(err)
	}

	return string(text)
}

// checkModel checks the model with the given constants and returns the output. It uses one thread, so that
// the shortest violation is found first.
func checkModel(t *testing.T, set values, optimise string) (string, error) {
	t.Helper()
	source := model(t)
	for _, name := range slices.Sorted(maps.Keys(set)) {
		constant := regexp.MustCompile(`(?m)^  ` + name + `: \d+;$`)
		if len(constant.FindAllString(source, -1)) != 1 {
			t.Fatalf("lease.m has no constant %s, or several", name)
		}
		source = constant.ReplaceAllString(source, fmt.Sprintf("  %s: %d;", name, set[name]))
	}
	folder := t.TempDir()
	file := func(name string) string { return filepath.Join(folder, name) }
	if err := os.WriteFile(file("lease.m"), []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	compile := []string{"-std=c11", "-w", optimise, file("lease.c"), "-o", file("lease"), "-lpthread"}
	if runtime.GOARCH == "amd64" {
		compile = append(compile, "-mcx16")
	}
	for _, command := range []*exec.Cmd{
		exec.CommandContext(t.Context(), "rumur", "--threads", "1", "--deadlock-detection", "off", "--scalarset-schedules", "off",
			"--pack-state", "off", "--counterexample-trace", "full", "--output", file("lease.c"), file("lease.m")),
		exec.CommandContext(t.Context(), "cc", compile...),
	} {
		if said, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", command, err, said)
		}
	}
	said, err := exec.CommandContext(t.Context(), file("lease")).CombinedOutput()

	return string(said), err
}
