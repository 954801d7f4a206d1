package hooks

import (
	"strings"
	"testing"
)

func TestOutputIsBounded(t *testing.T) {
	t.Parallel()
	const dropped = "<4>hook h: more than 1000 lines of output in a minute; the rest is dropped\n"
	long := strings.Repeat("x", maxLine)
	for output, want := range map[string]string{
		"":                                "",
		"a\nb":                            "a\nb\n",
		strings.Repeat("y\n", 50000):      strings.Repeat("y\n", maxLines) + dropped,
		strings.Repeat(long, maxLines+10): strings.Repeat(long+"\n", maxLines) + dropped,
	} {
		var got strings.Builder
		if copyOutput(&got, strings.NewReader(output), "h"); got.String() != want {
			t.Errorf("%.20q: got %d bytes, want %d", output, got.Len(), len(want))
		}
	}
}
