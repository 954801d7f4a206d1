package history

import (
	"testing"
	"time"
)

func TestSinceTakesAgesAndTimes(t *testing.T) {
	t.Parallel()
	local := func(day, hour, minute int) time.Time { return time.Date(2026, 1, day, hour, minute, 0, 0, time.Local) }
	for text, want := range map[string]time.Time{
		"": {}, "12h": local(20, 2, 30), " -90m ": local(20, 13, 0), "7d": local(13, 14, 30), "0.5d": local(20, 2, 30),
		"today": local(20, 0, 0), "yesterday": local(19, 0, 0), "08:15": local(20, 8, 15),
		"14:30": local(20, 14, 30), "22:00": local(19, 22, 0), "14:31:00": local(19, 14, 31), "1d12h": local(19, 2, 30),
		"2026-01-21": local(21, 0, 0), "yesterday 08:15": local(19, 8, 15), "today 08:15": local(20, 8, 15),
		"2026-01-02": local(2, 0, 0), "2026-01-02 22:00": local(2, 22, 0), "2026-01-02 22:01:00": local(2, 22, 1),
		"2026-01-02T22:00:00+01:00": time.Date(2026, 1, 2, 21, 0, 0, 0, time.UTC),
	} {
		if got, err := parseSince(text, local(20, 14, 30)); err != nil || !got.Equal(want) {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"12", "d", "--1h", "999999d", "1d12", "1d-1h", "1h2d", "1d1d", "2026-02-30", "25:00", "last night", "yesterday 25:00"} {
		if got, err := parseSince(text, local(20, 14, 30)); err == nil {
			t.Errorf("%q: got %v, want an error", text, got)
		}
	}
}
