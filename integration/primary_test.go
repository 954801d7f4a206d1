package integration_test

import (
	"os"
	"strings"
	"testing"
)

// TestExamplePrimariesAreShort also checks that the manual shows the example in Python.
func TestExamplePrimariesAreShort(t *testing.T) {
	t.Parallel()
	read := func(name string) string {
		text, err := os.ReadFile("../" + name)
		if err != nil {
			t.Fatal(err)
		}

		return string(text)
	}
	const folder = "contrib/examples/primary/"
	for name, limit := range map[string]int{"primary.py": 20, "go/main.go": 50, "primary.c": 70} {
		if lines := strings.Count(read(folder+name), "\n"); lines > limit {
			t.Errorf("%s has %d lines, want at most %d", name, lines, limit)
		}
	}
	if !strings.Contains(read("docs/levels.md"), read(folder+"primary.py")) {
		t.Error("docs/levels.md does not show primary.py")
	}
}
