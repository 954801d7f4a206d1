// Package callback has cssc run-callback and run-hooks, which run a service's programs when the agent says so.
package callback

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/units"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{runCallbackCommand(a), runHooksCommand(a)}
}

// runOptions holds the flags of cssc run-callback.
type runOptions struct {
	component, onFailure string
	primary, unit        string
	places               cli.PositionFlags
	reconnect            []string
	masterChange         bool
	nodeChange           bool
	catchUp, noCatchUp   bool
	cookie               uint64
	limit, grace         time.Duration
	readyFD              int
}

const (
	registrationTimeout = 90 * time.Second
	closeTimeout        = 2 * time.Second
)

func runCallbackCommand(a *cli.App) *cobra.Command {
	options := runOptions{places: cli.PositionFlags{}}
	cmd := &cobra.Command{
		Use:                   "run-callback --primary LEVEL --unit UNIT -- COMMAND [ARGUMENT …]",
		DisableFlagsInUseLine: true,
		Short:                 "Register callbacks and run a command for each call; its exit status is the answer",
		Long: "With --primary, make UNIT a primary on the master: run COMMAND with CSSC_ACTION=promote or demote. " +
			"Otherwise register callbacks under a component's name, and run COMMAND for each invocation. " +
			"Exit status 0 means done. Any other status means failed, and the last line that the " +
			"command wrote to standard error is the reason. CSSC_SEQUENCE, CSSC_LEVEL, CSSC_ROLE, " +
			"CSSC_TERM and other variables describe the call, see cssc(1). cssc run-callback runs " +
			"until it is terminated; run it as a service with Type=notify.",
		Example: "  cssc run-callback --primary 3 --unit redis-server -- /usr/bin/redis-role\n" +
			"  cssc run-callback --component naming --init 0 --shut last --catch-up \\\n    -- /usr/lib/naming/switch",
		Args: cobra.ArbitraryArgs,

		ValidArgsFunction: cli.CompleteFiles,
		RunE: func(cmd *cobra.Command, args []string) error {
			options.noCatchUp = cmd.Flags().Changed("catch-up") && !options.catchUp
			wanted, err := options.registrations()
			if err != nil {
				return err
			}
			if len(args) == 0 {
				return cli.Usagef("run-callback: COMMAND is missing").WithHints("usage: " + cmd.UseLine())
			}

			return runCallbacks(cmd.Context(), a, options, wanted, args)
		},
	}
	cmd.Flags().SetInterspersed(false)
	flags := cmd.Flags()
	flags.StringVar(&options.component, "component", "", "register under this `NAME`")
	flags.StringVar(&options.primary, "primary", "", "promote at this `LEVEL` when the node becomes master, and demote at the mirror level")
	flags.StringVar(&options.unit, "unit", "", "with --primary: the `UNIT` that serves, which is ended if the demote does not succeed")
	options.places.Add(cmd, "run COMMAND", a)
	flags.BoolVar(&options.masterChange, "master-change", false,
		"run COMMAND when a master is ready, on any node; CSSC_FLAGS is 2 after a failover")
	flags.StringSliceVar(&options.reconnect, "reconnect", nil,
		"run COMMAND when a new master has reached this `LEVEL` and the lower levels have reconnected; can be repeated")
	flags.BoolVar(&options.nodeChange, "node-change", false,
		"run COMMAND when another node joins or leaves; see CSSC_PEER, CSSC_PEER_ADDRESS and CSSC_PEER_EVENT")
	flags.BoolVar(&options.catchUp, "catch-up", false,
		"also run COMMAND for the levels that the node has passed on its way to its role; with =false, not even for those that make a master")
	flags.Uint64Var(&options.cookie, "cookie", 0, "a `NUMBER` that is passed to COMMAND as CSSC_COOKIE")
	flags.DurationVar(&options.limit, "limit", 0, "the time limit of one call, instead of the configured one")
	flags.StringVar(&options.onFailure, "on-failure", "",
		"the failure `POLICY`, instead of the configured one: hold, abort, continue, fence or retry")
	flags.DurationVar(&options.grace, "grace", 5*time.Second, "the time between SIGTERM and SIGKILL when a call is canceled")
	flags.IntVar(&options.readyFD, "ready-fd", -1, "write a line to this file `DESCRIPTOR` when all callbacks are registered")
	cli.SetCompletion(cmd, "reconnect", cli.CompleteLevel(a, levels.Init, levels.Promote))
	cli.SetCompletion(cmd, "primary", cli.CompleteLevel(a, levels.Promote))
	cli.SetCompletion(cmd, "unit", cobra.NoFileCompletions)
	cli.SetCompletion(cmd, "component", completeComponent(a))
	cli.SetCompletion(cmd, "on-failure", cli.CompleteFixed("hold", "abort", "continue", "fence", "retry"))

	return cmd
}

