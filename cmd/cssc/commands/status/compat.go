package status

import (
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// passesCheck is the verdict of cssc status --check, which lenient_status_check keeps as in version 0.2.
func passesCheck(status *levels.Status) bool {
	if status.Compat.Has(levels.CompatLenientStatusCheck) {
		return diagnose.PassesLenientCheck(status)
	}

	return diagnose.IsHealthy(status)
}
