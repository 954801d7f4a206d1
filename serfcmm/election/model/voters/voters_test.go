package voters

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// job is one exploration.
type job struct {
	bug, start          string
	disks, terms, steps int
	writes              int
	ballots, torn       bool
}

// explore runs the exploration and fails if its result is not the expected one.
func (j job) explore(t *testing.T) {
	t.Helper()
	m := &model{
		bug: j.bug, start: j.start, disks: j.disks, maxTerm: j.terms, maxVersion: j.steps, maxSerial: j.writes,
		limit: 400_000_000, ballots: j.ballots, torn: j.torn,
	}
	begin := time.Now()
	depth, done := m.run()
	verdict := m.found
	if done {
		verdict = "holds in every state"
	}
	t.Logf("%d disks, %d terms, %d steps: %s; %d states, %d events deep, %d moves, %.1f s",
		j.disks, j.terms, j.steps, verdict, m.seen.used, depth, m.moves, time.Since(begin).Seconds())
	if want := j.bug == "" || j.bug == needless; done == want {
		return
	}
	t.Errorf("%s: %s", j.name(), verdict)
	if m.found == "" {
		return
	}
	again := *m
	again.seen, again.next, again.found, again.links = table{}, nil, "", true
	again.run()
	for i, s := range again.history() {
		t.Logf("%3d %s", i, &s)
	}
}

func (j job) name() string {
	words := []string{"voters"}
	for word, holds := range map[string]bool{j.bug: true, j.start: true} {
		if holds && word != "" {
			words = append(words, word)
		}
	}
	if j.ballots {
		words = append(words, "ballots")
	}
	if j.torn {
		words = append(words, "torn")
	}

	return strings.Join(words, " ")
}

// Goal: within small limits, no order of events makes two masters, forks the record or loses a committed value.
func TestRulesHold(t *testing.T) {
	t.Parallel()
	for _, j := range []job{
		{disks: 3, terms: 2, steps: 1, torn: true},
		{disks: 3, terms: 2, steps: 1, ballots: true},
		{disks: 3, terms: 3, steps: 1, start: "word"},
		{disks: 3, terms: 3, steps: 1, start: "found"},
		{disks: 3, terms: 2, writes: 2, start: "value"},
		{disks: 2, terms: 2, steps: 2, writes: 1, start: "value"},
	} {
		t.Run(j.name(), func(t *testing.T) {
			t.Parallel()
			j.explore(t)
		})
	}
}

// Goal: the exploration finds some of the planted bugs. "make model" checks all of them.
func TestQuickBugs(t *testing.T) {
	t.Parallel()
	quick := []string{
		"step-before-stored", "two-votes-at-once", "vote-for-older", "record-goes-back", "answer-while-promised", "alone-after-boot",
		"vote-for-older-value", "step-before-value", "commit-without-quorum", "older-value-counts", "value-goes-back",
	}
	for _, b := range plantedBugs() {
		if slices.Contains(quick, b.name) {
			t.Run(b.name, func(t *testing.T) {
				t.Parallel()
				b.job().explore(t)
			})
		}
	}
}

// job returns an exploration that is large enough to find the bug.
func (b bug) job() job {
	if b.name == "step-before-value" {
		return job{bug: b.name, start: b.start, disks: 2, terms: 2, steps: 2, writes: 1}
	}
	if b.start == "value" {
		return job{bug: b.name, start: b.start, disks: b.disks, terms: 4, writes: 2}
	}

	return job{bug: b.name, start: b.start, disks: b.disks, terms: 3, steps: 2, ballots: b.ballots}
}
