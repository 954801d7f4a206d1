package verdict

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/wire/checkwire"
	"github.com/cssc-ha/cssc/levels"
)

// play steps the machine once a second. "+" passes, "-" gets no answer, "b" a 502, "r" none during a reload, "." finds the unit stopped,
// "x" finds it crashed, "w" gets no answer while it works or waits for a disk, and "S" is a start of the unit before the next attempt.
// The result has the first letter of each state, "b" for a failed backend or a busy unit, or "c" for a failed command.
func play(order checkwire.Order, attempts string) (states string, last checkwire.Result) {
	order.Check = config.HealthCheck{Unit: "a.service", Fall: 3, Rise: 2, StartPeriod: 4 * time.Second, Wait: order.Check.Wait}
	order.Check.Interval = time.Second
	m, next := New(order), Attempt{At: time.Unix(1000, 0)}
	var letters []byte
	for _, step := range attempts {
		if step == 'S' {
			next.UnitStarted = next.At.Add(time.Second / 2)

			continue
		}
		next.At, next.Idle, next.IsReloading = next.At.Add(time.Second), map[rune]string{'.': "off"}[step], step == 'r'
		next.Failure = map[rune]string{'-': "refused", 'r': "timeout", 'b': "502", 'x': "exited", 'w': "timeout"}[step]
		next.Kind = map[rune]levels.CheckFailure{'b': levels.CheckBackendFailed, 'x': levels.CheckCommandFailed}[step]
		next.HasExited, next.IsOccupied, next.StartTime, next.StopTime = step == 'x', step == 'w', 14*time.Second, time.Hour
		m.Step(next)
		letters = append(letters, (string(m.Result().Failure) + string(m.Result().State))[0])
	}

	return string(letters), m.Result()
}

func TestVerdict(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, attempts, states string }{
		{"the first success passes", "+", "p"},
		{"a new check needs fall failures", "---", "uuf"},
		{"a success resets the count", "+--+--+---", "pppppppppf"},
		{"a failing check needs rise successes in a row", "---+-++", "uuffffp"},
		{"failures in the start period do not count", "S-------", "uuuuuuf"},
		{"a success ends the start period", "S-+---", "upppf"},
		{"a restart ends the failure", "---S-+", "uufup"},
		{"a restart needs no rise", "---S+", "uufp"},
		{"a restart of a passing unit has its start period", "+-S----+", "ppuuuup"},
		{"a stopped unit is idle", "+--..S-+", "pppiiup"},
		{"a check that has passed gives a start the time of its level", "+S-----------", "puuuuuuuuuuf"},
		{"the backend of a proxy may be starting too", "+Sbbbbbbbbbbb", "puuuuuuuuuub"},
		{"a wait for the disk is no silence", "+www", "pppb"},
		{"a unit that loads its data has its own time to start", "+Swwwwwwwwww-wwwwww", "puuuuuuuuuuuuuuuub"},
		{"a reload is no failure", "+rrrrrr---", "pppuuuuuuf"},
		{"one answer among the failures is no silence", "+-b-", "pppb"},
		{"a proxy that falls silent needs fall failures", "+bbb--b---", "pppbbbbbbf"},
		{"a unit that has exited is not at work", "+bxx", "pppf"},
		{"an exit ends the work at once", "+bbbx", "pppbf"},
	} {
		if got, _ := play(checkwire.Order{StartTimeout: 8 * time.Second}, c.attempts); got != c.states {
			t.Errorf("%s: %s gives %s, want %s", c.name, c.attempts, got, c.states)
		}
	}
}

func TestVerdictKnowsWhetherTheUnitHasWorked(t *testing.T) {
	t.Parallel()
	if _, last := play(checkwire.Order{}, "+S-------+"); !last.SinceStart {
		t.Errorf("while the check rises for the first time since the start: %+v", last)
	}
	resumed := checkwire.Order{State: levels.CheckPassing, HasPassed: true, StartTimeout: time.Minute}
	if got, last := play(resumed, "S---"); got != "ppf" || last.SinceStart {
		t.Errorf("after a restart of the agent: %s, %+v", got, last)
	}
}

func TestOccupationOutlastsAPauseAndEndsWithTheWork(t *testing.T) {
	t.Parallel()
	for attempts, want := range map[string]bool{"+---": false, "+w--": true, "+www---": true, "+www----": false, "+www+": true, "+w+---": false} {
		if _, last := play(checkwire.Order{}, "S"+attempts); last.IsOccupied != want || last.StopTime != time.Hour {
			t.Errorf("%s: got %+v, want occupied = %v and the stop time", attempts, last, want)
		}
	}
}

