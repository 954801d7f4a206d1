package main

import (
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/cmd/cssc-postgresql/profile"
)

func TestOnlyANewDifferenceIsAWarning(t *testing.T) {
	t.Parallel()
	var c comparer
	begin := time.Now()
	for _, step := range []struct {
		at           time.Duration
		severe, want string
		isPrimary    bool
	}{
		{0, "a", "warning: a", false}, // a rollout may restart the server
		{time.Second, "", "", false},
		{2 * time.Second, "a", "warning: a", false},
		{time.Minute, "a", "warning: a", false},
		{2 * time.Minute, "a b", "a, and b", false},
		{2 * time.Minute, "b", "warning: b", false},
		{2 * time.Minute, "b", "clients lack what the last primary had: b; if that is meant, run: rm " + primaryProfilePath, true},
	} {
		if got := c.describe(profile.Differences{Severe: strings.Fields(step.severe)}, step.isPrimary, begin.Add(step.at)); got.obstacle != step.want {
			t.Errorf("at %v: got %q, want %q", step.at, got.obstacle, step.want)
		}
	}
}

func TestLogIsLostOnlyAfterRepeatedMissesOfOneFile(t *testing.T) {
	t.Parallel()
	const file, next, oldest = "000000010000000000000005\n", "000000020000000000000005\n", "0000000000000006"
	for name, c := range map[string]struct {
		missed, oldest string
		want           bool
	}{
		"lost":                {strings.Repeat(next+file, missesOfLostFile), oldest, true},
		"archive is down":     {strings.Repeat(strings.TrimSpace(file)+"?\n", missesOfLostArchive-1), oldest, false},
		"archive is lost":     {strings.Repeat(strings.TrimSpace(file)+"?\n", missesOfLostArchive), oldest, true},
		"too few":             {strings.Repeat(next+file, missesOfLostFile-1), oldest, false},
		"the primary has it":  {strings.Repeat(file, missesOfLostFile), "0000000000000005", false},
		"history of a branch": {strings.Repeat("00000002.history\n", missesOfLostFile), oldest, false},
	} {
		if got := isLogLost(c.missed, c.oldest); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
