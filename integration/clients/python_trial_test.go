//go:build integration && trials

package clients_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPythonClientOnEachPython runs the tests of the Python client with the Python, bus and modules of Debian
// 12 (Python 3.11) and Debian 13 (3.13). The server is the same; TestPortersBehaveAlike runs the client
// against a real agent.
func TestTrialPythonClientOnEachPython(t *testing.T) {
	t.Parallel()
	const source = "/opt/cssc-python"
	program := filepath.Join(t.TempDir(), "dbusapi.test")
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-o", program, "./dbusapi")
	build.Dir, build.Env = harness.SourcePath(t), append(os.Environ(), "CGO_ENABLED=0")
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the tests of dbusapi: %v\n%s", err, output)
	}
	harness.OnEachSuiteWith(t, lab.NodeConfig{Extra: lab.WithPython}, func(t *testing.T, n *harness.Node) {
		n.Copy(t, program, "/opt/dbusapi.test")
		for _, pattern := range []string{"cssc/*.py", "tests/*.py"} {
			files, err := filepath.Glob(harness.SourcePath(t, "contrib/python", pattern))
			if err != nil || len(files) == 0 {
				t.Fatalf("no files %s (%v)", pattern, err)
			}
			for _, file := range files {
				n.Copy(t, file, filepath.Join(source, filepath.Dir(pattern), filepath.Base(file)))
			}
		}
		n.Boot(t)
		output, code, err := n.ExecContext(t.Context(), "env", "CSSC_PYTHON_CLIENT="+source, "/opt/dbusapi.test", "-test.run=^TestPythonClient$", "-test.v")
		if err != nil || code != 0 || strings.Contains(output, "--- SKIP") || strings.Count(output, "\n        OK\n") < 2 {
			t.Errorf("status %d (%v)\n%s", code, err, output)
		}
	})
}
