package callback

import (
	"strings"
	"testing"
)

// TestLastLineIsTheReason writes standard error in parts of every size.
func TestLastLineIsTheReason(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                          "",
		"one\n":                     "one",
		"one\ntwo":                  "two",
		"one\ntwo\n\n  \n":          "two",
		"a\x1b[31mred\n":            "a [31mred",
		"broken \xff utf8\n":        "broken ? utf8",
		strings.Repeat("x", 5000):   strings.Repeat("x", maxReason),
		strings.Repeat("y\n", 5000): "y",
	} {
		for _, size := range []int{1, 3, 4096} {
			last := &lastLine{}
			for rest := []byte(text); len(rest) > 0; {
				n := min(size, len(rest))
				if written, err := last.Write(rest[:n]); written != n || err != nil {
					t.Fatalf("Write: %d, %v", written, err)
				}
				rest = rest[n:]
			}
			if got := last.String(); got != want {
				t.Errorf("%.20q in pieces of %d: %.40q, want %.40q", text, size, got, want)
			}
		}
	}
}
