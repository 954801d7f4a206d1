//go:build integration && trials

package packages_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/internal/upgrade/downgrade"
)

func TestTrialEarlierReleasesRefuseWhatTheCheckNames(t *testing.T) {
	t.Parallel()
	compareWithCheck(t, map[string]downgrade.Release{
		lab.SecondRelease: downgrade.V02, lab.ThirdRelease: downgrade.V03, lab.FourthRelease: downgrade.V04, lab.FifthRelease: downgrade.V05,
	})
}
