package recovery

import (
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
)

// Node describes the node at one moment. The recovery only reads it.
type Node struct {
	Settings

	// Now is the time of the step.
	Now levels.Instant
	// Name is that of this node.
	Name levels.NodeID
	// State is its state.
	State levels.NodeState
	// Role is the role whose units it runs, which follows that of the election.
	Role levels.Role
	// Term is the highest one that it has seen.
	Term levels.Term
	// Master is the last one that the election has named.
	Master levels.NodeID
	// OtherVice is the vice, unless that is this node.
	OtherVice levels.NodeID
	// IsMasterKnown is false while the election has no master.
	IsMasterKnown bool
	// IsMaster means that this node has the role, and that no other node has replaced it.
	IsMaster bool
	// IsMasterReady means that the services of the master can be used.
	IsMasterReady bool
	// IsReady means that init is complete.
	IsReady bool
	// IsLocked means that an operator has disqualified the node.
	IsLocked bool
	// IsPaused means that an operator has paused the cluster.
	IsPaused bool
	// MustReleaseRole is set after a failed promote, and when the master lets go.
	MustReleaseRole bool
	// IsUndoingPromote means that the demote and the release after a failed promote are in progress.
	IsUndoingPromote bool
	// Targets says which units should run.
	Targets *layout.Targets
	// Checks has the last verdicts.
	Checks Checks
	// Health is what the other groups of the node report.
	Health levels.NodeHealth
}

// Settings are the parts of the configuration that the recovery reads.
type Settings struct {
	// OnFailure is on_member_failure for the present role.
	OnFailure FailureAction
	// MoveLimit is how often this node may hand over for a fault within MoveWindow; 0 = no limit.
	MoveLimit int
	// MoveWindow is flap_window.
	MoveWindow time.Duration
	// Failback is how long a preferred node must be fit before it gets the master role back; 0 = never.
	Failback time.Duration
	// Timings is indexed by the name of a check.
	Timings map[string]CheckTiming
	// Listed are the units of the [[service]] entries.
	Listed map[levels.Target][]string
	// Stopped are the services that no node may run.
	Stopped []string
	// Members has the settings that a unit inherits from its level and its sequence.
	Members MemberSettings
}

// MemberSettings answers for the configuration of single units.
type MemberSettings interface {
	// StartPolicy returns on_failure for the start of a member. isExplicit is false if it is that of the sequence.
	StartPolicy(target levels.Target, unit string) (policy levels.Policy, isExplicit bool)
	// OwnSettings returns what is set for the unit itself, or zero values.
	OwnSettings(unit string) (timeout time.Duration, policy levels.Policy)
	// RestartStopLimit returns the time that the unit has to stop for a restart in place, or 0 if that is left to systemd.
	RestartStopLimit(unit string) time.Duration
}

// FailureAction says what a node does about a unit or component that fails after its start. The zero value only reports it.
type FailureAction uint8

// The actions.
const (
	FailureReport     FailureAction = iota
	FailureRestart                  // restart the unit in place
	FailureSwitchover               // hand the master role over to a fitter node, or else restart the unit
)

// CheckTiming says how much later than this node another one may notice the same change.
type CheckTiming struct {
	// RiseLag lies between the verdicts "passing".
	RiseLag time.Duration
	// HasStartPeriod means that the configuration says how long the unit needs to start.
	HasStartPeriod bool `json:",omitempty"`
	// PassesOnOne means that the check is not expected to pass on a standby.
	PassesOnOne bool `json:",omitempty"`
}

// Work is what the machine is doing with the units.
type Work struct {
	// FailedStep is a callback or script of the current level that the recovery retries, or nil.
	FailedStep *Step
	// Starting are the members that the current level is starting.
	Starting map[layout.Place]bool
	// Syncing are the units that a sync restarts, or starts now. A sync is a start outside a run.
	Syncing map[string]bool
	// HasSync means that any sync is in progress.
	HasSync bool
	// HasFullSync means that one of them is no restart in place, so that it may reach any unit.
	HasFullSync bool
	// IsStopping means that one of them is stopping units.
	IsStopping bool
}

