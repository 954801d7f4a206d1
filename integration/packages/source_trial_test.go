//go:build integration && trials

package packages_test

import (
	"path/filepath"
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialSourcePackagePassesLintian takes minutes, because the source package contains all modules.
func TestTrialSourcePackagePassesLintian(t *testing.T) {
	t.Parallel()
	source := t.TempDir()
	harness.RunOnHost(t, harness.SourcePath(t, "contrib/packages/deb.sh"), lab.NewerVersion, source, "source")
	lintian(t, filepath.Join(source, "*.dsc"))
}
