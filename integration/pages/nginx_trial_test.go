//go:build integration && trials

package pages_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// requireNginxOn waits until nginx runs on exactly these of the running nodes.
func requireNginxOn(t *testing.T, l *lab.Lab, want ...*lab.Node) {
	t.Helper()
	lab.Eventually(t, harness.SettleLimit, fmt.Sprintf("nginx on %s alone", harness.Names(want)), func() error {
		for _, node := range l.Nodes() {
			if !node.Running() {
				continue
			}
			if output, code, err := node.Exec("pgrep", "-x", "nginx"); err != nil || (code == 0) != slices.Contains(want, node) {
				return errors.Join(fmt.Errorf("its processes on %s are %q", node.Name, output), err)
			}
		}

		return nil
	})
}
