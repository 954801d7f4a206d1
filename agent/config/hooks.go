package config

import (
	"net/netip"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

const maxHooks = 256

// The states of a node for which a [[hook]] can have a command. They are the keys of the entry.
const (
	HookMaster = "master"
	HookBackup = "backup"
	HookFault  = "fault"
	HookStop   = "stop"
)

// Hook is one [[hook]] entry. It is not in the hash, because it affects no role.
type Hook struct {
	Name string
	// Command has the command of each state that has one.
	Command map[string][]string
	User    string
	// Keepalived means that the commands run by keepalived's rules.
	Keepalived bool `json:",omitempty"`
	// Node is empty for all eligible nodes.
	Node levels.NodeID `json:",omitempty"`
	// Address, if valid, decides instead of the role whether the node is in the state master.
	Address netip.Addr `json:",omitzero"`
}

// hook reads one [[hook]] entry.
func (r *reader) hook(t *table) {
	entry := Hook{Command: map[string][]string{}, User: "nobody"}
	address := ""
	t.require("name", `every [[hook]] needs one, like name = "cloud"`)
	isNamed := r.name(t, "name", &entry.Name)
	for _, state := range []string{HookMaster, HookBackup, HookFault, HookStop} {
		if _, present := t.lookup(state); present {
			entry.Command[state] = t.command(state)
		}
	}
	if t.text("user", &entry.User) && !userPattern.MatchString(entry.User) {
		t.problem("user", `%q is not the name of a user, like "root"`, entry.User)
	}
	t.flag(standInTool, &entry.Keepalived)
	r.name(t, "node", (*string)(&entry.Node))
	if t.text("address", &address) {
		var err error
		if entry.Address, err = netip.ParseAddr(address); err != nil {
			t.problem("address", `%q is not an IP address; want one like "192.0.2.101"`, address)
		}
	}
	switch {
	case !isNamed:
	case len(entry.Command) == 0:
		t.problem("name", `hook %q has no command; add one for master, backup, fault or stop, like master = ["/usr/local/bin/attach"]`,
			entry.Name)
	case slices.ContainsFunc(r.config.Hooks, func(other Hook) bool { return other.Name == entry.Name }):
		t.problem("name", "hook %q is listed twice; rename one", entry.Name)
	case len(r.config.Hooks) == maxHooks:
		t.tooMany("name", "more than %d hooks; let one command call several programs", maxHooks)
	default:
		r.config.Hooks = append(r.config.Hooks, entry)
	}
}

func (r *reader) addHooksService() {
	if len(r.config.Hooks) > 0 {
		r.config.Services = append(r.config.Services,
			Service{Unit: names.UnitOf(r.config.Group, names.HooksUnit), Target: levels.Target{Group: levels.Init.String(), Level: levels.Last}})
	}
}
