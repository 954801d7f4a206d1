package diagnose_test

import (
	"testing"

	"github.com/cssc-ha/cssc/internal/explain/diagnose"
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

func TestOtherNodesLearnTheAnswerToACheckInDoubt(t *testing.T) {
	t.Parallel()
	for kind, want := range map[levels.OutageKind]string{levels.OutageDoubt: "why (status 401)", levels.OutageCheck: "why"} {
		status := levels.Status{OutageCause: levels.Outage{Kind: kind, Node: "n1", Name: "web", Text: "why"}}
		status.Node, status.Checks = "n1", []levels.CheckView{{Name: "web", Output: "status 401"}}
		if got := diagnose.OutageForOthers(&status).Text; got != want {
			t.Errorf("%s: got %q, want %q", kind, got, want)
		}
	}
}
