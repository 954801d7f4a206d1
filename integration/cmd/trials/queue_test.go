package main

import (
	"slices"
	"strings"
	"testing"
	"time"
)

var head = commit{hash: "0000000b"}

func parse(t *testing.T, text string) record {
	t.Helper()
	r := record{}
	if err := r.merge(text); err != nil {
		t.Fatal(err)
	}

	return r
}

func named(names string) (all []trial) {
	for name := range strings.FieldsSeq(names) {
		all = append(all, trial{name: name, template: "play $SEED"})
	}

	return all
}

func namesOf(trials []trial) string {
	var names []string
	for _, t := range trials {
		names = append(names, t.name)
	}

	return strings.Join(names, " ")
}

const mixedRecord = `
done    passed  0000000b 1 2027-01-05T00:00:00Z 1m
recent  passed  0000000a 1 2027-01-03T00:00:00Z 1m
old     passed  0000000a 1 2027-01-01T00:00:00Z 1m
broken  failed  0000000a 7 2027-01-04T00:00:00Z 1m
listed  known   0000000b 1 2027-01-05T00:00:00Z 1m
`

func TestQueueSkipsWhatHasPassedAndBeginsWithNewFailures(t *testing.T) {
	t.Parallel()
	r, trials := parse(t, mixedRecord), named("done recent old broken listed new")
	if got, want := namesOf(r.queue(trials, head)), "broken new old recent listed"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	dirty := commit{head.hash, true}
	r.add("old", entry{result: passed, commit: dirty.String(), time: r["old"].time})
	if got := r.queue(trials, dirty); len(got) != len(trials) {
		t.Errorf("with uncommitted changes: got %q, want all", namesOf(got))
	}
}

func TestFailedTrialKeepsItsSeed(t *testing.T) {
	t.Parallel()
	trials := named("broken old")
	parse(t, mixedRecord).sow(trials, head)
	if got, want := trials[0].command()+", "+trials[1].command(), "play 7, play 1000011"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOnlyWhatFitsIsStarted(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name       string
		last       entry
		left, want time.Duration // 0 if it is not started
	}{
		{"recorded", entry{result: passed, took: 4 * time.Minute}, 6 * time.Minute, 6 * time.Minute},
		{"recorded, without a margin", entry{result: passed, took: 4 * time.Minute}, 5 * time.Minute, 0},
		{"unknown", entry{}, time.Hour, firstLimit},
		{"unknown, near the end", entry{}, 3 * time.Minute, 3 * time.Minute},
		{"unknown, at the end", entry{}, time.Minute, 0},
		{"cut off", entry{result: cutOff, took: 3 * time.Minute}, 5 * time.Minute, 0},
		{"after the end", entry{result: passed}, -time.Second, 0},
	} {
		if limit, fits := c.last.limit(c.left); fits != (c.want > 0) || fits && limit != c.want {
			t.Errorf("%s: got the limit %v (fits: %v), want %v", c.name, limit, fits, c.want)
		}
	}
}

// TestEndlessTrialDoesNotBlockTheRotation plays release checks of which each has time for four of the other trials.
func TestEndlessTrialDoesNotBlockTheRotation(t *testing.T) {
	t.Parallel()
	const budget = 22 * time.Minute
	r, trials, now := record{}, named("endless a b c d e f g"), time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	var finished []string
	for _, hash := range []string{"1", "2", "3", "4"} {
		end := now.Add(budget)
		for _, next := range r.queue(trials, commit{hash: hash}) {
			limit, fits := r[next.name].limit(end.Sub(now))
			if !fits {
				continue
			}
			run := entry{result: passed, commit: hash, time: now, took: 5 * time.Minute}
			if next.name == "endless" || limit < run.took {
				run.result, run.took = cutOff, limit
			} else {
				finished = append(finished, next.name)
			}
			r.add(next.name, run)
			r, now = parse(t, r.String()), now.Add(run.took)
		}
		if now.After(end) {
			t.Fatalf("check %s is %v late", hash, now.Sub(end))
		}
	}
	if want := strings.Fields("a b c d e f g a b"); len(finished) < len(want) || !slices.Equal(finished[:len(want)], want) {
		t.Errorf("got %v, want %v first", finished, want)
	}
}

func TestSecondCutOffEndsTheTurn(t *testing.T) {
	t.Parallel()
	r, trials := parse(t, mixedRecord), named("new old recent")
	for _, want := range []string{"new old recent", "old recent new"} {
		r.add("new", entry{cutOff, head.hash, 1, r["done"].time, firstNeed})
		if got := namesOf(r.queue(trials, head)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