func (o *runOptions) registrations() ([]dbusapi.Registration, error) {
	if (o.primary == "") != (o.unit == "") {
		return nil, cli.Usagef("run-callback: --primary and --unit need each other, because cssc must be able to end the primary").
			WithHints("example: --primary 3 --unit redis-server.service")
	}
	if o.unit != "" {
		var err error
		if o.unit, err = units.UnitName(o.unit); err != nil {
			return nil, cli.Usagef("run-callback: --unit: %v", err)
		}
	}
	o.component = cmp.Or(o.component, strings.TrimSuffix(o.unit, ".service"))
	if o.component == "" {
		return nil, cli.Usagef("run-callback: --component is missing")
	}
	policy := levels.PolicyInherit
	if o.onFailure != "" {
		var err error
		if policy, err = levels.ParsePolicy(o.onFailure); err != nil {
			return nil, cli.Usagef("run-callback: --on-failure %s: must be hold, abort, continue, fence or retry", o.onFailure)
		}
	}
	if o.limit < 0 || o.grace < 0 {
		return nil, cli.Usagef("run-callback: --limit and --grace must not be negative")
	}
	positions, err := o.positions()
	if err != nil {
		return nil, err
	}
	if len(positions) == 0 {
		return nil, cli.Usagef("run-callback: a level is missing").WithHints("example: --init 3 --shut 7")
	}

	return lists.Map(positions, func(at levels.Position) dbusapi.Registration {
		return dbusapi.Registration{
			Component: o.component, Sequence: at.Sequence, Level: at.Level, Cookie: o.cookie, Timeout: o.limit, OnFailure: policy,
			CatchUp: o.catchUp, NoCatchUp: o.noCatchUp,
		}
	}), nil
}

// positions returns all positions. Those of --reconnect ascend, because each may be called as soon as it is registered.
func (o *runOptions) positions() ([]levels.Position, error) {
	positions, err := o.places.Positions()
	if err != nil {
		return nil, err
	}
	slices.SortFunc(positions, compareForRegistration)
	reconnect, err := cli.ParsePositions(levels.Reconnect, o.reconnect)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(reconnect, compareForRegistration)
	positions = append(positions, reconnect...)
	if o.masterChange {
		positions = append(positions, levels.Position{Sequence: levels.MasterChange})
	}
	if o.nodeChange {
		positions = append(positions, levels.Position{Sequence: levels.NodeChange})
	}
	switch {
	case o.primary == "":
		return positions, nil
	case len(positions) > 0 || o.noCatchUp || o.cookie != 0:
		return nil, cli.Usagef("run-callback: --primary takes no other level, --cookie or --catch-up=false; use a second run-callback for those")
	}
	level, err := levels.ParseLevel(o.primary)
	if err != nil {
		return nil, cli.Usagef("--primary %s: no such level", o.primary)
	}

	return []levels.Position{{Sequence: levels.Promote, Level: level}}, nil
}

// compareForRegistration puts demote and shut first, so that nothing becomes primary that the agent could not demote. Init
// precedes the other sequences, whose calls rely on it.
func compareForRegistration(a, b levels.Position) int {
	order := []levels.Sequence{levels.Demote, levels.Shut, levels.Init, levels.Promote, levels.Disqualify, levels.Qualify}

	return cmp.Or(cmp.Compare(slices.Index(order, a.Sequence), slices.Index(order, b.Sequence)),
		cmp.Compare(uint(a.Level), uint(b.Level))) // last is -1
}

// runCallbacks registers the callbacks and serves them until ctx ends.
func runCallbacks(ctx context.Context, a *cli.App, options runOptions, wanted []dbusapi.Registration, command []string) error {
	service, err := a.Dial(ctx, a.Address, a.Group)
	if err != nil {
		return err
	}
	defer func() { _ = service.Close() }()
	runner := &callbackRunner{app: a, service: service, command: command, grace: options.grace}
	defer runner.running.Wait()
	register, cancel := a.Limited(ctx, registrationTimeout)
	defer cancel()
	for _, one := range wanted {
		if options.primary != "" {
			err = service.RegisterPrimary(register, dbusapi.Primary{
				Component: one.Component, Level: one.Level, Timeout: one.Timeout, OnFailure: one.OnFailure, Unit: options.unit,
				Promote: runner.act, Demote: runner.act,
			})
		} else {
			err = service.Register(register, one, func(call context.Context, invoked dbusapi.Invocation) { runner.start(ctx, call, invoked) })
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return err
		}
	}
	if err := announceReady(options, len(wanted)); err != nil {
		return err
	}
	<-ctx.Done()

	return nil
}

