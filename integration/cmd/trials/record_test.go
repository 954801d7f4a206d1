package main

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"
)

func TestLaterRunWinsInEitherOrder(t *testing.T) {
	t.Parallel()
	const later = "broken passed 0000000b 7 2027-01-06T00:00:00Z 2s\n"
	one, other := parse(t, mixedRecord+later), parse(t, later+mixedRecord)
	if one["broken"].result != passed || !maps.Equal(one, other) || !maps.Equal(one, parse(t, one.String())) {
		t.Errorf("got\n%s\nand\n%s\nwant the same, with the later run", one, other)
	}
	for _, line := range []string{"<<<<<<< HEAD", strings.Replace(later, "passed", "fine", 1), strings.Replace(later, "2s", "2", 1)} {
		if err := (record{}).merge(line); err == nil {
			t.Errorf("%q is accepted", line)
		}
	}
}

func TestVerdict(t *testing.T) {
	t.Parallel()
	r, known := parse(t, mixedRecord), knownTrials{"listed": {"a text"}, "done": {"another"}}
	for _, name := range []string{"broken", "recent"} {
		r.add(name, entry{cutOff, head.String(), 1, time.Now(), time.Minute})
	}
	for _, c := range []struct {
		trials     string
		isDirty    bool
		unfinished []string
		want       string
	}{
		{trials: "done old recent listed", want: "1 passed at this commit, 0 failed, 2 wait for their turn\nGOOD: commit 0000000b, known failures: 9 "},
		{trials: "recent", want: "nothing is known of: recent\n"},
		{trials: "done", want: "release nothing: 1 of them lose data"},
		{trials: "done", want: "done is a known failure, but has passed"},
		{trials: "done broken", want: "broken has failed\n    log: build/trials/broken.failed.log\n    repeat: play 0\n"},
		{trials: "broken", isDirty: true, want: "\nBAD: commit 0000000b.dirty"},
		{trials: "done", isDirty: true, want: "\nUNDECIDED: commit 0000000b.dirty"},
		{trials: "recent", unfinished: []string{"recent"}, want: "\nUNDECIDED: commit 0000000b,"},
	} {
		v := r.judge(named(c.trials), commit{head.hash, c.isDirty}, known)
		v.unfinished, v.known = c.unfinished, knownCounts{3, 3, 1, 1}
		if got := v.String(); !strings.Contains(got, c.want) || v.isGood() != strings.Contains(got, "\nGOOD") {
			t.Errorf("%s: got (good: %v)\n%swant a part %q", c.trials, v.isGood(), got, c.want)
		}
	}
}

func TestKnownFailuresAreReadAndCounted(t *testing.T) {
	t.Parallel()
	top := fstest.MapFS{
		"internal/simulation/testdata/known/one.history": {Data: []byte("violates nothing-lost\n")},
		knownFile: {Data: []byte("[A title]\nhistory:one\ncell:simple/hangs \"not served\"\n")},
		knownRows: {Data: []byte("# a comment\n\none failure outage=9 two=slow\ntwo failure outage=9,lost=1 why\nthree beyond outage=9 why\n")},
	}
	if counts, err := countKnown(top); counts != (knownCounts{1, 2, 1, 2}) || err != nil {
		t.Errorf("got %+v (%v)", counts, err)
	}
	for line, isValid := range map[string]bool{
		`a  "got "x"" its cause`: true, "[A title]\nrow:one\n" + `a "got "x"" its cause`: true,
		"a its cause": false, `a "got x"`: false, `a " " its cause`: false, `deleted "got x" its cause`: false,
	} {
		top[knownFile] = &fstest.MapFile{Data: []byte(line)}
		if known, err := readKnownTrials(top, named("a")); (err == nil) != isValid || isValid && known["a"][0] != `got "x"` {
			t.Errorf("%q: got %v (%v), want it accepted: %v", line, known, err, isValid)
		}
	}
}

func TestOnlyTheListedFailureIsKnown(t *testing.T) {
	t.Parallel()
	const one, other = "--- FAIL: TestA (1s)\n    --- FAIL: TestA/one (1s)\n", "    --- FAIL: TestA/other (1s)\n"
	for log, want := range map[string]result{
		"too early\n" + one: excused, "lost\n" + one: failed, "build failed\n": failed,
		"too early\nlost\n" + one + other: failed, "too early\ntoo early\n" + one + other: excused,
		"seed 7: FAILED, see 7.log\n": excused, "seed 7: FAILED, see 7.log\nseed 8: FAILED, see 8.log\n": failed,
	} {
		if got := (knownTrials{"a": {"too early", "seed 7: FAILED"}}).classify("a", log); got != want {
			t.Errorf("%q: got %s, want %s", log, got, want)
		}
	}
}

// TestFilesOfTheRepositoryAreUsable finds in CI what would stop the next release check.
func TestFilesOfTheRepositoryAreUsable(t *testing.T) {
	t.Parallel()
	const top = "../../../"
	trials, err := listTrials(os.DirFS(top))
	if err != nil || !hasTrial(trials, upgradeTrial) {
		t.Fatalf("got %d trials (%v), want %s among them", len(trials), err, upgradeTrial)
	}
	names := slices.Sorted(strings.FieldsSeq(namesOf(trials)))
	if len(slices.Compact(names)) != len(trials) {
		t.Error("two trials have the same name")
	}
	if _, err = readKnownTrials(os.DirFS(top), trials); err != nil {
		t.Error(err)
	}
	if _, err = loadRecord(trials, top+recordFile); err != nil {
		t.Error(err)
	}
}
