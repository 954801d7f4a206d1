//go:build integration && trials

package integration_test

import (
	"path/filepath"
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialSourcePackagePassesLintian takes minutes, because the source package contains all modules.
func TestTrialSourcePackagePassesLintian(t *testing.T) {
	t.Parallel()
	source := t.TempDir()
	run(t, filepath.Join(top, "contrib/packages/deb.sh"), lab.NewerVersion, source, "source")
	lintian(t, filepath.Join(source, "*.dsc"))
}
