package simulation

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// TestFileLeftOnACutOffMasterIsNamed cuts n1 off before it can record a file. The judge excuses that takeover, but every node must tell.
func TestFileLeftOnACutOffMasterIsNamed(t *testing.T) {
	const (
		three = "settings files=yes nodes=n1,n2,n3\n+0s settle\n"
		cut   = "+0s isolate n1\n+40s heal\n"
		once  = three + "+0s write n1 unit=web once\n" + cut
		left  = "web.service wrote /var/lib/web/data on n1 just before a failover"
	)
	for name, c := range map[string]struct{ steps, want string }{
		"just before the cut":    {once, left},
		"as the service stops":   {three + "+0s write n1 unit=web at-stop\n" + cut, left},
		"with a long lease":      {strings.Replace(once, "files=yes", "files=yes lease=10s", 1), left},
		"rebooted while cut off": {strings.Replace(once, "+40s heal", "+20s power-cut n1 for=1s\n+20s heal", 1), left},
		"fenced":                 {"settings files=yes lease=10s nodes=n1,n2 two_node=fence\n+0s settle\n+0s write n1 unit=web once\n+1s " + cut[4:], left},
		"agent restarts":         {three + "+0s write n1 unit=web at-stop\n+0s isolate n1\n+0s restart-agent n1\n+40s heal\n", left},
		"no file":                {three + cut, ""},
		"declared since":         {once + "+20s apply master data=web\n", ""},
		"master again":           {once + "+20s switchover master to=n1\n", "which is only on n1, so no other node takes over"},
	} {
		playUnjudged(t, c.steps+"+30s boot n2", time.Second/2, func(_ *testing.T, w *world) {
			for _, m := range []*machine{w.machine("n1"), w.machine("n2")} {
				problems := diagnose.Attention(m.freshStatus(context.Background()))
				named := lists.Filter(problems, func(p levels.Problem) bool { return p.Kind == levels.ProblemLocalData })
				if c.want == "" && len(named) > 0 || c.want != "" && (len(named) != 1 || !strings.Contains(named[0].Text, c.want)) {
					t.Errorf("%s: %s reports %v, want %q", name, m.name, named, c.want)
				}
			}
		})
	}
}
