//go:build integration

package pages_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// TestTutorialCommandsWork runs the tutorial on nodes of both suites and compares the documented output. From the first
// switchover on, a client requests the page through the address, and gets only the pages that the tutorial shows.
func TestTutorialCommandsWork(t *testing.T) {
	t.Parallel()
	l := lab.New(t)
	manual.Boot(t, l, []lab.NodeConfig{
		{Suite: lab.Bookworm, Extra: lab.WithPython}, {Suite: lab.Trixie, Extra: lab.WithPython}, {Name: "w"},
	})
	reader := manual.Open(t, l, "docs/tutorial.md")
	reader.TypeUntil("4. A switchover")
	client := l.StartWebClient(t.Context(), t, "http://"+harness.SharedAddress+":8000/", 100*time.Millisecond)
	lab.Eventually(t, harness.SettleLimit, "the client's first page", func() error {
		if client.Last().Node == "" {
			return errors.New("no answer")
		}

		return nil
	})
	reader.TypeRest()
	client.Stop()

	var pages []string
	for _, answer := range client.Answers() {
		if !slices.Contains(pages, answer.Node) {
			pages = append(pages, answer.Node)
		}
	}
	if want := []string{"Hello from n1", "Hello from n2", "Hello again from n1 in term 3"}; !slices.Equal(pages, want) {
		t.Errorf("the client got the pages %q, want %q", pages, want)
	}
}
