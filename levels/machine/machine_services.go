package machine

import (
	"cmp"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// Services describes the services of this node, in the order of their targets. A unit of several targets occurs once.
func (m *Machine) Services() []levels.ServiceView {
	var list []levels.ServiceView
	byUnit := map[string]int{}
	ended := append(m.supervision().MissingNow(), m.facts.Ended()...)
	ends := byPlace(ended)
	for _, target := range layout.Sorted(m.targets.Members) {
		if target.Momentary() {
			continue
		}
		for _, unit := range m.targets.Members[target] {
			service := m.service(target, unit, ends[layout.Place{Target: target, Unit: unit}])
			if i, listed := byUnit[unit]; !listed {
				byUnit[unit] = len(list)
				list = append(list, service)
			} else if !list[i].Wanted && (service.Wanted || service.State != levels.ServiceStopped) {
				list[i] = service
			}
		}
	}
	for _, member := range ended {
		if member.Component != "" {
			list = append(list, levels.ServiceView{
				Name: member.Component, Kind: levels.ServiceComponent, Unit: member.Unit, Node: m.state.Config.Node, Target: member.Target,
				State: serviceState(&member), Reason: member.Reason, Wanted: true, Optional: member.Optional,
			})
		}
	}

	return list
}

// service describes one member. end is zero unless it has ended.
func (m *Machine) service(target levels.Target, unit string, end levels.MemberView) levels.ServiceView {
	last, _ := m.units.Outcome(target, unit)
	service := levels.ServiceView{
		Name: unit, Kind: levels.ServiceUnit, Unit: unit, Node: m.state.Config.Node, Target: target, State: levels.ServiceStopped,
		Wanted: m.targets.Active[target] && !m.state.Run.point().hasStopped(target, unit),
	}
	failing, isFailing := m.checks.Judging(unit, func(c *levels.CheckView) bool { return c.State == levels.CheckFailing })
	doubted, isInDoubt := m.checks.Judging(unit, (*levels.CheckView).IsInDoubt)
	phase := m.taskState(target, unit)
	switch {
	case phase != "":
		service.State = phase
	case end.Unit != "":
		service.State = serviceState(&end)
		service.Reason = end.Reason
		service.Optional = end.Optional
		service.EndUnseen = end.IsEndUnseen
	case last.Outcome == levels.OutcomeFailed, last.Outcome == levels.OutcomePassed:
		service.State = levels.ServiceFailed
		service.Reason = last.Reason
		service.Optional = last.Outcome == levels.OutcomePassed
	case !service.Wanted:
	case last.Outcome == levels.OutcomeSkipped:
		service.Reason = cmp.Or(last.Reason, "its condition is not met")
		service.Optional = true
	case last.Outcome == levels.OutcomeWaiting, last.Outcome == levels.OutcomeRunning:
		service.State = levels.ServiceStarting
	case isFailing:
		service.State = levels.ServiceFailed
		service.Reason = "check " + failing + " fails"
	case isInDoubt:
		service.State = levels.ServiceUnknown
		service.Reason = "check " + doubted + " is not passing"
	default:
		service.State = levels.ServiceRunning
	}

	return service
}

// serviceState returns the state of an ended member.
func serviceState(v *levels.MemberView) levels.ServiceState {
	switch {
	case v.Outcome == levels.OutcomeFailed:
		return levels.ServiceFailed
	case v.IsStopping:
		return levels.ServiceStopping
	case v.Outcome == levels.OutcomeWaiting: // systemd restarts it
		return levels.ServiceStarting
	default:
		return levels.ServiceStopped
	}
}

// taskState returns starting or stopping while the current level works on the member, and otherwise "".
func (m *Machine) taskState(target levels.Target, unit string) levels.ServiceState {
	for _, stop := range []bool{true, false} {
		i, found := m.byMember[participantKey{target, unit, stop}]
		if !found || m.state.Run == nil || m.state.Run.Participants[i].Outcome > levels.OutcomeRunning {
			continue
		}
		if stop {
			return levels.ServiceStopping
		}

		return levels.ServiceStarting
	}

	return ""
}
