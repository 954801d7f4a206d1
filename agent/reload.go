package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/levels"
)

// Reload loads the configuration files and the keyring. If they are not valid, it returns levels.ErrInvalid with every
// problem, and nothing changes. The reload continues if ctx ends first, because the stop of a removed resource can take long.
func (a *Agent) Reload(ctx context.Context) error {
	result := make(chan error, 1)
	err := a.call(ctx, func(l *loop) {
		l.tasks.Run(l.units.reloadTimeout(), func(ctx context.Context) tasks.Result {
			_, err := a.reload(ctx)
			result <- err

			return nil
		})
	})
	if err != nil {
		return err
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return fmt.Errorf("reload: %w: it continues, and waits for systemd or for the stop of a service or a resource; "+
			"to see what it waits for: systemctl list-jobs", levels.ErrTryAgain)
	}
}

// beginReload waits for the end of other reloads: the files may change while systemd runs the generators, and the older
// configuration must not become active last. The caller must call endReload.
func (a *Agent) beginReload(ctx context.Context) error {
	select {
	case a.reloading <- struct{}{}:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("reload: %w: another reload has not ended", levels.ErrTryAgain)
	}
}

func (a *Agent) endReload(ctx context.Context) {
	_ = a.call(context.WithoutCancel(ctx), func(l *loop) {
		l.activation.withdrawStaged(l.restart.at != 0)
		l.activation.savePrevious(nil)
	})
	<-a.reloading
}

// reload is Reload. It also reports whether the agent restarts to load the configuration.
func (a *Agent) reload(ctx context.Context) (restarts bool, err error) {
	if err := a.beginReload(ctx); err != nil {
		return false, err
	}
	defer a.endReload(ctx)
	next, err := a.options.Load()
	status := a.Status()
	isMember := !a.config.Load().ClusterOfOne() && status != nil && !status.State.HasLeft()
	if err == nil && len(next.Nodes) == 0 && isMember {
		err = errors.New("cssc.toml is missing or lists no node, and this node is a member of a cluster; restore the file, " +
			"see: cssc config show; to leave the cluster, first run: cssc shutdown --noboot")
	}
	newKeys := false
	if files := a.options.Ports.Files; err == nil && files != nil && !next.ClusterOfOne() && next.Security.Keyring != "" {
		newKeys, err = files.HasNewKeys(next.Security.Keyring)
	}
	if err != nil {
		a.journal.Log(journal.ConfigRefused, "error", err.Error())

		return false, fmt.Errorf("reload: %w: the running configuration stays active:\n%s", levels.ErrInvalid, err.Error())
	}
	if err := a.stageUnits(ctx, &next); err != nil {
		return false, err
	}
	now := a.config.Load()
	if err := a.changeRoleUnits(ctx, *now, next); err != nil {
		return false, err
	}
	if newKeys || needsRestart(now, &next) {
		return true, a.callAndWait(ctx, func(l *loop) { l.restart.plan() })
	}
	_, err = a.ask(ctx, request{event: levels.Configured{Config: next.Levels}, config: &next})

	return false, err
}

// needsRestart reports whether the agent must restart to load the next configuration.
func needsRestart(now, next *config.Config) bool {
	return now.ClusterOfOne() && !next.ClusterOfOne() ||
		!next.ClusterOfOne() && (now.Security.Keyring != next.Security.Keyring || now.Security.Insecure != next.Security.Insecure)
}

// regenerate generates the units of the active configuration again. previous, unless nil, is the configuration that the
// running units were started with.
func (a *Agent) regenerate(ctx context.Context, previous *config.Config) error {
	if err := a.beginReload(ctx); err != nil {
		return err
	}
	defer a.endReload(ctx)
	active := a.config.Load()
	if err := a.stageUnits(ctx, active); err != nil {
		return err
	}

	return a.changeRoleUnits(ctx, *cmp.Or(previous, active), *active)
}

// stageUnits saves the configuration for cssc-generator, cssc-address and cssc-resource, and lets systemd generate its units.
func (a *Agent) stageUnits(ctx context.Context, next *config.Config) error {
	var saveErr error
	err := a.callAndWait(ctx, func(l *loop) { saveErr = l.activation.stage(l.election.keepVoters(*next)) })
	if err != nil {
		return fmt.Errorf("reload: %w", err)
	}
	if saveErr != nil {
		return fmt.Errorf("reload: %w: %w; make room in /run, then repeat the command", levels.ErrTryAgain, saveErr)
	}

	return problems.Wrap(a.options.Ports.Units.Reload(ctx), "reload: generate the targets")
}

// changeRoleUnits stops the units of addresses, services and resources that the next configuration does not have here, and restarts
// the addresses that move to another interface.
func (a *Agent) changeRoleUnits(ctx context.Context, now, next config.Config) error {
	units := a.options.Ports.Units
	removed, moved := config.ChangedAddresses(now, next)
	var names []string
	for _, address := range moved {
		names = append(names, address.Unit())
	}
	active, err := units.Active(ctx, names)
	if err != nil {
		return fmt.Errorf("reload: change the addresses: %w", err)
	}
	if err := a.stopRemoved(ctx, slices.AppendSeq(removed, maps.Keys(active))); err != nil {
		return err
	}
	if err := a.stopServices(ctx, &now, &next); err != nil {
		return err
	}
	resources := config.RemovedResources(now, next)
	for _, r := range slices.Backward(inStartOrder(now.Resources)) { // systemd no longer has their order
		if !slices.Contains(resources, r.Unit()) {
			continue
		}
		if err := a.stopRemoved(ctx, []string{r.Monitor(), r.Unit()}); err != nil {
			return err
		}
	}
	for _, address := range moved {
		target, isOfRole := address.TargetOf(a.Status().Role)
		if _, isActive := active[address.Unit()]; !isActive || !isOfRole {
			continue
		}
		// A unit that fails is shown and handled like any other.
		order := levels.StartUnits{Target: target, Units: []string{address.Unit()}}
		if _, err := units.Start(ctx, order, func(levels.Member) {}); err != nil {
			return fmt.Errorf("reload: start the changed address %s: %w", address.IP.Addr(), err)
		}
	}

	return nil
}

func (a *Agent) stopRemoved(ctx context.Context, units []string) error {
	if len(units) == 0 {
		return nil
	}
	members, err := a.options.Ports.Units.Stop(ctx, levels.StopUnits{Units: units})
	if _, running := leftoversAfter(units, members, err); len(running) > 0 {
		return fmt.Errorf("reload: %w: %s has not stopped, as the new configuration requires; to find the cause: systemctl status %s",
			levels.ErrRefused, strings.Join(running, " "), shell.Quote(running...))
	}

	return nil
}

// changesRoleUnits reports whether changeRoleUnits has anything to do.
func changesRoleUnits(now, next config.Config) bool {
	removed, moved := config.ChangedAddresses(now, next)

	return len(removed)+len(moved)+len(config.RemovedResources(now, next))+len(changedServices(&now, &next)) > 0
}
