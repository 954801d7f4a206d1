package machine

import (
	"cmp"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/internal/layout"
	"github.com/cssc-ha/cssc/levels/recovery"
)

// A unit or a callback inherits its settings: those of its component go before those of its level, its registration and its sequence.

// RecoveryConfig holds the settings of the recovery.
type RecoveryConfig struct {
	// MoveLimit is how often this node may hand over for a fault within MoveWindow; 0 = no limit.
	MoveLimit int `json:",omitempty"`
	// MoveWindow is flap_window.
	MoveWindow time.Duration `json:",omitempty"`
	// Failback is how long a preferred node must be fit before it gets the master role back; 0 = never.
	Failback time.Duration `json:",omitempty"`
	// Checks is indexed by the name of the check.
	Checks map[string]recovery.CheckTiming `json:",omitempty"`
	// Sequences are those whose OnFailure is only the default, which the recovery may override.
	Sequences []levels.Sequence `json:",omitempty"`
	// Untimed are the sequences whose Timeout is only the default. It limits their callbacks, and leaves the time of their units to systemd.
	Untimed []levels.Sequence `json:",omitempty"`
	// HasShutdownTimeout means that shutdown.timeout is set, so that it limits those units too.
	HasShutdownTimeout bool `json:",omitempty"`
	// ShutdownTimeout is its value, also if that is the default.
	ShutdownTimeout time.Duration `json:",omitempty"`
	// KeepsStops is only saved. Without it, release 0.7 would resume by starting the units that an operator has stopped.
	KeepsStops savedAsTrue
	// Listed are the units of the [[service]] entries.
	Listed map[levels.Target][]string `json:",omitempty"`
	// Stopped are the services that no node may run. They are not in Listed.
	Stopped []string `json:",omitempty"`
}

// recoverySettings returns those for a node with the role. Every node but the master has the on_member_failure of the vice.
func (c *Config) recoverySettings(role levels.Role) recovery.Settings {
	if role != levels.RoleMaster {
		role = levels.RoleVice
	}
	r := &c.Recovery

	return recovery.Settings{
		OnFailure: c.OnMemberFailure[role], MoveLimit: r.MoveLimit, MoveWindow: r.MoveWindow, Failback: r.Failback,
		Timings: r.Checks, Listed: r.Listed, Stopped: r.Stopped, Members: c,
	}
}

// policy returns on_failure for a component or a unit at a position. isExplicit is false if it is that of the sequence.
func (c *Config) policy(name string, at levels.Position, registered levels.Policy) (_ levels.Policy, isExplicit bool) {
	sequence := &c.Sequences[at.Sequence]
	policy := cmp.Or(c.Components[name].OnFailure, sequence.Levels[at.Level].OnFailure, registered)

	return cmp.Or(policy, sequence.OnFailure, defaultPolicy(at.Sequence)), policy != levels.PolicyInherit
}

// isMadeOptional reports whether continue is set for it, and is not merely the policy of its sequence.
func (c *Config) isMadeOptional(name string, at levels.Position, registered levels.Policy) bool {
	policy, isExplicit := c.policy(name, at, registered)

	return policy == levels.PolicyContinue && isExplicit
}

// isOptionalCallback reports whether continue is set for the callback or for its unit.
func (c *Config) isOptionalCallback(r *levels.Registration) bool {
	return c.Components[r.Unit].OnFailure == levels.PolicyContinue || c.isMadeOptional(r.Component, r.Position, r.OnFailure)
}

// followsDefault reports whether no configuration and no registration sets the policy of the participant.
func (c *Config) followsDefault(p *ParticipantState) bool {
	_, isExplicit := c.policy(p.Name, p.Position, p.Registration.OnFailure)

	return !isExplicit && slices.Contains(c.Recovery.Sequences, p.Position.Sequence)
}

// StartPolicy returns on_failure for the start of a member. isExplicit is false if it is that of the sequence.
func (c *Config) StartPolicy(target levels.Target, unit string) (_ levels.Policy, isExplicit bool) {
	return c.policy(unit, layout.StartPosition(target), levels.PolicyInherit)
}

// OwnSettings returns what is set for the unit itself, or zero values.
func (c *Config) OwnSettings(unit string) (time.Duration, levels.Policy) {
	component := c.Components[unit]

	return component.Timeout, component.OnFailure
}

// sequenceLimit returns the time limit that the sequence sets for its units, or 0.
func (c *Config) sequenceLimit(sequence levels.Sequence) time.Duration {
	if slices.Contains(c.Recovery.Untimed, sequence) {
		return 0
	}

	return c.Sequences[sequence].Timeout
}

// RestartStopLimit returns the time that the unit has to stop for a restart in place, or 0 if that is left to systemd. The restart belongs
// to no level, so it gets the longest time of demote.
func (c *Config) RestartStopLimit(unit string) time.Duration {
	limit := c.sequenceLimit(levels.Demote)
	for _, level := range c.Sequences[levels.Demote].Levels {
		if limit != 0 {
			limit = max(limit, level.Timeout)
		}
	}

	return cmp.Or(c.Components[unit].Timeout, limit)
}

// registrationRange returns the levels at which a component can register. Notifications have those of the master's role.
func (c *Config) registrationRange(sequence levels.Sequence) levels.LevelRange {
	if sequence.IsNotification() {
		return c.roleRange()
	}

	return c.Sequences[sequence].LevelRange
}

// roleRange returns the levels of a role, which init or promote may start.
func (c *Config) roleRange() levels.LevelRange {
	return levels.LevelRange{Top: max(c.Sequences[levels.Init].LevelRange.Top, c.Sequences[levels.Promote].LevelRange.Top)}
}
