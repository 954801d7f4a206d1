package configuring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/internal/configchange"
	"github.com/cssc-ha/cssc/agent/internal/journal"
	"github.com/cssc-ha/cssc/agent/internal/problems"
	"github.com/cssc-ha/cssc/agent/internal/tasks"
	"github.com/cssc-ha/cssc/agent/internal/unitwork"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/decide/mastership"
	"github.com/cssc-ha/cssc/internal/decide/ownership"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

const topicSlowStop = "slow stop in a change"

// Reload is agent.Agent.Reload.
func (f *Feature) Reload(ctx context.Context) error {
	result := make(chan error, 1)
	err := f.Tasks.Enter(ctx, func() {
		elsewhere := ownership.Possible(f.Register.Stored())
		f.Tasks.Run(f.Units.ReloadTimeout(), func(ctx context.Context) tasks.Result {
			next, _ := f.ports.Load() // reload reports the error
			restarts := false
			err := cmp.Or(f.checkOwners(&next), refuseEditedMove(elsewhere, &next))
			if err == nil {
				restarts, err = f.reload(ctx)
			}
			if err == nil && !restarts {
				err = f.awaitGroups(ctx)
			}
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
func (f *Feature) beginReload(ctx context.Context) error {
	if !async.Send(ctx.Done(), f.reloading, struct{}{}) {
		return fmt.Errorf("reload: %w: another reload has not ended", levels.ErrTryAgain)
	}
	f.Facts.IsReloading.Store(true)

	return nil
}

func (f *Feature) endReload(ctx context.Context) {
	_ = f.Tasks.Enter(context.WithoutCancel(ctx), func() {
		f.awaited = nil
		f.activation.withdrawStaged()
		f.activation.savePrevious(nil)
	})
	f.Facts.IsReloading.Store(false)
	<-f.reloading
}

// reload is Reload. It also reports whether the agent restarts to load the configuration.
func (f *Feature) reload(ctx context.Context) (restarts bool, err error) {
	if err := f.beginReload(ctx); err != nil {
		return false, err
	}
	defer f.endReload(ctx)
	next, err := f.ports.Load()
	if err != nil && !f.Config().ClusterOfOne() {
		err = fmt.Errorf(advice.DiscardFile, err)
	}
	status := f.Status()
	isMember := !f.Config().ClusterOfOne() && status != nil && !status.State.HasLeft()
	if err == nil && len(next.Nodes) == 0 && isMember {
		err = errors.New(advice.MemberWithoutFile)
	}
	newKeys := false
	if files := f.ports.Files; err == nil && files != nil && !next.ClusterOfOne() && next.Security.Keyring != "" {
		newKeys, err = files.HasNewKeys(next.Security.Keyring)
	}
	if err != nil {
		f.Journal.Log(journal.ConfigRefused, "error", err.Error())

		return false, fmt.Errorf("reload: %w: the running configuration stays active:\n%s", levels.ErrInvalid, err.Error())
	}
	if err := f.stageUnits(ctx, &next); err != nil {
		return false, err
	}
	now := f.Config()
	if err := f.changeRoleUnits(ctx, *now, next); err != nil {
		return false, err
	}
	if newKeys || configchange.NeedsRestart(now, &next) {
		return true, f.Tasks.Do(ctx, func() { f.Restart.Plan("to take up its configuration") })
	}
	_, err = f.Ask(ctx, f.Change(&next))

	return false, err
}

// regenerate generates the units of the active configuration again. previous, unless nil, is the configuration that the
// running units were started with.
func (f *Feature) regenerate(ctx context.Context, previous *config.Config) error {
	if err := f.beginReload(ctx); err != nil {
		return err
	}
	defer f.endReload(ctx)
	active := f.Config()
	if err := f.stageUnits(ctx, active); err != nil {
		return err
	}

	return f.changeRoleUnits(ctx, *cmp.Or(previous, active), *active)
}

// stageUnits saves the configuration for cssc-generator, cssc-address and cssc-resource, and lets systemd generate its units.
func (f *Feature) stageUnits(ctx context.Context, next *config.Config) error {
	var saveErr error
	err := f.Tasks.Do(ctx, func() { saveErr = f.activation.stage(f.Election.KeepVoters(*next)) })
	if err != nil {
		return fmt.Errorf("reload: %w", err)
	}
	if saveErr != nil {
		return fmt.Errorf("reload: %w: %w; make room in /run, then repeat the command", levels.ErrTryAgain, saveErr)
	}

	return problems.Wrap(f.Units.Port.Reload(ctx), "reload: generate the targets")
}

// changeRoleUnits stops the units of addresses, services and resources that the next configuration does not have here, and
// changes the addresses that stay.
func (f *Feature) changeRoleUnits(ctx context.Context, now, next config.Config) error {
	addresses := configchange.CompareAddresses(&now, &next)
	starts, err := f.stopAddresses(ctx, &addresses)
	if err != nil {
		return err
	}
	if err := f.stopServices(ctx, &now, &next); err != nil {
		return err
	}
	resources := config.RemovedResources(now, next)
	for _, r := range slices.Backward(unitwork.InStartOrder(now.Resources)) { // systemd no longer has their order
		if !slices.Contains(resources, r.Unit()) {
			continue
		}
		if err := f.stopRemoved(ctx, []string{r.Monitor(), r.Unit()}); err != nil {
			return err
		}
	}

	return f.startAddresses(ctx, &addresses, starts)
}

func (f *Feature) stopRemoved(ctx context.Context, units []string) error {
	if units = lists.Without(units, f.runsInOtherGroup); len(units) == 0 {
		return nil
	}
	stopping, hasEnded := context.WithCancel(ctx)
	defer hasEnded()
	f.Tasks.Go(func(context.Context) { f.reportSlowStop(stopping, units) })
	members, err := f.Units.Port.Stop(ctx, machine.StopUnits{Units: units})
	if _, running := mastership.Unstopped(units, members, err); len(running) > 0 {
		return fmt.Errorf("reload: %w: %s has not stopped, as the new configuration requires; to find the cause: systemctl status %s",
			levels.ErrRefused, strings.Join(running, " "), shell.Quote(running...))
	}
	f.Tasks.Send(ctx, func() { f.released.noteStopped(units) })

	return nil
}

// runsInOtherGroup reports whether the default group runs a unit of this named one here. It loads first, and so gets back what an edit had
// moved while this group still lists that.
func (f *Feature) runsInOtherGroup(unit string) bool {
	status := f.Family.Cluster.Status()

	return f.Group != "" && status != nil &&
		slices.ContainsFunc(status.Services, func(service levels.ServiceView) bool { return service.Unit == unit && service.Wanted })
}

// reportSlowStop shows a problem from unitwork.SlowTime until ctx ends. A resource repeats a stop that fails, so that may take for ever.
func (f *Feature) reportSlowStop(ctx context.Context, units []string) {
	if async.Sleep(ctx, unitwork.SlowTime) {
		problem := problems.Of(advice.InstallAwaitsStop, strings.Join(units, " "), shell.Quote(units...))
		f.Tasks.Send(f.Tasks.Context(), func() { f.Problems.Put(topicSlowStop, problem) })
		<-ctx.Done()
		f.Tasks.Send(f.Tasks.Context(), func() { f.Problems.Clear(topicSlowStop) })
	}
}

// changesRoleUnits reports whether changeRoleUnits has anything to do.
func changesRoleUnits(now, next config.Config) bool {
	addresses := configchange.CompareAddresses(&now, &next)

	return !addresses.IsEmpty() || len(config.RemovedResources(now, next))+len(configchange.ChangedServices(&now, &next)) > 0
}
