package units

import (
	"context"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// readSpared finds the spared units that somebody has stopped.
func (w *starting) readSpared(ctx context.Context, s *session) error {
	if len(w.spared) == 0 {
		return nil
	}
	states, ended, err := s.readEnded(ctx, w.spared)
	w.driver.describeStops(ctx, s, states, ended)
	w.stopped = lists.Filter(ended, func(member levels.Member) bool {
		return member.Outcome == levels.OutcomeDone || member.IsRequested && member.IsStopping
	})

	return err
}

// refuseForSpared fails the units whose start would start a stopped one. The others are then requested without their target,
// which wants all of them.
func (w *starting) refuseForSpared(ctx context.Context, s *session) error {
	if len(w.stopped) == 0 {
		return nil
	}
	open := w.openUnits()
	states, err := s.readAll(ctx, open)
	for _, p := range w.parts {
		st := states[p.unit]
		if st == nil || p.finished || !st.down() {
			continue
		}
		if need, isWanted := lists.Find(w.stopped, func(need levels.Member) bool { return slices.Contains(st.wants, need.Unit) }); isWanted {
			w.only = open
			p.member = levels.Member{StoppedNeed: need.Unit, Packages: need.Packages, IsNeedAway: need.IsNeedAway}
			w.finishPart(p, levels.OutcomeFailed, "its start would start "+need.Unit+", which is stopped")
		}
	}

	return err
}
