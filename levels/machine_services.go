package levels

import (
	"cmp"
	"maps"
	"slices"
)

// ServiceState says how a service is on one node. Later versions may add states.
type ServiceState string

// The states of a service.
const (
	ServiceStarting ServiceState = "starting"
	ServiceRunning  ServiceState = "running"
	ServiceStopping ServiceState = "stopping"
	ServiceStopped  ServiceState = "stopped"
	ServiceFailed   ServiceState = "failed"  // it has failed, or one of its checks fails
	ServiceUnknown  ServiceState = "unknown" // its node has not answered, or one of its checks has no verdict
)

// ServiceKind says what a service is. Later versions may add kinds.
type ServiceKind string

// The kinds of services.
const (
	ServiceUnit      ServiceKind = "unit"
	ServiceAddress   ServiceKind = "address"
	ServiceResource  ServiceKind = "resource"
	ServiceComponent ServiceKind = "component"
)

// ServiceView describes a member of a lasting target, or an unhealthy component, on one node.
type ServiceView struct {
	// Name is that of the unit, the resource or the component, or the address.
	Name string      `json:"name"`
	Kind ServiceKind `json:"kind"`
	Unit string      `json:"unit,omitempty"`
	// Node is empty in the list of a cluster if the service runs nowhere.
	Node   NodeID       `json:"node,omitempty"`
	Target Target       `json:"target"`
	State  ServiceState `json:"state"`
	Reason string       `json:"reason,omitempty"`
	// Wanted means that the service should run on the node now, Optional that the node serves without it.
	Wanted   bool `json:"wanted"`
	Optional bool `json:"optional,omitempty"`
	// KeptStopped means that the configuration lets no node run the service.
	KeptStopped bool `json:"kept_stopped,omitempty"`
	// EndUnseen means that it is stopped, and may have crashed while no agent was watching.
	EndUnseen bool `json:"end_unseen,omitempty"`
	// Group is set only in the list of a cluster, for a service of a [[group]].
	Group string `json:"group,omitempty"`
}

// Services describes the services of this node, in the order of their targets. A unit of several targets occurs once.
func (m *Machine) Services() []ServiceView {
	var list []ServiceView
	byUnit, ended := map[string]int{}, append(m.missingNow(), m.endedMembers()...)
	for _, target := range slices.SortedFunc(maps.Keys(m.members), compareTargets) {
		if target.Momentary() {
			continue
		}
		for _, unit := range m.members[target] {
			service := m.service(target, unit, ended)
			if i, listed := byUnit[unit]; !listed {
				byUnit[unit], list = len(list), append(list, service)
			} else if !list[i].Wanted && (service.Wanted || service.State != ServiceStopped) {
				list[i] = service
			}
		}
	}
	for _, member := range ended {
		if member.Component != "" {
			list = append(list, ServiceView{
				Name: member.Component, Kind: ServiceComponent, Unit: member.Unit, Node: m.state.Config.Node, Target: member.Target,
				State: member.serviceState(), Reason: member.Reason, Wanted: true, Optional: member.Optional,
			})
		}
	}

	return list
}

func (m *Machine) service(target Target, unit string, ended []MemberView) ServiceView {
	last := m.outcomes[memberKey{target, unit}]
	service := ServiceView{
		Name: unit, Kind: ServiceUnit, Unit: unit, Node: m.state.Config.Node, Target: target, Wanted: m.isWanted(target, unit),
		State: ServiceStopped,
	}
	end := slices.IndexFunc(ended, func(v MemberView) bool { return v.Component == "" && v.Unit == unit && v.Target == target })
	check := slices.IndexFunc(m.state.Checks, func(c CheckView) bool { return c.judges(unit) && c.State == CheckFailing })
	doubt := slices.IndexFunc(m.state.Checks, func(c CheckView) bool { return c.judges(unit) && c.isInDoubt() })
	phase := m.taskState(target, unit)
	switch {
	case phase != "":
		service.State = phase
	case end >= 0:
		service.State, service.Reason, service.Optional = ended[end].serviceState(), ended[end].Reason, ended[end].Optional
		service.EndUnseen = ended[end].IsEndUnseen
	case last.Outcome == OutcomeFailed, last.Outcome == OutcomePassed:
		service.State, service.Reason, service.Optional = ServiceFailed, last.Reason, last.Outcome == OutcomePassed
	case !service.Wanted:
	case last.Outcome == OutcomeSkipped:
		service.Reason, service.Optional = cmp.Or(last.Reason, "its condition is not met"), true
	case last.Outcome == OutcomeWaiting, last.Outcome == OutcomeRunning:
		service.State = ServiceStarting
	case check >= 0:
		service.State, service.Reason = ServiceFailed, "check "+m.state.Checks[check].Name+" fails"
	case doubt >= 0:
		service.State, service.Reason = ServiceUnknown, "check "+m.state.Checks[doubt].Name+" is not passing"
	default:
		service.State = ServiceRunning
	}

	return service
}

// serviceState returns the state of an ended member.
func (v *MemberView) serviceState() ServiceState {
	switch {
	case v.Outcome == OutcomeFailed:
		return ServiceFailed
	case v.IsStopping:
		return ServiceStopping
	case v.Outcome == OutcomeWaiting: // systemd restarts it
		return ServiceStarting
	default:
		return ServiceStopped
	}
}

// taskState returns starting or stopping while the current level works on the member, and otherwise "".
func (m *Machine) taskState(target Target, unit string) ServiceState {
	for _, stop := range []bool{true, false} {
		i, found := m.byMember[participantKey{target, unit, stop}]
		if !found || m.state.Run == nil || m.state.Run.Participants[i].Outcome > OutcomeRunning {
			continue
		}
		if stop {
			return ServiceStopping
		}

		return ServiceStarting
	}

	return ""
}

// isInDoubt reports whether the check has no verdict although its first attempt is over: its unit does not answer yet, or the
// checker is silent.
func (c *CheckView) isInDoubt() bool { return c.State == CheckUnknown && c.Output != "" }

// ServiceRequest asks a node to start one of its units.
type ServiceRequest struct {
	// Node is empty for the node that is asked.
	Node NodeID
	Unit string
	// Restart also restarts a unit that runs.
	Restart bool
	// By is the user or program that requests it.
	By string
	// Reason is recorded in the log. It may be empty.
	Reason string
}
