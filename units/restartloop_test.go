package units

import (
	"strconv"
	"testing"
	"time"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/levels"
)

// TestRestartLoop plays runs of a service, each followed by an exit and 2 s of waiting. A run of 0 never becomes active.
func TestRestartLoop(t *testing.T) {
	t.Parallel()
	const s = time.Second
	for name, c := range map[string]struct {
		runs []time.Duration
		// waiting is the outcome after the last exit, and recovery how long it then remains failed while it is active.
		waiting  levels.Outcome
		recovery time.Duration
	}{
		"one restart":     {[]time.Duration{time.Hour}, levels.OutcomeWaiting, 0},
		"two restarts":    {[]time.Duration{time.Hour, s}, levels.OutcomeWaiting, 0},
		"loop":            {[]time.Duration{time.Hour, s, s}, levels.OutcomeFailed, 2 * s},
		"never active":    {[]time.Duration{time.Hour, 0, 0}, levels.OutcomeFailed, 0},
		"exits at once":   {[]time.Duration{time.Hour, s / 100, s / 100}, levels.OutcomeFailed, s},
		"slow loop":       {[]time.Duration{20 * s, 20 * s, 20 * s}, levels.OutcomeFailed, 40 * s},
		"rare exits":      {[]time.Duration{time.Minute, time.Minute, time.Minute, time.Minute}, levels.OutcomeWaiting, 0},
		"loop, then well": {[]time.Duration{s, s, s, time.Minute}, levels.OutcomeWaiting, 0},
	} {
		var history restartHistory
		now, st := monotonic(1), state{}
		pass := func(d time.Duration) { now += monotonic(d.Microseconds()) }
		for i, run := range c.runs {
			earlier := st
			if run > 0 {
				st.activeEnter = now
				pass(run)
				st.activeExit = now
			}
			st.activeState, st.subState, st.invocation, st.changedAt = "activating", "auto-restart", strconv.Itoa(i), now
			queued := st
			queued.subState = "auto-restart-queued"
			queued.invocation = strconv.Itoa(i + 1)
			for _, seen := range []*state{&st, &earlier, &st, &queued} { // a signal, a late reply, a new one, and a signal of systemd 257
				history.observe(seen)
			}
			pass(2 * s)
		}
		if got, _, _ := history.classify(&st, now); got != c.waiting {
			t.Errorf("%s: got %v while it waits, want %v", name, got, c.waiting)
		}
		st.activeState, st.subState, st.activeEnter = "active", "running", now
		if got, _, validFor := history.classify(&st, now); validFor != c.recovery || (got == levels.OutcomeFailed) != (c.recovery > 0) {
			t.Errorf("%s: got %v for %v after its restart, want a failure for %v", name, got, validFor, c.recovery)
		}
		byHand := st
		byHand.activeExit = now
		if got, _, _ := history.classify(&byHand, now); got != levels.OutcomeDone {
			t.Errorf("%s: got %v after a restart by hand, want done", name, got)
		}
		pass(c.recovery)
		if got, _, _ := history.classify(&st, now); got != levels.OutcomeDone {
			t.Errorf("%s: got %v after it has stayed active, want done", name, got)
		}
	}
}

func TestForgottenExitsMakeNoLoop(t *testing.T) {
	t.Parallel()
	for exits, want := range map[int]levels.Outcome{loopExits - 1: levels.OutcomeWaiting, loopExits: levels.OutcomeFailed} {
		history := &restartHistory{exits: exits}
		d := &Driver{restarts: restartWatch{histories: map[dbus.ObjectPath]*restartHistory{busPath("a.service"): history}}}
		d.ForgetExits([]string{"a.service"})
		st := state{activeState: "activating", subState: "auto-restart", invocation: "next"}
		history.observe(&st)
		if got, _, _ := history.classify(&st, 1); got != want {
			t.Errorf("after %d exits, a new master and another exit: got %v, want %v", exits, got, want)
		}
	}
}

// TestJobOutranksRestartLoop begins with a loop whose last run has lasted from 1 s to 31 s, and with the start that follows it.
func TestJobOutranksRestartLoop(t *testing.T) {
	t.Parallel()
	const exit, later = 31e6, 40e6
	for name, c := range map[string]struct {
		state

		want levels.Outcome
	}{
		"the retry runs":           {state{activeState: "active", invocation: "retry", activeExit: exit}, levels.OutcomeFailed},
		"the retry fails to start": {state{activeState: "deactivating", invocation: "retry", activeExit: exit, job: 1}, levels.OutcomeFailed},
		"it exits by itself":       {state{activeState: "deactivating", invocation: "retry", activeExit: later}, levels.OutcomeFailed},
		"a job stops it":           {state{activeState: "deactivating", invocation: "retry", activeExit: later, job: 2}, levels.OutcomeDone},
		"a job starts it again":    {state{activeState: "activating", invocation: "next", activeExit: later, job: 2}, levels.OutcomeDone},
		"a restart during a start": {state{activeState: "active", invocation: "next", activeExit: exit}, levels.OutcomeDone},
		"it exits after a restart": {
			state{activeState: "activating", subState: "auto-restart", invocation: "next", activeExit: later}, levels.OutcomeFailed,
		},
	} {
		history := restartHistory{exits: loopExits, invocation: "last", activeExit: exit, runTime: 30 * time.Second}
		history.observe(&state{activeState: "activating", invocation: "retry", activeExit: exit, job: 1})
		c.activeEnter = exit + 1
		history.observe(&c.state)
		if got, _, _ := history.classify(&c.state, later); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