func TestOutputChangesRarely(t *testing.T) {
	t.Parallel()
	m := New(checkwire.Order{Check: config.HealthCheck{Fall: 1, Rise: 1}})
	outputs := map[string]bool{}
	for i := range 90 {
		m.Step(Attempt{At: time.Unix(int64(1000+i), 0), Failure: strings.Repeat("x", i+1)})
		outputs[m.Result().Output] = true
	}
	if len(outputs) != 3 {
		t.Errorf("got %d different outputs in 90 s, want 3", len(outputs))
	}
}

func TestUnitThatComputesIsNotSilent(t *testing.T) {
	t.Parallel()
	for used, want := range map[time.Duration]levels.CheckFailure{0: "", time.Millisecond: levels.CheckBusy} {
		m := New(checkwire.Order{Check: config.HealthCheck{Fall: 2}, State: levels.CheckPassing})
		m.Step(Attempt{At: time.Unix(1000, 0), Failure: "timeout", CPUTime: time.Hour})
		m.Step(Attempt{At: time.Unix(1001, 0), Failure: "timeout", CPUTime: time.Hour + used})
		if got := m.Result(); got.State != levels.CheckFailing || got.Failure != want {
			t.Errorf("with %v of CPU time: %+v, want %q", used, got, want)
		}
	}
}

func TestWorkBeforeAHangIsNoSignOfLife(t *testing.T) {
	t.Parallel()
	var order checkwire.Order
	order.Check.Fall = 2
	m := New(order)
	m.Step(Attempt{CPUTime: time.Second})
	for range 2 {
		m.Step(Attempt{Failure: "no answer", CPUTime: 2 * time.Second})
	}
	if got := m.Result(); got.State != levels.CheckFailing || got.Failure != "" {
		t.Errorf("got %+v, want a silent failure", got)
	}
}

func TestAwaitedCheckDoesNotGetTheTimeOfItsLevelAgain(t *testing.T) {
	t.Parallel()
	order := checkwire.Order{StartTimeout: 8 * time.Second}
	order.Check.Wait = true
	for attempts, want := range map[string]string{"+S-------": "puuuuuuf", "+Swwwwwww": "puuuuuuu"} {
		if got, _ := play(order, attempts); got != want {
			t.Errorf("%s gives %s, want %s", attempts, got, want)
		}
	}
}

func TestUnitOfAllNodesSaysWithoutAVerdictThatItDoesNotServe(t *testing.T) {
	t.Parallel()
	order := checkwire.Order{IsCompared: true, StartTimeout: time.Minute}
	for attempts, want := range map[string]bool{"+..": false, "+...": true, "+.Sbb": true, "+...S+": false, "+rrr": true, "S---": false} {
		if _, last := play(order, attempts); last.IsNotServing != want {
			t.Errorf("%s: got %+v, want not serving = %v", attempts, last, want)
		}
	}
	if _, last := play(checkwire.Order{}, "+..."); last.IsNotServing {
		t.Errorf("a unit that is not compared: %+v", last)
	}
}

func TestQuickAttemptsOnARestartDoNotCountAsAnOutage(t *testing.T) {
	t.Parallel()
	m := New(checkwire.Order{IsCompared: true, HasPassed: true, Check: config.HealthCheck{Fall: 1, Interval: 100 * time.Millisecond}})
	for at := range int64(11) {
		if m.Step(Attempt{At: time.UnixMilli(100 * at), Idle: "it is activating"}); m.Result().IsNotServing != (at == 10) {
			t.Errorf("after %d ms: %+v", 100*at, m.Result())
		}
	}
	if m.Step(Attempt{At: time.Unix(2, 0), Idle: "it is activating", ServesAnyway: true}); m.Result().IsNotServing {
		t.Errorf("a unit that serves before its start has ended: %+v", m.Result())
	}
}

func TestDormantUnitGetsOnlyTheStartPeriodOfItsCheck(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		period, timeout, want time.Duration
		isDormant             bool
	}{
		"dormant":                   {10 * time.Second, 90 * time.Second, 11 * time.Second, true},
		"waits for another machine": {10 * time.Second, 90 * time.Second, 91 * time.Second, false},
		"stated start period":       {time.Minute, 0, 61 * time.Second, true},
	} {
		m := New(checkwire.Order{Check: config.HealthCheck{Unit: "a", Fall: 2, StartPeriod: c.period}, HasPassed: true, StartTimeout: c.timeout})
		started := time.Unix(1000, 0)
		var age time.Duration
		for m.Result().State != levels.CheckFailing && age < time.Hour {
			age += time.Second
			m.Step(Attempt{At: started.Add(age), UnitStarted: started, Failure: "refused", IsDormant: c.isDormant})
		}
		if age != c.want {
			t.Errorf("%s: the check fails after %v, want %v", name, age, c.want)
		}
	}
}
