package machine

import (
	"testing"

	"github.com/cssc-ha/cssc/levels"
)

// TestMissingServiceImpairsOnlyItsRole checks that the fault counts in every role, the outage only while the target is active,
// and that the unit counts as new once it is installed.
func TestMissingServiceImpairsOnlyItsRole(t *testing.T) {
	t.Parallel()
	target := levels.RoleTarget(levels.RoleMaster, levels.Last)
	members := map[levels.Target][]string{target: {"web.service"}}
	m := New(Options{Config: DefaultConfig("n1")})
	m.Step(1, MembersObserved{Members: members, Missing: []levels.Member{{Unit: "web.service", Reason: "it is masked"}}})
	view := m.ViewSummary()
	if got := levels.DescribeFaults(view.Faults); got != "web.service cannot be started: it is masked" || view.Impairment() != "" {
		t.Errorf("on a standby: faults %q, impairment %q", got, view.Impairment())
	}
	m.markActive(target)
	m.setMemberOutcome(target, levels.Member{Unit: "web.service", Outcome: levels.OutcomeSkipped})
	m.Step(1, Ticked{})
	if got, service := m.ViewSummary().Impairment(), m.Services()[0]; got != "web.service did not start" || service.State != levels.ServiceFailed {
		t.Errorf("on the master: impairment %q, service %+v", got, service)
	}
	m.Step(1, MembersObserved{Members: members})
	if view = m.ViewSummary(); len(view.Faults) > 0 || !m.HasNewMembers() {
		t.Errorf("after the installation: faults %v, new members: %v", view.Faults, m.HasNewMembers())
	}
}
