package units

import (
	"context"
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// With Restart=, one attempt to start a broken unit uses up its start limit, and systemd would refuse the operator's restart after the
// repair. Only a reset gives the limit back. It also erases the failure, so the driver remembers that.

// attempt is the last start of a unit by the driver.
type attempt struct {
	at monotonic
	// failure is what a reset has erased of the run that began at the time run.
	failure levels.Member
	run     monotonic
}

// giveBackStartLimits resets the units that systemd has given up on after an attempt. It returns ended with the erased failures.
func (d *Driver) giveBackStartLimits(ctx context.Context, s *session, states map[string]*state, ended []levels.Member) []levels.Member {
	for _, unit := range sortedUnits(states) {
		stored, _ := d.attempts.Load(unit)
		last, isKnown := stored.(attempt)
		st := states[unit]
		i := slices.IndexFunc(ended, isMemberNamed(unit))
		switch {
		case !isKnown || !st.hasEnded():
		case last.run != 0 && last.run == st.inactiveExit:
			ended = append(slices.DeleteFunc(ended, isMemberNamed(unit)), last.failure)
		case st.activeState != "failed" || i < 0 || ended[i].Outcome != levels.OutcomeFailed:
		case st.inactiveEnter.since(last.at) < stableRunTime && serviceValue[uint32](ctx, s, unit, "NRestarts") > 0:
			d.attempts.Store(unit, attempt{failure: ended[i], run: st.inactiveExit})
			s.resetStartLimits([]string{unit})
		}
	}

	return ended
}
