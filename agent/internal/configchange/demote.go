package configchange

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/host"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const (
	// pingTimeout is how long a program may leave the bus unread before it seems to hang.
	pingTimeout = 2 * time.Second
	maxPings    = 64
)

// Ending names the units that an operator stops or restarts.
type Ending struct {
	Units     []string
	IsRestart bool
}

// EndDemoted calls the demote callbacks of the primaries among the units, and of those that systemd ends with them. It then runs end, which
// stops or restarts the units. view is from before the checks of the units began to rest. It is for tasks.
func EndDemoted(ctx context.Context, h *host.Host, view *levels.View, ending Ending, end func() error) (err error) {
	units := ending.Units
	isPrimary := func(r levels.Registration) bool { return len(machine.DemoteCallbacks(view, r.Unit)) > 0 }
	if len(units) == 0 || !slices.ContainsFunc(view.Registrations, isPrimary) {
		return end()
	}
	units, err = withDependents(ctx, h, units)
	if err != nil {
		return fmt.Errorf("find the primaries to demote: %w", err)
	}
	defer func() { // fails only at the exit, and the next process does the same
		over := machine.EndPlanned{Units: units, IsOver: true, HasStopped: err == nil && !ending.IsRestart}
		_ = h.Tasks.Do(context.WithoutCancel(ctx), func() { h.Push(over) })
	}()
	_, err = h.Ask(ctx, core.Request{Event: machine.EndPlanned{Units: units, Hung: hungClients(ctx, h, view, units)}})
	for err == nil {
		var isDemoting bool
		isDemoting, err = tasks.Get(ctx, h.Tasks, func() bool { return h.Levels.IsDemoting(units) })
		if err == nil && !isDemoting {
			return end()
		}
		async.Sleep(ctx, PollInterval)
	}

	return fmt.Errorf("demote %s: %w", lists.Join(units, " "), err)
}

func withDependents(ctx context.Context, h *host.Host, units []string) ([]string, error) {
	all := slices.Clone(units)
	for asked := 0; asked < len(all); {
		states, err := h.Units.Port.InspectServices(ctx, activeconfig.Services(h.Config()), all[asked:])
		if err != nil {
			return nil, err
		}
		for _, unit := range all[asked:] {
			all = lists.AppendNew(all, states[unit].Dependents...)
			asked++
		}
	}

	return all, nil
}

// hungClients returns the primaries whose unit fails a check, or that do not answer on the bus.
func hungClients(ctx context.Context, h *host.Host, view *levels.View, units []string) []levels.ClientID {
	var hung, others []levels.ClientID
	for _, unit := range units {
		isFailing := slices.ContainsFunc(view.Checks, func(c levels.CheckView) bool { return c.Unit == unit && c.State == levels.CheckFailing })
		for _, r := range machine.DemoteCallbacks(view, unit) {
			if isFailing {
				hung = lists.AppendNew(hung, r.Client)
			} else {
				others = lists.AppendNew(others, r.Client)
			}
		}
	}
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	for i, isSilent := range async.MapParallel(others, maxPings, func(client levels.ClientID) bool { return h.IsSilent(ctx, client) }) {
		if isSilent {
			hung = append(hung, others[i])
		}
	}

	return hung
}
