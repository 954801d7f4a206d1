//go:build integration

package pages_test

import (
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/integration/internal/harness"
	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/integration/manual"
)

// TestTutorialCommandsWork runs the tutorial, and the examples of levels.md that continue it, on nodes of both suites and compares the
// documented output. From the first switchover on, a client requests the page through the address, and gets only the documented pages.
func TestTutorialCommandsWork(t *testing.T) {
	t.Parallel()
	l := lab.New(t)
	manual.Boot(t, l, []lab.NodeConfig{
		{Suite: lab.Bookworm, Extra: lab.WithPython}, {Suite: lab.Trixie, Extra: lab.WithPython}, {Name: "w"},
	})
	reader := manual.Open(t, l, "docs/tutorial.md")
	reader.TypeUntil("4. A switchover")
	client := l.StartWebClient(t.Context(), t, "http://"+harness.SharedAddress+":8000/", 100*time.Millisecond)
	client.AwaitAnswer(t, harness.SettleLimit)
	reader.TypeUntil("5. A power cut")
	client.AwaitAnswer(t, harness.SettleLimit)
	master := l.Nodes()[1]
	master.PowerCut(t)
	reader.TypeUntil("6. The log")
	master.Boot(t)
	reader.TypeRest()
	reader = manual.Open(t, l, "docs/levels.md")
	reader.SkipUntil("A command at a level")
	reader.TypeRest()
	client.AwaitAnswer(t, harness.SettleLimit)
	client.Stop()

	var pages []string
	for _, answer := range client.Answers() {
		if !slices.Contains(pages, answer.Node) {
			pages = append(pages, answer.Node)
		}
	}
	if want := []string{"Hello from n1", "Hello from n2"}; !slices.Equal(pages, want) {
		t.Errorf("the client got the pages %q, want %q", pages, want)
	}
}

func TestLevelsPageBeginsOnOneMachine(t *testing.T) {
	t.Parallel()
	l := lab.New(t)
	manual.Boot(t, l, []lab.NodeConfig{{Name: "pc"}})
	manual.OpenSection(t, l, "docs/levels.md", "On one machine").TypeRest()
}
