package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/explain/alert"
	"github.com/cssc-ha/cssc/serfcmm"
	"github.com/cssc-ha/cssc/units"
)

// machine is what the groups of the process share.
type machine struct {
	port serfcmm.SharedPort
	// systemd is the driver of the default group.
	systemd *units.Driver
	// groups maps the name of each named group to its *node. hung has those whose loops have stopped pinging.
	groups, hung sync.Map
	// alerts maps the unit of each alert to a channel that is full while it runs.
	alerts sync.Map

	// reloading has capacity 1, and an entry during a reload of systemd. It guards reloaded, the number of the last one that has succeeded.
	reloading chan struct{}
	reloads   atomic.Uint64
	reloaded  uint64

	// scanning lets one group at a time read all unit files. All do that in a takeover, and together they would delay the renewals.
	scanning sync.Mutex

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
	if !async.Send(ctx.Done(), turn, struct{}{}) {
		return context.Cause(ctx)
	}
	defer func() { <-turn }()

	return r.AlertRunner.Run(ctx, action, environment)
}

// driver is that of one group.
type driver struct {
	*units.Driver

	machine *machine
}

// Reload lets one reload serve all groups that have asked before it began. systemd starts no unit meanwhile.
func (d driver) Reload(ctx context.Context) error {
	m := d.machine
	begun := m.reloads.Load()
	if !async.Send(ctx.Done(), m.reloading, struct{}{}) {
		return fmt.Errorf("wait for another reload of systemd: %w", context.Cause(ctx))
	}
	defer func() { <-m.reloading }()
	if m.reloaded > begun {
		return nil
	}
	number := m.reloads.Add(1)
	err := d.Driver.Reload(ctx)
	if err == nil {
		m.reloaded = number
	}

	return err
}

// roleFiles are those of one group.
type roleFiles struct {
	units.RoleFiles

	machine *machine
}

// RecordGenerated takes turns with the other groups.
func (r roleFiles) RecordGenerated() (isNew bool, err error) {
	r.machine.scanning.Lock()
	defer r.machine.scanning.Unlock()

	return r.RoleFiles.RecordGenerated()
}

// SetNonlocalBind keeps the setting while any group needs it.
func (r roleFiles) SetNonlocalBind(family string, isAllowed bool) error {
	m := r.machine
	m.mu.Lock()
	defer m.mu.Unlock()
	m.binders[family] = slices.DeleteFunc(m.binders[family], func(group string) bool { return group == r.Group })
	if isAllowed {
		m.binders[family] = append(m.binders[family], r.Group)
	}

	return r.RoleFiles.SetNonlocalBind(family, len(m.binders[family]) > 0)
}
