//go:build integration && trials

package packages_test

import (
	"path/filepath"
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
)

// TestTrialPackagesPassLintian allows no error and no warning in the binary packages.
func TestTrialPackagesPassLintian(t *testing.T) {
	t.Parallel()
	folder, err := lab.Packages(lab.Deb, lab.NewerVersion)
	if err != nil {
		t.Fatal(err)
	}
	lintian(t, filepath.Join(folder, "*.changes"))
}
