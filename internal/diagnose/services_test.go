package diagnose_test

import (
	"testing"

	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

func TestOutageBesideACloneMayBePartial(t *testing.T) {
	t.Parallel()
	for group, want := range map[string]string{"master": "the service is down: why", "init": "a service is down: why"} {
		var status levels.Status
		status.Master, status.MasterReady, status.Outage = "n1", true, "why"
		status.Services = []levels.ServiceView{{Kind: levels.ServiceResource, Target: levels.Target{Group: group}}}
		if got := diagnose.OutageText(&status); got != want {
			t.Errorf("with a resource of %s: got %q, want %q", group, got, want)
		}
	}
}
