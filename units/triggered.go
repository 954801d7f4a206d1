package units

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/shell"
)

// failedJobs returns a text for each of the timers and paths whose service has failed in its last run. A run from before the start of
// the trigger does not count: a change of the role may have ended it, and another node may have done the work since.
func (d *Driver) failedJobs(ctx context.Context, s *session, triggers []string) (map[string]string, error) {
	texts := map[string]string{}

	states, err := s.readAll(ctx, triggers)
	if err != nil {
		return nil, fmt.Errorf("read timers and paths: %w", err)
	}
	for name, trigger := range states {
		at := slices.IndexFunc(trigger.triggers, isService)
		if at < 0 || !trigger.active() {
			continue
		}
		job := trigger.triggers[at]
		if err := d.jobResults.subscribe(ctx, s, job); err != nil {
			return nil, err
		}
		d.jobResults.set(busPath(job), value[string](s.typeProperties(ctx, job), "Result"), true)
		st, err := s.read(ctx, job)
		if err != nil {
			return nil, fmt.Errorf("read the service of %s: %w", name, err)
		}
		if st.activeState == "failed" && st.inactiveExit >= trigger.inactiveExit {
			texts[name] = fmt.Sprintf("%s has failed: %s; to find the cause: journalctl -b -u %s; to end this notice: systemctl reset-failed %[3]s",
				job, cmp.Or(s.failureReason(ctx, job, st), "no reason is known"), shell.Quote(job))
		}
	}

	return texts, nil
}
