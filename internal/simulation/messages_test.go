package simulation

import (
	"regexp"
	"strings"
	"testing"
)

// TestLostChangeIsCalledLost lets a cluster continue without an acknowledged apply, which ends the verdict or resets the ledger. The node
// that has the only copy must say what has happened.
func TestLostChangeIsCalledLost(t *testing.T) {
	const apply = "+5s power-cut n2\n+10s apply n1 address=yes\n+5s power-cut n1\n"
	const end = "+30s boot n1\n+30s settle"
	wanted := regexp.MustCompile(`n1 journal: problem: .*an acknowledged change .* was lost.*to get it back: cssc apply /etc/cssc/cssc.toml.lost-`)
	for name, text := range map[string]string{
		"snapshot": "settings cssc_witness=1 keyring=yes nodes=n1,n2\n" + apply + "+0s restore n6 age=10s snapshot\n+1s boot n2\n" + end,
		"failover": "settings nodes=n1,n2\n" + apply + "+1s boot n2\n+15s failover n2 fenced=n1\n" + end,
	} {
		var trace strings.Builder
		simulate(t, parse(t, text), &trace, plantNone)
		if !wanted.MatchString(trace.String()) || strings.Contains(trace.String(), "edited") {
			t.Errorf("%s: want a lost change on n1, and no edited file:\n%s", name, &trace)
		}
	}
}
