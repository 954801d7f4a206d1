package agreed

import (
	"errors"
	"maps"
	"testing"
	"time"
)

func TestRecordTimerRuns(t *testing.T) {
	t.Parallel()
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	state := State{TimerRuns: map[string]time.Time{"later": at(1), "earlier": at(5), "future": at(99), "removed": at(1)}}
	runs, timers := map[string]time.Time{"later": at(3), "earlier": at(3), "future": at(3)}, []string{"later", "earlier", "future"}
	want := map[string]time.Time{"later": at(3), "earlier": at(5), "future": at(3)}
	if err := state.RecordTimerRuns(runs, timers, at(10)); err != nil || !maps.EqualFunc(state.TimerRuns, want, time.Time.Equal) {
		t.Errorf("got %v, %v; want %v", state.TimerRuns, err, want)
	}
	if err := state.RecordTimerRuns(runs, timers, at(10)); !errors.Is(err, ErrUnchanged) {
		t.Errorf("the same runs again: got %v, want no write", err)
	}
}
