// Package hooks runs the commands of [[hook]] entries when the state of this node changes.
package hooks

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/levels"
)

// Observation is what the node knows at one moment.
type Observation struct {
	Hooks []config.Hook
	Node  levels.NodeID
	// Hash and Configured are the hash and the addresses of the configuration that has the Hooks.
	Hash       string
	Configured []config.Address
	// Status is nil while the agent does not answer, and stale just after it has hung. HasRole says whether the guard still lets
	// the node be master.
	Status  *levels.Status
	HasRole bool
	// Addresses are those that the kernel has, without the node's own on lo.
	Addresses []netip.Addr
	// IsEnding means that the program was told to stop.
	IsEnding bool
}

// Call is a command that is due.
type Call struct {
	Hook  config.Hook
	State string

	result *result
}

// phase is the state of one hook. term is set for the master, whose command runs again in each term.
type phase struct {
	state string
	term  levels.Term
	// hasEnded marks a state master whose end no command has reported yet. If it returns, another node's hook may have run meanwhile.
	hasEnded bool
}

// continues reports whether p needs no command after last.
func (p phase) continues(last phase, isByAddress bool) bool {
	if isByAddress && (p.term == 0 || last.term == 0) { // the node may keep the address through a change of its role
		p.term = last.term
	}

	return p == last
}

// Tracker decides which commands are due. A new or changed hook is called for the present state.
type Tracker struct {
	phases map[string]phase
	// results has the last call of each hook that is still in the state of that call.
	results map[string]*result
}

// Step returns the first due call in the order of the entries, or nil. The next one needs a new observation, because the node may
// lose its role during a command.
func (t *Tracker) Step(seen Observation) (due *Call) {
	next := map[string]phase{}
	results := map[string]*result{}
	for _, hook := range seen.Hooks {
		if hook.Node != "" && hook.Node != seen.Node {
			continue
		}
		key := fmt.Sprintf("%q %t", []any{hook.Name, hook.Command, hook.User, hook.Node, hook.Address}, hook.Keepalived)
		last := t.phases[key]
		now := seen.phaseOf(hook, last)
		isSame := now.continues(last, hook.Address.IsValid())
		if before := t.results[key]; isSame && before != nil {
			results[key] = before
		}
		switch {
		case isSame && !results[key].isRepeated(seen) || hook.Command[now.state] == nil:
			next[key] = now
		case due == nil:
			results[key] = results[key].next(hook.Name, now.state)
			due = &Call{hook, now.state, results[key]}
			next[key] = now
		case isSame:
			next[key] = now
		default:
			last.hasEnded = last.state == config.HookMaster
			next[key] = last
		}
	}
	t.phases = next
	t.results = results

	return due
}

func (o Observation) phaseOf(hook config.Hook, last phase) phase {
	s := o.Status
	isByRole := !hook.Address.IsValid()
	switch wasMaster := last.state == config.HookMaster; {
	case o.IsEnding:
		return phase{state: config.HookStop}
	case slices.Contains(o.Addresses, hook.Address):
		return phase{state: config.HookMaster, term: o.ownTerm(last)}
	case s == nil && wasMaster && (!isByRole || !o.HasRole):
		return phase{state: config.HookFault}
	case s == nil:
		return last
	case isByRole && o.HasRole && s.Role == levels.RoleMaster && s.Master == s.Node && s.MasterReady:
		if last.state == "" && o.awaitsUnits() {
			return last
		}

		return phase{state: config.HookMaster, term: s.Term}
	case isByRole && s.Role == levels.RoleMaster && wasMaster: // its units are still stopping
		return last
	case s.State == levels.StateShuttingDown || s.State.HasLeft() || !s.Qualified:
		return phase{state: config.HookStop}
	case hook.Keepalived && slices.ContainsFunc(s.Checks, isStoppedStandIn):
		return phase{state: config.HookStop}
	case slices.ContainsFunc(s.Checks, isFault):
		return phase{state: config.HookFault}
	default:
		return phase{state: config.HookBackup}
	}
}

// awaitsUnits reports whether the agent has yet to start what came with a new hook. A master stays ready meanwhile.
func (o Observation) awaitsUnits() bool {
	return o.Status.ConfigHash != o.Hash || o.Status.Syncing || slices.ContainsFunc(o.Configured, func(address config.Address) bool {
		return !slices.ContainsFunc(o.Status.Services, func(service levels.ServiceView) bool {
			return service.Name == address.IP.String() && service.State != levels.ServiceStarting
		})
	})
}

// ownTerm returns the term of which this node is the master, or 0. A new one shows that an address was elsewhere, even if nobody looked.
func (o Observation) ownTerm(last phase) levels.Term {
	switch {
	case o.Status == nil:
		return last.term
	case o.Status.Role == levels.RoleMaster:
		return o.Status.Term
	default:
		return 0
	}
}

func isStoppedStandIn(check levels.CheckView) bool {
	return check.Kind == config.CheckStandIn && check.State == levels.CheckFailing
}

func isFault(check levels.CheckView) bool {
	isMinorByDefault := check.Unit == "" && check.Kind != config.CheckLink && check.Kind != config.CheckPing

	return check.State == levels.CheckFailing && (check.Weight == levels.CheckMajor || check.Weight != levels.CheckMinor && !isMinorByDefault)
}
