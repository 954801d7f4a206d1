//go:build integration

package cockpit_test

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"strconv"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// browser is a Chromium in the network of a node, with integration/browser/driver.js.
type browser struct {
	requests *json.Encoder
	answers  *json.Decoder
}

// openBrowser starts a browser that ends with the test. Its screenshots are in build/cockpit.
func openBrowser(t *testing.T, node *lab.Node) *browser {
	t.Helper()
	driver := exec.CommandContext(t.Context(), "nsenter", "-n", "-t", strconv.Itoa(node.PID()), "node", harness.SourcePath(t, "integration/browser/driver.js"))
	driver.Dir = harness.SourcePath(t, "build/cockpit")
	driver.Env = append(os.Environ(), "NODE_PATH="+harness.SourcePath(t, "build/browser/node_modules"))
	driver.Stderr = t.Output()
	input, inputErr := driver.StdinPipe()
	output, outputErr := driver.StdoutPipe()
	err := errors.Join(os.MkdirAll(driver.Dir, 0o755), inputErr, outputErr)
	if err == nil {
		err = driver.Start()
	}
	if err != nil {
		t.Fatalf("start the browser: %v", err)
	}
	t.Cleanup(func() {
		_ = input.Close()
		_ = driver.Wait()
	})

	return &browser{json.NewEncoder(input), json.NewDecoder(output)}
}

// tab is a window of the browser with a session of its own.
type tab struct {
	*browser

	name string
}

// run runs statements of Playwright with the variables of driver.js, and returns their text.
func (p *tab) run(t *testing.T, statements string, args ...any) string {
	t.Helper()
	var answer struct{ Value, Error string }
	err := p.requests.Encode(map[string]any{"page": p.name, "run": statements, "args": args})
	if err == nil {
		err = p.answers.Decode(&answer)
	}
	if err != nil {
		t.Fatalf("browser of %s: %v; if a module is missing: make lab", p.name, err)
	}
	if answer.Error != "" {
		t.Fatalf("page of %s, also in build/cockpit/failed.png: %s\n%s", p.name, statements, answer.Error)
	}

	return answer.Value
}
