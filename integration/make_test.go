package integration_test

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// typeInClone runs a command line at the top of the repository. A make that has started this test passes no variables to it.
func typeInClone(t *testing.T, line string) (string, error) {
	t.Helper()
	command := exec.CommandContext(t.Context(), "sh", "-c", "unset MAKEFLAGS MAKELEVEL MAKEOVERRIDES; "+line)
	command.Dir = top
	output, err := command.CombinedOutput()

	return string(output), err
}

// withoutNodes returns the prefix of a command that cannot run nodes. Root loses a capability, as in an ordinary container.
func withoutNodes() string {
	if os.Geteuid() != 0 {
		return ""
	}

	return "setpriv --bounding-set -sys_admin "
}

// TestMakeHelpListsEveryTarget exempts only the targets that other targets or the stages of the tests call.
func TestMakeHelpListsEveryTarget(t *testing.T) {
	t.Parallel()
	help, err := typeInClone(t, "make help")
	if err != nil {
		t.Fatalf("make help: %v\n%s", err, help)
	}
	unlisted := []string{"help", "root", "usable", "demo-nodes", "demo-simulated", "tools", "lint-tools", "all-tools", "deps", "trial-deps"}
	rules := read(t, "Makefile") + read(t, "integration/trials.mk")
	for _, match := range regexp.MustCompile(`(?m)^\.PHONY: (\S+)$`).FindAllStringSubmatch(rules, -1) {
		if !slices.Contains(unlisted, match[1]) && !strings.Contains(help, "  make "+match[1]+" ") {
			t.Errorf("make help does not list %s", match[1])
		}
	}
}

// TestTargetsWithNodesRefuseAtOnce replaces Go by a command that fails, so a target that does not refuse starts nothing either.
func TestTargetsWithNodesRefuseAtOnce(t *testing.T) {
	t.Parallel()
	advice := regexp.MustCompile(`^(Nodes cannot run here: .*\n.*virtual machine|This needs root.*: sudo make )`)
	for _, target := range []string{
		"test", "test STAGE=nodes", "test-all", "demo STORY=node", "lab", "bench", "compare", "behavior", "soak", "random", "trials", "release-check",
	} {
		if output, err := typeInClone(t, withoutNodes()+"make GO=false "+target); err == nil || !advice.MatchString(output) {
			t.Errorf("make %s: %v; want a failure that begins with advice, got:\n%s", target, err, output)
		}
	}
}

func TestDemoWithoutNodesSimulatesAPrimary(t *testing.T) {
	t.Parallel()
	output, err := typeInClone(t, withoutNodes()+"make demo")
	want := regexp.MustCompile(`(?s)^Nodes cannot run here: .*door at promote:3: done.*door at demote:\d+: done.*sudo make demo`)
	if err != nil || !want.MatchString(output) {
		t.Errorf("make demo: %v; want the reason, a promote, a demote and advice, got:\n%s", err, output)
	}
}

// TestREADMESimulatesItsPrimary types the commands that need no root, and compares the quoted program with its source.
func TestREADMESimulatesItsPrimary(t *testing.T) {
	t.Parallel()
	readme := read(t, "README.md")
	block := func(language string) []string {
		match := regexp.MustCompile("(?s)\n```" + language + "\n(.+?)\n```\n").FindStringSubmatch(readme)
		if match == nil {
			t.Fatalf("the README has no block that is marked as %s", language)
		}

		return strings.Split(match[1], "\n")
	}
	source := read(t, "contrib/examples/primary/go/main.go")
	for _, line := range block("go") {
		if line != "…" && !strings.Contains(source, line+"\n") {
			t.Errorf("the example lacks the README's line %q", line)
		}
	}
	var output string
	var err error
	for _, line := range block("text") {
		command, isCommand := strings.CutPrefix(line, "$ ")
		if isCommand {
			output, err = typeInClone(t, command)
		}
		if err != nil || !isCommand && !strings.Contains(output, line+"\n") {
			t.Fatalf("at the README's line %q: %v\n%s", line, err, output)
		}
	}
}
