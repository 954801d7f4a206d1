//go:build integration

package units_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/internal/explain/alert"
	"github.com/cssc-ha/cssc/units"
)

// alertText has all that systemd or a shell could expand.
const alertText = "$HOME ${HOME} $$ %n %% `id` $(id) \"a\" 'b' \\n \\\n # é;"

// TestAlertRunner runs commands and units on each version of systemd.
func TestAlertRunner(t *testing.T) {
	t.Parallel()
	for _, suite := range lab.Suites() {
		t.Run(suite, func(t *testing.T) {
			t.Parallel()
			const oneshot = "[Service]\nType=oneshot\nEnvironmentFile=/run/cssc/alerts/a.env\n"
			n := &unitsNode{Node: lab.New(t).Node(t, lab.NodeConfig{Suite: suite})}
			n.WriteScript(t, "/usr/bin/record", "#!/bin/sh\nprintf '%s|' \"$(id -un)\" \"$CSSC_TEXT\" \"$@\" >/tmp/record-$(id -un)\nsleep 600 &\n")
			writeUnits(t, n.Node, map[string]string{
				"record.service":  oneshot + "ExecStart=/usr/bin/record\n",
				"fail.service":    oneshot + "ExecStart=/bin/false\n",
				"hang.service":    oneshot + "ExecStart=/bin/sleep 600\n",
				"skipped.service": "[Unit]\nConditionPathExists=/missing\n" + oneshot + "ExecStart=/bin/true\n",
			})
			n.Boot(t)
			checkAlertText(t, n)
			checkAlertFailures(t, n)
		})
	}
}

func (n *unitsNode) runAlert(t *testing.T, action alert.Action) error {
	t.Helper()
	if action.Name = "a"; action.Timeout == 0 {
		action.Timeout = unitsLimit
	}
	runDir := filepath.Join(t.TempDir(), "run") // leads to the node's /run/cssc, here and for its systemd
	n.Run(t, "sh", "-ec", `mkdir -p /run/cssc "${0%/*}"; ln -s /run/cssc "$0"`, runDir)
	if err := os.Symlink(fmt.Sprintf("/proc/%d/root/run/cssc", n.PID()), runDir); err != nil {
		t.Fatal(err)
	}
	runner := units.AlertRunner{Address: n.bus(), RunDir: runDir}

	return runner.Run(t.Context(), action, []string{"CSSC_TEXT=" + alertText, "CSSC_UNIT="})
}

func checkAlertText(t *testing.T, n *unitsNode) {
	t.Helper()
	if err := n.runAlert(t, alert.Action{Command: []string{"record", alertText, "$CSSC_TEXT", "", ";"}, User: "nobody"}); err != nil {
		t.Fatal(err)
	}
	if got, want := n.ReadFile(t, "/tmp/record-nobody"), "nobody|"+alertText+"|"+alertText+"|$CSSC_TEXT||;|"; got != want {
		t.Errorf("the command got %q, want %q", got, want)
	}
	for range 6 { // more than the default of StartLimitBurst=
		if err := n.runAlert(t, alert.Action{Unit: "record.service"}); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := n.ReadFile(t, "/tmp/record-root"), "root|"+alertText+"|"; got != want {
		t.Errorf("the unit got %q, want %q", got, want)
	}
}

func checkAlertFailures(t *testing.T, n *unitsNode) {
	t.Helper()
	for _, c := range []struct {
		action alert.Action
		want   string
	}{
		{alert.Action{Command: []string{"/bin/sh", "-c", "exit 75"}, User: "nobody"}, "exit status 75"},
		{alert.Action{Command: []string{"/bin/sh", "-c", "kill $$"}, User: "nobody"}, "killed by signal 15"},
		{alert.Action{Command: []string{"/missing"}, User: "nobody"}, "program is missing"},
		{alert.Action{Command: []string{"/bin/true"}, User: "missing"}, "user does not exist"},
		{alert.Action{Command: []string{"/bin/sh", "-c", "sleep 600 & wait"}, User: "nobody", Timeout: time.Second}, "did not end within 1s"},
		{alert.Action{Unit: "fail.service"}, "exit status 1"},
		{alert.Action{Unit: "missing.service"}, "not found"},
		{alert.Action{Unit: "skipped.service"}, "has not started its unit"},
		{alert.Action{Unit: "hang.service", Timeout: time.Second}, "did not end within 1s"},
	} {
		if err := n.runAlert(t, c.action); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v, want %q", c.action, err, c.want)
		}
	}
	lab.Eventually(t, unitsLimit, "the end of all processes and transient units", func() error {
		if left, _, err := n.Exec("sh", "-c", "pgrep -ax sleep; systemctl list-units --all --no-legend 'cssc-alert-*'"); left != "" || err != nil {
			return fmt.Errorf("left (%w): %s", err, left)
		}

		return nil
	})
}
