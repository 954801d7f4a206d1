package config

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// TestManyProblemsAreBounded
// Goal: a file of another kind, such as a large table, gives a short error.
// Method: read 50,000 unknown keys, and 1,000 wrong components.
func TestManyProblemsAreBounded(t *testing.T) {
	t.Parallel()
	var keys, components strings.Builder
	for i := range 50_000 {
		fmt.Fprintf(&keys, "key-%05d = 1\n", i)
	}
	for range 1000 {
		components.WriteString("[[component]]\nname = 1\n")
	}
	for text, want := range map[string]struct {
		problems int
		last     string
	}{
		keys.String():       {21, "x:21:1: key-00020: unknown key, as are 49979 more in this table"},
		components.String(): {201, "x:402:1: component[201].name: want a string, got the number 1; further problems are omitted"},
	} {
		_, err := parse([]string{"x"}, []string{text}, nil, "n1")
		invalid, _ := errors.AsType[*InvalidError](err)
		if invalid == nil || len(invalid.Problems) != want.problems || invalid.Problems[want.problems-1].String() != want.last {
			t.Errorf("got %.500v\nwant %d problems, the last one %s", err, want.problems, want.last)
		}
	}
}
