package configchange

import (
	"context"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// Service is a unit whose entries differ between two configurations of this node.
type Service struct {
	serviceunit.State

	// Name is the unit as the entries spell it. Level is its level in the old configuration, or else in the new one.
	Name  string
	Level levels.Level
	// IsWanted reports that the node runs the unit in its present role, IsStopped that the new configuration lets no node run it.
	IsWanted, IsStopped bool
}

// ChangedServices returns the units whose entries change on this node.
func ChangedServices(now, next *config.Config) []string {
	before := now.NodeServices()
	if next.Levels.Eligible && !now.Levels.Eligible { // a witness need not have had them
		return config.ChangedServices(nil, append(next.NodeServices(), before...))
	}

	return config.ChangedServices(before, next.NodeServices())
}

// Services returns what loading the next configuration would change, sorted by name.
func Services(ctx context.Context, h *host.Host, group Group) ([]Service, error) {
	now := group.Now
	next := group.Next
	names := ChangedServices(now, next)
	if len(names) == 0 {
		return nil, nil
	}
	list := activeconfig.Services(next)
	list.Foreign = group.Foreign
	states, err := h.Units.Port.InspectServices(ctx, list, names)
	if err != nil {
		return nil, err
	}
	status := StatusOf(h, next)
	changes := make([]Service, len(names))
	for i, name := range names {
		state := states[name]
		entries := append(config.ServicesOf(now.Services, name), config.ServicesOf(next.Services, name)...)
		changes[i] = Service{State: state, Name: name, Level: entries[0].Target.Level}
		changes[i].IsStopped = config.IsStopped(next.NodeServices(), name)
		changes[i].IsWanted = !changes[i].IsStopped &&
			slices.ContainsFunc(slices.Concat(state.Listed, state.Attached), func(target levels.Target) bool { return runsTarget(status, target) })
	}

	return changes, nil
}

// runsTarget reports whether the node has started the target, or is about to.
func runsTarget(status *levels.Status, target levels.Target) bool {
	role, err := levels.ParseRole(target.Group)
	switch {
	case err != nil:
		return !target.Momentary()
	case status == nil:
		return false
	default:
		return status.Role == role || role == levels.RoleMaster && status.Master == status.Node ||
			role == levels.RoleVice && status.Vice == status.Node
	}
}
