package main

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/cssc-ha/cssc/internal/alert"
	"github.com/cssc-ha/cssc/serfcmm"
	"github.com/cssc-ha/cssc/units"
)

// machine is what the groups of the process share.
type machine struct {
	port serfcmm.SharedPort
	// groups maps the name of each named group to its *node. hung has those whose loops have stopped pinging.
	groups, hung sync.Map
	// alerts maps the unit of each alert to a channel that is full while it runs.
	alerts sync.Map

	mu sync.Mutex
	// binders are the groups that need ip_nonlocal_bind now, by family.
	binders map[string][]string
}

// hasHungGroup makes systemd's watchdog cover all loops.
func (m *machine) hasHungGroup() bool {
	for range m.hung.Range {
		return true
	}

	return false
}

// followKeyring gives the groups the keys that the default group has saved, before that confirms them.
func (m *machine) followKeyring(path string, fingerprints []string) (err error) {
	for _, value := range m.groups.Range {
		n := value.(*node)
		if peerNode := n.peerNode.Load(); peerNode != nil {
			err = errors.Join(err, peerNode.FollowKeyring())
			witnessKeys{n.witness, path}.load(fingerprints)
		}
	}

	return err
}

// alertRunner lets the groups take turns, because an alert has one unit and one file of variables.
type alertRunner struct {
	units.AlertRunner

	machine *machine
}

// Run waits for its turn before the time limit of the alert begins.
func (r alertRunner) Run(ctx context.Context, action alert.Action, environment []string) error {
	found, _ := r.machine.alerts.LoadOrStore(action.Service(), make(chan struct{}, 1))
	turn := found.(chan struct{})
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()

		return r.AlertRunner.Run(ctx, action, environment)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// roleFiles are those of one group.
type roleFiles struct {
	units.RoleFiles

	machine *machine
}

// SetNonlocalBind keeps the setting while any group needs it.
func (r roleFiles) SetNonlocalBind(family string, isAllowed bool) error {
	m := r.machine
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.binders[family] = slices.DeleteFunc(m.binders[family], func(group string) bool { return group == r.Group }); isAllowed {
		m.binders[family] = append(m.binders[family], r.Group)
	}

	return r.RoleFiles.SetNonlocalBind(family, len(m.binders[family]) > 0)
}
