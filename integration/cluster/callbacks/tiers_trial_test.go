//go:build integration && trials

package callbacks_test

import (
	"testing"

	"github.com/cssc-ha/cssc/integration/internal/harness"
)

// TestTrialTiersUnderRandomEvents is TestTiersKeepOnePrimary with 50 random events. CSSC_TRIALS multiplies them.
func TestTrialTiersUnderRandomEvents(t *testing.T) {
	t.Parallel()
	a := newApplication(t, "")
	faults := []fault{partCrash, partOutage, partRestart, isolation, powerCut, agentStop, agentCrash, agentRestart, busCrash, busRestart, switchover}
	events := make([]event, 50*harness.Trials())
	for i, number := range a.Random.Perm(len(events)) {
		events[i] = a.drawEvent(faults[number%len(faults)])
	}
	a.play(events...)
}

func (a *application) drawEvent(kind fault) event {
	draw := func(from ...string) string { return from[a.Random.IntN(len(from))] }
	e := event{fault: kind, part: draw(parts()...), onVice: a.Random.IntN(4) == 0}
	if kind == switchover || a.Random.IntN(2) == 0 {
		return e
	}
	e.during, e.busyPart = draw("demote", "demote", "promote", "promote", "init"), draw(parts()...)
	e.onVice = e.during != "demote"
	if e.during == "init" && e.busyPart == e.part {
		return a.drawEvent(kind) // an exit fails the open call, and by default a failed init waits for an operator
	}

	return e
}
