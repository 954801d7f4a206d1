package units

import (
	"context"
	"errors"
	"fmt"

	"github.com/cssc-ha/cssc/internal/base/names"
)

// AgentService enables, starts and stops cssc-agent.service, for the commands that set up a node. Each call opens its own bus
// connection. All but State need root.
type AgentService struct{}

// AgentServiceState is what systemd reports of the agent.
type AgentServiceState struct {
	// LoadState is "loaded", "masked", "not-found", or another load state of systemd.
	LoadState string
	IsEnabled bool
	// IsActive is false for an agent that fails and restarts.
	IsActive bool
}

// State reads the state of the unit.
func (AgentService) State(ctx context.Context) (found AgentServiceState, _ error) {
	err := Attacher{}.with(ctx, func(ctx context.Context, s *session) error {
		st, err := s.read(ctx, names.AgentUnit)
		if err == nil {
			found = AgentServiceState{LoadState: st.loadState, IsEnabled: st.unitFileState == "enabled", IsActive: st.active()}
		}

		return err
	})

	return found, agentServiceError("read the state of", err)
}

// Enable makes the agent start at each boot.
func (AgentService) Enable(ctx context.Context) error {
	return agentServiceError("enable", changeAgentLinks(ctx, "EnableUnitFiles", []string{names.AgentUnit}, false, false))
}

// Disable undoes Enable.
func (AgentService) Disable(ctx context.Context) error {
	return agentServiceError("disable", changeAgentLinks(ctx, "DisableUnitFiles", []string{names.AgentUnit}, false))
}

func changeAgentLinks(ctx context.Context, method string, args ...any) error {
	return Attacher{}.with(ctx, func(ctx context.Context, s *session) error {
		if err := callManager(ctx, s, method, args...).Err; err != nil {
			return err
		}

		return reload(ctx, s)
	})
}

// Start starts the agent, and returns when it is ready or has failed.
func (AgentService) Start(ctx context.Context) error {
	st, err := runUnitJob(ctx, "StartUnit", names.AgentUnit)
	switch {
	case err != nil || st.active():
	case st.activeState == "inactive" && !st.conditionMet:
		err = errors.New("this boot runs without the cluster, by cssc shutdown --standalone or the kernel parameter cssc.standalone")
	default:
		err = fmt.Errorf("it is %s (%s)", st.activeState, st.subState)
	}

	return agentServiceError("start", err)
}

// Stop stops the agent and its guard. The node must be alone, or its services must have stopped.
func (AgentService) Stop(ctx context.Context) error {
	for _, unit := range []string{names.AgentUnit, names.GuardUnit} {
		st, err := runUnitJob(ctx, "StopUnit", unit)
		if err == nil && !st.inactive() {
			err = fmt.Errorf("%s is %s", unit, st.activeState)
		}
		if err != nil {
			return agentServiceError("stop", err)
		}
	}

	return nil
}

// runUnitJob returns the state of a unit after the job of a method.
func runUnitJob(ctx context.Context, method, unit string) (st *state, _ error) {
	err := Attacher{}.with(ctx, func(ctx context.Context, s *session) error {
		if err := callManager(ctx, s, method, unit, "replace").Err; err != nil {
			return err
		}

		return pollAlert(ctx, func() (isDone bool, err error) {
			st, err = s.read(ctx, unit)

			return err == nil && (st.job == 0 || st.waitsForRestart()), err
		})
	})

	return st, err
}

func agentServiceError(verb string, err error) error {
	if err == nil {
		return nil
	}

	return fmt.Errorf("%s %s: %w", verb, names.AgentUnit, err)
}
