package cli

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// TestDurationText has one case for each unit.
func TestDurationText(t *testing.T) {
	t.Parallel()
	for d, want := range map[time.Duration]string{
		-time.Second: "0s", 0: "0s", time.Microsecond: "1ms", 40 * time.Millisecond: "40ms", 1400 * time.Millisecond: "1.4s",
		12 * time.Second: "12s", 3*time.Minute + 5*time.Second: "3m 5s", 130 * time.Minute: "2h 10m", 76 * time.Hour: "3d 4h",
	} {
		if got := DurationText(d); got != want {
			t.Errorf("span(%v) = %q, want %q", d, got, want)
		}
	}
}

// TestPlainValuesRoundTrip checks random values of every kind. Each is one field without control characters,
// differs from an empty one, and can be parsed again.
func TestPlainValuesRoundTrip(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		value := rapid.OneOf(rapid.String(), rapid.StringOf(rapid.RuneFrom([]rune("a- \"'=\\\t\x1b\u202e\u0085é")))).Draw(t, "value")
		text := Quoted(value)
		back := text
		switch {
		case text == "-":
			back = ""
		case strings.HasPrefix(text, `"`):
			var err error
			if back, err = strconv.Unquote(text); err != nil {
				t.Fatalf("quoted(%q) = %s: %v", value, text, err)
			}
		case strings.ContainsAny(text, " =\""):
			t.Fatalf("quoted(%q) = %s, which is not one word", value, text)
		}
		if back != value {
			t.Fatalf("quoted(%q) = %s, which reads back as %q", value, text, back)
		}
		if Printable(text) != text {
			t.Fatalf("quoted(%q) = %q holds control characters", value, text)
		}
	})
}