// Step is a callback or a script that has failed.
type Step struct {
	// Name is that of the component or the script.
	Name string
	// Unit is the unit of the component, if that is known.
	Unit string
	// Position is the level that has called it.
	Position levels.Position
	// Text describes the failure to an operator.
	Text string
}

// Situation adds what only the faults and the rules need.
type Situation struct {
	Work

	// Components are those that are unhealthy, or do not have the role of the node.
	Components []levels.MemberView
	// Useless are the units that run, while one of their components is unhealthy or has failed to catch up.
	Useless map[string]bool
	// HasPrimaries means that a program with callbacks may be primary here.
	HasPrimaries bool
	// Held is the failure that the policy does not let the node pass on its way to the master role. It is zero without one.
	Held levels.Fault
	// AwaitsOperator means that the policy of Held wants no automatic retry.
	AwaitsOperator bool
	// HasRun means that a sequence is in progress.
	HasRun bool
	// RunStarted is when it began.
	RunStarted levels.Instant
	// IsIdle means that no run, release or operation is about to change the units.
	IsIdle bool
	// IsStartingAsMaster means that the node has the role, and that its init or promote has not ended.
	IsStartingAsMaster bool
	// IsPromoting means that its promote to master is making progress.
	IsPromoting bool
}

// MayRestartUnits reports whether the settings let the recovery start what a run has left to it.
func (s *Settings) MayRestartUnits() bool { return s.OnFailure != FailureReport }

// memory returns how long a failure counts.
func (s *Settings) memory() time.Duration { return max(s.MoveWindow, minMemory) }

// IsOptional reports whether the node is fit for service without the member, because continue is set for it or for its level. The
// policy of a sequence only says whether a run goes on. So does that of a resource of all nodes, which only the recovery can restart.
func (s *Settings) IsOptional(target levels.Target, unit string) bool {
	return s.isMadeOptional(target, unit) && (!layout.IsGenerated(unit) || !layout.IsOfAllRoles(target))
}

func (s *Settings) isMadeOptional(target levels.Target, unit string) bool {
	policy, isExplicit := s.Members.StartPolicy(target, unit)

	return policy == levels.PolicyContinue && isExplicit
}

// continuesWithout reports whether the higher levels start although the member does not run.
func (s *Settings) continuesWithout(target levels.Target, unit string) bool {
	policy, _ := s.Members.StartPolicy(target, unit)

	return policy == levels.PolicyContinue
}

// IsListed reports whether a [[service]] names the member. A name that is no member is an alias, and may be that of any member.
func (n *Node) IsListed(target levels.Target, unit string) bool {
	isAlias := func(name string) bool { return !n.Targets.Wants(target, name) }

	return slices.Contains(n.Listed[target], unit) || slices.ContainsFunc(n.Listed[target], isAlias)
}

// isRequired reports whether a master needs the unit to be fit.
func (n *Node) isRequired(unit string) bool {
	return slices.ContainsFunc(n.Targets.Of(unit), func(target levels.Target) bool {
		return layout.RunsOnMaster(target) && !n.IsOptional(target, unit)
	})
}

// hasClients leaves out a timer and an optional member, for which nobody waits.
func (s *Settings) hasClients(target levels.Target, unit string) bool {
	return !strings.HasSuffix(unit, ".timer") && !s.IsOptional(target, unit)
}

// isOfMasterAlone reports whether the member is one of the master, of which the vice shows nothing.
func (n *Node) isOfMasterAlone(target levels.Target, unit string) bool {
	return target.Group == levels.RoleMaster.String() && !n.Targets.WantedBy(levels.RoleVice, unit)
}

func (n *Node) hasOtherMaster() bool { return n.Master != "" && n.Master != n.Name }

// memberHandicap returns the handicap of a member that does not run.
func (n *Node) memberHandicap(target levels.Target, unit string) levels.Handicap {
	switch {
	case !layout.RunsOnMaster(target) && !n.Targets.WantedBy(levels.RoleMaster, unit): // a master would not miss it
		return levels.HandicapMinor
	case !layout.IsService(unit): // every service may need an address or a disk
		return levels.HandicapAllServices
	case layout.IsOfAllRoles(target) && !n.Targets.HasAddress(): // its clients choose among the nodes
		return levels.HandicapHalfService
	default:
		return levels.HandicapService
	}
}
