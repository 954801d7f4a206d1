package machine

import (
	"cmp"
	"maps"
	"slices"

	"github.com/cssc-ha/cssc/levels"
)

// Services describes the services of this node, in the order of their targets. A unit of several targets occurs once.
func (m *Machine) Services() []levels.ServiceView {
	var list []levels.ServiceView
	byUnit, ended := map[string]int{}, append(m.missingNow(), m.endedMembers()...)
	for _, target := range slices.SortedFunc(maps.Keys(m.members), compareTargets) {
		if target.Momentary() {
			continue
		}
		for _, unit := range m.members[target] {
			service := m.service(target, unit, ended)
			if i, listed := byUnit[unit]; !listed {
				byUnit[unit], list = len(list), append(list, service)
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

func (m *Machine) service(target levels.Target, unit string, ended []levels.MemberView) levels.ServiceView {
	last := m.outcomes[memberKey{target, unit}]
	service := levels.ServiceView{
		Name: unit, Kind: levels.ServiceUnit, Unit: unit, Node: m.state.Config.Node, Target: target, Wanted: m.isWanted(target, unit),
		State: levels.ServiceStopped,
	}
	end := slices.IndexFunc(ended, func(v levels.MemberView) bool { return v.Component == "" && v.Unit == unit && v.Target == target })
	check := slices.IndexFunc(m.state.Checks, func(c levels.CheckView) bool { return c.Judges(unit) && c.State == levels.CheckFailing })
	doubt := slices.IndexFunc(m.state.Checks, func(c levels.CheckView) bool { return c.Judges(unit) && c.IsInDoubt() })
	phase := m.taskState(target, unit)
	switch {
	case phase != "":
		service.State = phase
	case end >= 0:
		service.State, service.Reason, service.Optional = serviceState(&ended[end]), ended[end].Reason, ended[end].Optional
		service.EndUnseen = ended[end].IsEndUnseen
	case last.Outcome == levels.OutcomeFailed, last.Outcome == levels.OutcomePassed:
		service.State, service.Reason, service.Optional = levels.ServiceFailed, last.Reason, last.Outcome == levels.OutcomePassed
	case !service.Wanted:
	case last.Outcome == levels.OutcomeSkipped:
		service.Reason, service.Optional = cmp.Or(last.Reason, "its condition is not met"), true
	case last.Outcome == levels.OutcomeWaiting, last.Outcome == levels.OutcomeRunning:
		service.State = levels.ServiceStarting
	case check >= 0:
		service.State, service.Reason = levels.ServiceFailed, "check "+m.state.Checks[check].Name+" fails"
	case doubt >= 0:
		service.State, service.Reason = levels.ServiceUnknown, "check "+m.state.Checks[doubt].Name+" is not passing"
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
