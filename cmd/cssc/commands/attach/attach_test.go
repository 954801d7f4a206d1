package attach

import (
	"strings"
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// TestAttachSaysWhatHappensNext covers the states of agent, node and unit.
func TestAttachSaysWhatHappensNext(t *testing.T) {
	t.Parallel()
	in := func(state levels.NodeState, role levels.Role) *levels.Status {
		status := &levels.Status{}
		status.State, status.Role = state, role

		return status
	}
	master, vice := in(levels.StateUp, levels.RoleMaster), in(levels.StateUp, levels.RoleVice)
	for _, c := range []struct {
		status       *levels.Status
		isActive     bool
		target, want string
	}{
		{nil, true, "master", "cssc-agent does not answer, so nothing starts or stops it now"},
		{master, true, "master-3", "it already runs, and keeps running"},
		{master, false, "ready", "its level is reached, so the agent starts it now"},
		{master, false, "demote-0", "it starts each time its level runs"},
		{master, true, "spare", "it runs without the role spare, and keeps running until you stop it"},
		{vice, true, "master", "it runs without the role master, so the agent stops it"},
		{vice, false, "master", "it starts when this node gets the role master"},
		{in(levels.StateInitializing, levels.RoleVice), false, "init-3", "the agent starts it at its level"},
		{in(levels.StateDown, levels.RoleOffline), false, "init-3", "this node has left the cluster"},
	} {
		target, err := levels.ParseTarget(c.target)
		if got := attachOutlook(c.status, c.isActive, []levels.Target{target}); err != nil || !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, %v; want %q", c.target, got, err, c.want)
		}
	}
}
