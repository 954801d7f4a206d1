package applying

import (
	"errors"
	"fmt"

	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/levels"
)

// checkOutsideWork refuses work that the end of a lease would not stop, and a disk that a standby would use too,
// unless the apply is forced.
func (r *run) checkOutsideWork() error {
	refusals := lists.FilterMap(r.findingSteps(), func(step levels.ConfigStep) (error, bool) {
		return errors.New(peer.Clean(step.Text[len(levels.PlanWarning):])), step.Kind == agreed.StepOutsideWork
	})
	if len(refusals) == 0 || r.asked.Force {
		return nil
	}

	return fmt.Errorf("%w: %w; use --force only if two nodes may do that work at once", levels.ErrRefused, refusals[0])
}
