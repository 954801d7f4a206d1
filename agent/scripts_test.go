package agent

import (
	"slices"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/levels"
)

func TestScriptMustFinishWithinItsTimeLimit(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitFormed()
		failed := levels.Member{Unit: "lead.service", Outcome: levels.OutcomeFailed}
		err := c.nodes["n1"].agent.inLoop(c.t.Context(), func(l *loop) {
			for took, want := range map[time.Duration][]levels.Member{0: {failed}, time.Second: nil, time.Hour: {failed}} {
				ended := failed
				ended.ScriptTime = took
				if got := l.Units.WithoutScripts([]levels.Member{ended}); !slices.Equal(got, want) {
					t.Errorf("script time %v: got %+v, want %+v", took, got, want)
				}
			}
		})
		if err != nil {
			t.Error(err)
		}
	})
}
