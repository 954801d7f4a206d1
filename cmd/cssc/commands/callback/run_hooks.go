package callback

import (
	"context"
	"net/netip"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/callback/hooks"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
	"github.com/cssc-ha/cssc/internal/wire/activeconfig"
	"github.com/cssc-ha/cssc/levels"
)

// hookInterval separates the looks at what sends no event: the configuration, the addresses, and an agent that hangs.
const hookInterval = time.Second

func runHooksCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:     "run-hooks",
		Short:   "Run the commands of the [[hook]] entries, for cssc-hooks.service",
		Example: "  cssc run-hooks",
		RunE:    func(cmd *cobra.Command, _ []string) error { return runHooks(cmd.Context(), a) },
	}
}

// runHooks follows the state of this node until ctx ends, and then runs the commands for stop. SIGUSR1 repeats those of the
// current state, and SIGUSR2 those of them that have failed.
func runHooks(ctx context.Context, a *cli.App) error {
	if a.IsGroupNamed {
		_ = os.Setenv(names.GroupVariable, a.Group) // for the hooks and their files; the name is valid
	}
	agent, err := a.Dial(ctx, a.Address, a.Group)
	if err != nil {
		return err
	}
	defer func() { _ = agent.Close() }()
	var (
		tracker hooks.Tracker
		seen    hooks.Observation
		events  <-chan cli.Event
	)
	repeat := make(chan os.Signal, 1)
	signal.Notify(repeat, syscall.SIGUSR1)
	results := newHookResults(a)
	awaitOldTool(ctx)
	for {
		if len(repeat) > 0 && ctx.Err() == nil {
			<-repeat
			tracker = hooks.Tracker{}
		}
		if events == nil {
			events, _ = agent.Events(ctx) // without the bus, the interval does
		}
		observeForHooks(ctx, agent, &seen)
		call := tracker.Step(seen)
		results.publish(&tracker)
		_, _ = daemon.SdNotify(false, daemon.SdNotifyWatchdog) // without systemd there is no receiver
		switch {
		case call != nil:
			results.run(call)
		case seen.IsEnding:
			return nil
		default:
			events = awaitEvents(ctx, events)
			results.collect(&tracker)
		}
	}
}

// awaitOldTool waits until a move has stopped the old tool on this node. That stop runs the same scripts, so an earlier command would have
// to be repeated. The wait is limited, because the move may have been interrupted.
func awaitOldTool(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, hooks.Patience)
	defer cancel()
	moving := filepath.Join(names.RunDir, names.MovingName)
	retired := filepath.Join(names.StateDir, names.RetiredName)
	for ctx.Err() == nil && cli.Exists(moving) && !cli.Exists(retired) {
		async.Sleep(ctx, hookInterval/10)
	}
}

// awaitEvents returns shortly after an event, so that a burst costs one status, or after hookInterval. The result is nil if the
// channel was closed.
func awaitEvents(ctx context.Context, events <-chan cli.Event) <-chan cli.Event {
	const burst = 20 * time.Millisecond
	timer := time.NewTimer(hookInterval)
	defer timer.Stop()
	for isFirst := true; ; isFirst = false {
		select {
		case <-ctx.Done():
			return events
		case <-timer.C:
			return events
		case _, isOpen := <-events:
			if !isOpen {
				events = nil
			} else if isFirst {
				timer.Reset(burst)
			}
		}
	}
}

// observeForHooks updates an observation. The entries and the addresses stay as they were if they cannot be read.
func observeForHooks(ctx context.Context, agent *cli.Agent, seen *hooks.Observation) {
	limited, cancel := context.WithTimeout(ctx, hookInterval)
	defer cancel()
	seen.Status, _ = agent.Status(limited)
	seen.IsEnding = ctx.Err() != nil
	if all, err := activeconfig.Load(names.RunDir, names.ConfigDir); err == nil {
		loaded, _ := all.OfGroup(names.OwnGroup())
		seen.Hooks = loaded.Hooks
		seen.Node = loaded.Local.Node
		seen.Hash = loaded.Hash
		seen.Configured = loaded.Addresses
	}
	seen.HasRole = cli.Exists(filepath.Join(names.DirOf(names.OwnGroup(), names.RunDir), "role", levels.RoleMaster.String()))
	if !slices.ContainsFunc(seen.Hooks, func(h config.Hook) bool { return h.Address.IsValid() }) {
		return
	}
	if all, err := ifaddr.List(); err == nil {
		seen.Addresses = lists.FilterMap(all, func(one ifaddr.Entry) (netip.Addr, bool) {
			isRouted := func(a config.Address) bool { return a.IP.Addr() == one.Addr() && a.Interface == "lo" }

			return one.Addr(), !one.IsLoopbackCopy() || slices.ContainsFunc(seen.Configured, isRouted)
		})
	}
}