// announceReady reports to systemd, and to the file descriptor of --ready-fd, that all callbacks
// are registered.
func announceReady(options runOptions, count int) error {
	state := fmt.Sprintf("%s\nSTATUS=%s: %d callbacks registered", daemon.SdNotifyReady, cli.Printable(options.component), count)
	if _, err := daemon.SdNotify(true, state); err != nil {
		return fmt.Errorf("notify systemd that run-callback is ready: %w", err)
	}
	if options.readyFD < 0 {
		return nil
	}
	file := os.NewFile(uintptr(options.readyFD), "ready-fd")
	if _, err := file.WriteString("READY=1\n"); err != nil {
		return fmt.Errorf("--ready-fd %d: %w", options.readyFD, err)
	}

	return file.Close()
}

// callbackRunner runs the command for each invocation.
type callbackRunner struct {
	app     *cli.App
	service *cli.Agent
	command []string
	grace   time.Duration
	running sync.WaitGroup
	// levelCalls may still have a command. Only start uses it, and the client runs one handler at a time.
	levelCalls []levelCall
}

// act runs the command for a call of a primary. A command that was canceled has failed, whatever its exit status.
func (r *callbackRunner) act(ctx context.Context, invoked dbusapi.Invocation) error {
	return cmp.Or(r.run(ctx, invoked.Sequence.String(), invoked), ctx.Err())
}

// levelCall is an invocation for a level of a sequence.
type levelCall struct{ canceled, ended <-chan struct{} }

// start answers an invocation in the background. The command for a level waits until the canceled ones have ended, because a
// promote that ignores SIGTERM could otherwise make the service primary after its demote. Notifications take no part in that.
func (r *callbackRunner) start(life, call context.Context, invoked dbusapi.Invocation) {
	var earlier []levelCall
	ended := make(chan struct{})
	if slices.Contains(levels.Sequences(), invoked.Sequence) {
		r.levelCalls = slices.DeleteFunc(r.levelCalls, func(c levelCall) bool { return isClosed(c.ended) })
		earlier = slices.Clone(r.levelCalls)
		r.levelCalls = append(r.levelCalls, levelCall{canceled: call.Done(), ended: ended})
	}
	r.running.Go(func() {
		defer close(ended)
		for _, c := range earlier {
			if isClosed(c.canceled) {
				<-c.ended
			}
		}
		if life.Err() == nil {
			r.answer(life, call, invoked)
		}
	})
}

func isClosed(signal <-chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

// answer runs the command for one invocation and reports its result. The command is stopped when
// either context ends; the answer to a canceled invocation tells the agent that the command does not hang.
func (r *callbackRunner) answer(life, call context.Context, invoked dbusapi.Invocation) {
	ctx, cancel := context.WithCancel(call)
	defer cancel()
	defer context.AfterFunc(life, cancel)()
	cause := ctx.Err()
	if cause == nil {
		cause = cmp.Or(r.run(ctx, "", invoked), ctx.Err())
	}
	if life.Err() != nil {
		return
	}
	report, done := context.WithTimeout(context.WithoutCancel(ctx), registrationTimeout)
	defer done()
	// When run-callback is stopped, it waits at most closeTimeout for the agent.
	defer context.AfterFunc(life, func() { time.AfterFunc(closeTimeout, done) })()
	if err := r.service.Done(report, invoked.Tag, cause); err != nil && !errors.Is(err, levels.ErrNoSuchInvocation) {
		position := levels.Position{Sequence: invoked.Sequence, Level: invoked.Level}
		r.app.PrintErrorf("cssc: answer %s at %s: %s\n", invoked.Component, position, cli.Printable(err.Error()))
	}
}

// completeComponent offers the configured components, then the registered ones.
func completeComponent(a *cli.App) cobra.CompletionFunc {
	return cli.CompleteWith(func(cmd *cobra.Command) []cli.Completion {
		configured := a.Levels(a.Group).Components
		names := slices.Sorted(maps.Keys(configured))
		list := lists.Map(names, func(name string) cli.Completion {
			return cli.Completion{Word: name, About: fmt.Sprintf("configured, required at %d levels", len(configured[name].Required))}
		})
		if status := cli.AskBriefly(cmd.Context(), a.Status); status != nil {
			list = append(list, cli.WithoutGiven(cli.ComponentOffers(status), names)...)
		}

		return list
	})
}
