//go:build integration && trials

package clients_test

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialSimulateAsNobody simulates the example of each language on the nodes of a running cluster, which must notice nothing. The
// porters of that cluster have the same component names, so the real agent would refuse the registrations.
func TestTrialSimulateAsNobody(t *testing.T) {
	t.Parallel()
	p := newPorters(t, 2, lab.WithPython)
	n1, n2 := p.Members()[0], p.Members()[1]
	p.Boot(t)
	p.waitLog(n1, 1, "init 0 master 1 done", "init last master 1 done")
	p.waitLog(n2, 0, "init 0 vice 1 done", "init last vice 1 done")
	p.waitSettled(n1, n2)

	const dir = "/var/tmp/porter"
	const simulate = harness.AsNobody + "env RUNTIME_DIRECTORY=" + dir + " STATE_DIRECTORY=" + dir + " CONFIGURATION_DIRECTORY=" + dir + " cssc simulate "
	const story = "init 0 spare 1 done\ninit last spare 1 done\npromote 0 vice 1 done\npromote last vice 1 done\n" +
		"promote 0 master 2 done\npromote last master 2 done\ndemote 0 master 2 done\nshut 0 offline 3 done\n"
	for _, node := range p.Members() {
		output, code, err := node.Exec("sh", "-c", simulate+"-- porter-go go")
		if err != nil || code != cli.Refused || !regexp.MustCompile(`(?s)belongs to a cluster.*--force`).MatchString(output) {
			t.Errorf("%s, without --force: status %d, %v; want a refusal:\n%s", node.Name, code, err, output)
		}
		for _, command := range []string{
			"porter-c porter-c", "porter-go porter-go", "porter-python porter-python", //nolint:dupword // the program and its component
			"cssc run-callback --component porter-shell --init 0,last --promote 0,last --demote 0 --shut 0 -- porter-shell",
		} {
			node.Run(t, "sh", "-ec", "rm -rf "+dir+"; install -d -o nobody "+dir)
			node.Run(t, "sh", "-c", simulate+"--force -- "+command)
			if got := node.ReadFile(t, dir+"/story"); got != story {
				t.Errorf("%s, %s: got the calls\n%swant\n%s", node.Name, command, got, story)
			}
			left := node.Run(t, "sh", "-c", "pgrep -a -u nobody; find /tmp /run /var/tmp /dev/shm -user nobody ! -path '"+dir+"*'; true")
			if left != "" {
				t.Errorf("%s, %s: left behind:\n%s", node.Name, command, left)
			}
		}
	}
	simulatePrimaries(t, n2, dir)
	p.waitLog(n1, 1)
	p.waitLog(n2, 0)
	p.waitHealthy()
}

// simulatePrimaries runs the examples of a primary as nobody. Each has the file "open" from its promote to its demote.
func simulatePrimaries(t *testing.T, node *lab.Node, dir string) {
	t.Helper()
	const examples = "contrib/examples/primary"
	inC := filepath.Join(t.TempDir(), "door")
	harness.RunOnHost(t, "cc", "-o", inC, harness.SourcePath(t, examples, "primary.c"), "-I"+harness.SourcePath(t, "contrib/libcssc"),
		"-L"+harness.SourcePath(t, "build/porter/libcssc"), "-lcssc", "-lsystemd")
	calls := regexp.MustCompile(`(?s)^[^:]*elected master[^:]*door at promote:3: done[^:]*door at demote:8: done[^:]*$`)
	for language, program := range map[string]string{
		"c":      inC,
		"go":     lab.BuildProgram(t, "./"+examples+"/go"),
		"python": harness.SourcePath(t, examples, "primary.py"),
	} {
		node.Copy(t, program, "/usr/local/bin/door-"+language)
		output := node.Run(t, "sh", "-ec", "cd "+dir+"; "+harness.AsNobody+"cssc simulate --force -- door-"+language+"; test ! -e open")
		if !calls.MatchString(output) {
			t.Errorf("the primary in %s: want one promote and one demote, got:\n%s", language, output)
		}
	}
	// The unit is a real one, which must keep running although the demote fails.
	const script = "cssc simulate --force -- cssc run-callback --primary 3 --unit porter-go.service -- sh -c 'test $CSSC_ACTION = promote'"
	output, code, err := node.Exec("sh", "-c", harness.AsNobody+script)
	if err != nil || code != cli.Failed || !strings.Contains(output, "porter-go at demote:8 has failed") {
		t.Errorf("the script: status %d, %v; want a failed demote:\n%s", code, err, output)
	}
}
