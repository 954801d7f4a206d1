package main

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/agent"
	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/internal/base/atomicfile"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/levels"
	levelsmachine "github.com/cssc-ha/cssc/levels/machine"
	"github.com/cssc-ha/cssc/units"
)

// groupPorts gives each group the components of a node of its own.
type groupPorts struct {
	cluster  *node
	settings settings
	// options are those of the default group.
	options *agent.Options
}

// Started returns the groups that have run in this boot.
func (g groupPorts) Started() []string {
	return lists.Map(activeconfig.SavedGroups(g.settings.runDir), func(c config.Config) string { return c.Group })
}

// Run runs one group.
func (g groupPorts) Run(ctx context.Context, group string, create func(agent.Options) *agent.Agent) error {
	s := g.settings
	handler := g.options.Journal.WithAttrs([]slog.Attr{slog.String("group", group)})
	if err := errors.Join(makeGroupDir(group, s.runDir), makeGroupDir(group, s.stateDir)); err != nil {
		g.cluster.log.WarnContext(ctx, "cannot create the directories of a group", "group", group, "error", err)
	}
	n := newNode(ctx, s, slog.New(handler), group, g.cluster.machine)
	defer n.end()
	active, _ := activeconfig.Load(s.runDir, s.configDir) // the agent runs with it
	if !slices.Contains(g.Started(), group) && activeconfig.NeedsGuard(&active) {
		n.startGuard(ctx)
	}
	options, state, err := n.wireGroup(s, &active, g.options.Incarnation)
	if err != nil {
		return err
	}
	options.Journal = handler
	options.Ports.Bus = &busAdapter{n.server, g.cluster.endpointServer}
	options.Ports.System = groupSystem{n.system}
	options.Ports.Notify = groupNotifier{g.options.Ports.Notify, nil}
	if limit := g.options.WatchdogInterval; limit > 0 {
		overdue := time.AfterFunc(limit, func() { g.cluster.machine.hung.Store(group, true) })
		defer g.cluster.machine.hung.Delete(group)
		defer overdue.Stop()
		options.WatchdogInterval = limit
		options.Ports.Notify = groupNotifier{g.options.Ports.Notify, func() {
			overdue.Reset(limit)
			g.cluster.machine.hung.Delete(group)
		}}
	}
	n.backend.Agent = create(options)
	n.machine.groups.Store(group, n)
	defer n.machine.groups.Delete(group)

	return errors.Join(n.run(), state.Close())
}

// startGuard spares a new group the alert that its guard does not run. After a failure, the group tries again and reports it.
func (n *node) startGuard(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	inactive := levels.SequenceTarget(levels.Position{Sequence: levels.Qualify, Level: levels.Last})
	order := levelsmachine.StartUnits{Target: inactive, Units: []string{names.UnitOf(n.group, names.GuardUnit)}}
	_, _ = n.driver.Start(ctx, order, func(levels.Member) {})
}

// makeGroupDir creates the group's part of a directory with the mode of that, whatever the umask. A vote must not vanish with it.
func makeGroupDir(group, base string) error {
	info, err := os.Stat(base)
	for _, dir := range []string{filepath.Join(base, names.GroupsName), names.DirOf(group, base)} {
		if _, missing := os.Stat(dir); err == nil && missing != nil {
			err = errors.Join(os.MkdirAll(dir, info.Mode().Perm()), os.Chmod(dir, info.Mode().Perm()), atomicfile.Sync(filepath.Dir(dir)))
		}
	}

	return err
}

// Remove also makes systemd drop the units of the group.
func (g groupPorts) Remove(ctx context.Context, group string) error {
	ctx, cancel := context.WithTimeout(ctx, levels.ReloadTimeout)
	defer cancel()
	if _, err := g.cluster.driver.Stop(ctx, levelsmachine.StopUnits{Units: []string{names.UnitOf(group, names.GuardUnit)}}); err != nil {
		return err
	}

	return cmp.Or(os.RemoveAll(names.DirOf(group, g.settings.runDir)), driver{g.cluster.driver, g.cluster.machine}.Reload(ctx))
}

// Forget deletes the state of the other groups.
func (g groupPorts) Forget(except []string) (err error) {
	dir := filepath.Join(g.settings.stateDir, names.GroupsName)
	entries, _ := os.ReadDir(dir) // most nodes have none
	for _, entry := range entries {
		if !slices.Contains(except, entry.Name()) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, entry.Name())), atomicfile.Sync(dir))
		}
	}

	return err
}

// groupSystem delays a shutdown of the machine, but never begins one.
type groupSystem struct{ *units.System }

// End leaves that to the default group.
func (groupSystem) End(context.Context, levels.Mode, func(string, error)) error { return nil }

// EndAtOnce does nothing.
func (groupSystem) EndAtOnce(context.Context, levels.Mode, func(string, error)) error { return nil }

// groupNotifier keeps the states of a group from systemd, which knows only the whole agent.
type groupNotifier struct {
	process agent.Notifier
	ping    func()
}

// Notify passes on only the request for more time to stop.
func (n groupNotifier) Notify(state string) error {
	if strings.HasPrefix(state, "EXTEND_TIMEOUT_USEC=") {
		return n.process.Notify(state)
	}
	if state == "WATCHDOG=1" && n.ping != nil {
		n.ping()
	}

	return nil
}
