// Package host is all that a feature knows of the agent. A feature is a package below features. Its constructor takes the host and its
// ports, registers its peer methods, and adds its hooks; it imports neither package agent nor another feature.
package host

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/core"
	"github.com/cssc-ha/cssc/agent/internal/peer"
	"github.com/cssc-ha/cssc/agent/internal/register"
	"github.com/cssc-ha/cssc/agent/internal/restart"
	"github.com/cssc-ha/cssc/agent/internal/role"
	"github.com/cssc-ha/cssc/agent/internal/roster"
	"github.com/cssc-ha/cssc/agent/internal/unitwork"
	"github.com/cssc-ha/cssc/agent/internal/voting"
	"github.com/cssc-ha/cssc/internal/decide/absence"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/grouping"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// Host belongs to the event loop. Tasks may use what the documentation of its parts allows them.
type Host struct {
	*core.Core

	Election *voting.Election
	Register *register.Register
	Roster   *roster.Roster
	Role     *role.Role
	Units    *unitwork.Units
	Restart  *restart.Restart
	Facts    Facts
	// Work looks at the master's disks and resources. It is for tasks, and can be nil.
	Work port.Work
	// IsSilent reports whether a client of the bus leaves a ping unanswered until ctx ends. It is for tasks.
	IsSilent func(ctx context.Context, client levels.ClientID) bool
	// Operations is provided by one feature for the others.
	Operations Operations
	// ApplyConfig makes a configuration the active one. The loop provides it.
	ApplyConfig func(*config.Config)

	// Group is the name of the [[group]] of this loop, or empty. Woken has capacity 1, see Wake.
	Group  string
	Family *Family
	Woken  chan struct{}
	// Outgoing is a replaced configuration whose units may still run, or nil.
	Outgoing atomic.Pointer[config.Config]
	// Instance is what a named group tells its machine. Progress says, in its loop, how far it is with the active configuration.
	Instance atomic.Pointer[grouping.Instance]
	Progress func() (state levels.RolloutState, detail string)

	// Hooks are in the order in which they were added, which is the order in which they are called.
	Hooks  []Hooks
	status peer.Method[struct{}, statusResponse]
}

// Facts is what one feature tells the others. Each field has one writer.
type Facts struct {
	// HasTakenOver tells a named group that the cluster has accepted an operator's statement, until its machine is no outcast any more.
	HasTakenOver bool
	// HasCurrentUnits reports that the units of systemd match the active configuration.
	HasCurrentUnits bool
	// AwaitsConfiguration reports that this node stores a configuration that it has not loaded.
	AwaitsConfiguration bool
	// IsReloading is set while a configuration is being loaded, and StopsServices if that stops changed services.
	IsReloading   atomic.Bool
	StopsServices bool
	// HasLeft reports that this node has left the gossip, IsLeaving that the call to do so has not returned.
	HasLeft, IsLeaving bool
	// Absence says whether the cluster has gone on without this node.
	Absence absence.Verdict
	// WitnessHasCandidate reports that the witness hears another node, and could vote for it.
	WitnessHasCandidate bool
	// Restarting is the unit that is being restarted for an operator, or empty.
	Restarting string
	// TakenPorts describe the services that run here outside their units.
	TakenPorts []levels.Problem
	// HasProbeWorked reports that the standby's ARP probe has found the old tool, in a migration that this node is about to apply.
	HasProbeWorked atomic.Bool
	// IsMoving reports that a migration has begun here, and has neither ended nor turned back.
	IsMoving atomic.Bool
	// HasOldServices reports that a migration has turned back to a tool that runs the services itself.
	HasOldServices atomic.Bool
	// Applies counts the changes of the configuration that this node prepares.
	Applies atomic.Int32
}

// Operations starts and describes switchovers, shutdowns and the like.
type Operations interface {
	// Start is agent.Agent.Operation. It is for tasks.
	Start(ctx context.Context, operation machine.OperationRequested) (levels.OperationID, []string, error)
	// StartOn is agent.Agent.OperationOn. It is for tasks.
	StartOn(ctx context.Context, node levels.NodeID, operation machine.OperationRequested) (levels.OperationID, []string, error)
	// RequireOthersIdle returns levels.ErrOperationInProgress if another node has one in progress. recorded is that of the cluster state.
	// It is for tasks.
	RequireOthersIdle(ctx context.Context, recorded agreed.Operation) error
	// OwnText describes the one that this node runs or is about to begin, or is empty.
	OwnText() string
}

// Add adds the hooks of a feature or of one of its parts.
func (h *Host) Add(hooks Hooks) { h.Hooks = append(h.Hooks, hooks) }

// AbandonDelay outlasts the time that gossip needs to show that a shutdown of all nodes has begun.
const AbandonDelay = 10 * time.Second

// MasterStopsAll reports whether gossip shows that the master coordinates a shutdown of all nodes. Without a master, any node can.
func (h *Host) MasterStopsAll() bool {
	master := h.Election.Master()

	return slices.ContainsFunc(h.GossipStates(), func(state levels.GossipState) bool {
		return state.Alive && state.Operation == levels.OperationClusterShutdown && (master == "" || master == state.Node)
	})
}
