package recovery

import (
	"maps"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// A level skips a member without a usable unit file. If the configuration lists the unit as a service, the node also has a fault, whether
// or not it has the role now.

// observeMissing replaces the missing services. A sync starts one that has become available. It was a fault, so a failed start is one too.
func (s *Supervision) observeMissing(missing []levels.Member) {
	before := s.missing
	s.setMissing(missing)
	for _, u := range before {
		if u.missing == nil {
			u.wasAwayUntil = s.Now.Add(s.memory())
			maps.DeleteFunc(u.outcomes, func(_ levels.Target, last levels.MemberView) bool { return last.Outcome == levels.OutcomeSkipped })
		}
	}
}

func (s *Units) setMissing(missing []levels.Member) {
	for _, u := range s.missing {
		u.missing = nil
	}
	s.missing = nil
	for _, member := range missing {
		u := s.record(member.Unit)
		u.missing = &member
		s.missing = append(s.missing, u)
	}
}

// missingTarget returns the target of a missing service that matters most for the master role. It is zero if the service is optional.
func (n *Node) missingTarget(name string) (found levels.Target) {
	for _, target := range n.Targets.Of(name) {
		if !n.IsOptional(target, name) && !layout.RunsOnMaster(found) {
			found = target
		}
	}

	return found
}

// MissingNow returns the missing services that should run now.
func (s *Supervision) MissingNow() (members []levels.MemberView) {
	for _, u := range s.missing {
		for _, target := range s.Targets.Of(u.name) {
			if s.Targets.Active[target] && !u.hasStarted(target) && s.missingTarget(u.name) != (levels.Target{}) {
				members = append(members, levels.MemberView{Unit: u.name, Target: target, Outcome: levels.OutcomeFailed, Reason: u.missing.Reason})
			}
		}
	}

	return members
}

// missingBelow returns a missing service that holds back an address as a failed one would, or "". The address would keep a node that
// only probes from serving.
func (s *Supervision) missingBelow(target levels.Target, name string, work *Work) string {
	isServing := func(at levels.Target, other string) bool { return layout.IsService(other) && s.runs(at, other, work) }
	if len(s.missing) == 0 || !layout.IsAddress(name) || !s.IsMaster || !s.MayRestartUnits() || s.Targets.HasOnMaster(isServing) {
		return ""
	}
	for _, missing := range s.MissingNow() {
		if target.Height() > missing.Target.Height() && s.isNeededBy(name, missing.Target, missing.Unit) {
			return missing.Unit
		}
	}

	return ""
}
