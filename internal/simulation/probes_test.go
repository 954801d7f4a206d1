package simulation

import (
	"strings"
	"testing"
)

func TestClosedWebPort(t *testing.T) {
	for name, c := range map[string]struct {
		history string
		moves   int
	}{
		"on the master":       {"\n+15s close-web master", 1},
		"on the vice":         {"\n+15s close-web vice", 0},
		"on all nodes":        {"\n+15s close-web all", 1},
		"without a tester":    {"\n+15s no-carrier vice\n+0s no-carrier spare\n+0s close-web master", 0},
		"after a new process": {"\n+15s close-web master\n+0s restart-agent master", 1},
	} {
		t.Run(name, func(t *testing.T) {
			var trace strings.Builder
			result := simulate(t, parse(t, "settings nodes=n1,n2,n3 address=yes web_check=yes"+c.history+"\n+15m settle"), &trace, plantNone)
			if moves := strings.Count(trace.String(), "this node is the master of term") - 1; moves != c.moves || len(result.Violations) > 0 {
				t.Errorf("%d moves, want %d; violations: %v\n%s", moves, c.moves, result.Violations, &trace)
			}
		})
	}
}
