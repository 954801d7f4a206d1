package configure

import (
	"io"
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/levels"
)

func TestStopIsNotDoneOnAnUnreachableNode(t *testing.T) {
	f := rolloutFollower{App: &cli.App{}, outcome: "on all nodes", partialOutcome: "on the reachable nodes"}
	f.Out, f.Size = io.Discard, func() (int, int) { return 0, 0 }
	text := f.resultLine(rollout{nodes: []levels.NodeRollout{{Node: "n2", State: levels.RolloutAway}}})
	if !strings.Contains(text, "not done on n2") || strings.Contains(text, f.outcome) {
		t.Errorf("a stop prints %q", text)
	}
}
