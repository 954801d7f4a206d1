package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
	"github.com/cssc-ha/cssc/cmd/cssc/edit"
	"github.com/cssc-ha/cssc/cmd/cssc/follow"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/levels"
)

// busyNodeTimeout limits the wait for a node that is starting or stopping other units.
const busyNodeTimeout = 30 * time.Second

func serviceRestartCommand(a *cli.App) *cobra.Command {
	var node string
	control := serviceControl{App: a, action: "service restart", isRestart: true}
	cmd := &cobra.Command{
		Use:   "restart UNIT",
		Short: "Restart a service where it runs, without a failover",
		Long: "Restart a service where it runs, and wait until its checks pass. If it runs on several nodes, " +
			"they take turns, the master last, and the first failure ends the command. A primary gets its demote " +
			"callbacks first. A unit that does not start again has failed like any other, so the cluster may fail over at once.",
		Example: "  cssc service restart nginx\n  cssc service restart haproxy --node n2",

		ValidArgsFunction: completeServices(a),
		RunE: func(cmd *cobra.Command, args []string) error {
			unit, err := edit.ServiceUnit(control.action, args[0])
			if err != nil {
				return err
			}
			if err := a.SelectOwner(cmd.Context(), unit); err != nil {
				return err
			}
			control.unit = unit
			control.only = levels.NodeID(node)

			return control.run(cmd.Context())
		},
	}
	cmd.Flags().StringVar(&node, "node", "", "restart it only on this `NODE`")
	cli.AddDryRunFlag(cmd, &control.isDryRun)
	cli.AddReasonFlag(cmd, &control.reason)
	cli.SetCompletion(cmd, "node", cli.CompleteNodes(a, cli.AnyNode))

	return cmd
}

func serviceStopCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "stop UNIT",
		Short: "Stop a service on all nodes, without a failover",
		Long: "Stop a service, and keep it stopped until cssc service start, also after a failover or a reboot. " +
			"The addresses and the other services stay. One that needs it will fail, and is restarted " +
			"in place, so stop that one first. This sets stopped = true in its [[service]].",
		Example: "  cssc service stop nginx --reason 'new certificates'",

		ValidArgsFunction: completeServices(a),
	}

	return configure.EditCommand(a, "", cmd, func(args []string) (edit.Edit, error) {
		if err := a.SelectOwner(cmd.Context(), args[0]); err != nil {
			return edit.Edit{}, err
		}

		return edit.StopService(listedName(cmd.Context(), a, args[0]), true)
	})
}

func serviceStartCommand(a *cli.App) *cobra.Command {
	var flags configure.EditFlags
	cmd := &cobra.Command{
		Use:     "start UNIT",
		Short:   "Start a service that was stopped, by cssc or by systemctl, or that has failed",
		Example: "  cssc service start nginx",

		ValidArgsFunction: completeServices(a),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.SelectOwner(cmd.Context(), args[0]); err != nil {
				return err
			}
			e, err := edit.StopService(listedName(cmd.Context(), a, args[0]), false)
			if err != nil {
				return err
			}
			err = serviceControl{App: a, action: e.Action, unit: e.Subject, reason: flags.Reason, isDryRun: flags.DryRun}.run(cmd.Context())
			if errors.Is(err, errKeptStopped) {
				return configure.Edit(cmd.Context(), a, e, flags)
			}

			return err
		},
	}
	configure.AddEditFlags(a, cmd, &flags, "")

	return cmd
}

var (
	errKeptStopped = errors.New("it is stopped on all nodes")
	errNoService   = errors.New("the cluster has no such service")
)

// serviceControl starts or restarts a unit on the nodes that should run it, one after the other.
type serviceControl struct {
	*cli.App

	action, unit, reason string
	isRestart, isDryRun  bool
	// only, unless empty, is the one node to act on.
	only levels.NodeID
}

func (c serviceControl) run(ctx context.Context) error {
	return c.WithAgent(ctx, cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent) error {
		nodes, away, err := c.findNodes(ctx, agent)
		if errors.Is(err, errNoService) {
			c.unit = ownName(ctx, c.App, c.unit)
			nodes, away, err = c.findNodes(ctx, agent)
		}
		if err != nil {
			return c.wrap(err)
		}
		where := fmt.Sprintf("%s on %s", c.unit, diagnose.JoinNodes(nodes, ", "))
		document := configure.Document{Action: c.action, Changed: true, Plan: []string{"start " + where + ", unless it runs"}}
		if c.isRestart {
			document.Plan = []string{
				"restart " + where, "until shortly after that, another service that fails is restarted in place and causes no failover",
				levels.PlanWarning + "if it does not start again, or only after seconds while a standby serves, the cluster may fail over",
			}
		}
		if last := nodes[len(nodes)-1]; c.isRestart && c.isPrimaryOn(ctx, agent, last) {
			document.Plan = slices.Insert(document.Plan, 1, serviceunit.DemoteStep(c.unit, string(last)))
		}
		var notDone []string
		if len(away) > 0 {
			notDone = []string{levels.PlanWarning + "not done on " + diagnose.JoinNodes(away, ", ") + ", which cannot be reached"}
		}
		document.Plan = append(document.Plan, notDone...)
		if c.isDryRun {
			return configure.ShowApplied(c.App, document)
		}
		moved, err := c.runOnAll(ctx, agent, nodes)
		if err != nil {
			return err
		}
		notDone = append(notDone, moved...)
		document.Plan = append(document.Plan, moved...)
		for _, node := range nodes {
			document.Nodes = append(document.Nodes, levels.NodeRollout{Node: node, State: levels.RolloutActive})
		}
		for _, node := range away {
			document.Nodes = append(document.Nodes, levels.NodeRollout{Node: node, State: levels.RolloutAway})
		}
		verb := map[bool]string{true: "is restarted", false: "runs"}[c.isRestart]

		return c.PrintResult(document, "%s%s\n", c.PlanText("", notDone),
			c.DoneLine(fmt.Sprintf("%s %s on %s", c.unit, verb, diagnose.JoinNodes(nodes, ", "))))
	})
}

// runOnAll returns a warning if the master has changed meanwhile.
func (c serviceControl) runOnAll(ctx context.Context, agent *cli.Agent, nodes []levels.NodeID) (warnings []string, _ error) {
	before, err := agent.Status(ctx)
	if err != nil {
		return nil, c.wrap(err)
	}
	for _, node := range nodes {
		if err := c.runOn(ctx, agent, node); err != nil {
			return nil, err
		}
	}
	if after, _ := agent.Status(ctx); after != nil && after.Master != before.Master { // the work is done in any case
		warnings = []string{fmt.Sprintf("%sthe master role has left %s meanwhile; find out why: cssc log", levels.PlanWarning, before.Master)}
	}

	return warnings, nil
}

// isPrimaryOn is only for the plan. If the node does not answer, the restart reports that.
func (c serviceControl) isPrimaryOn(ctx context.Context, agent *cli.Agent, node levels.NodeID) bool {
	status, err := agent.NodeStatus(ctx, string(node))

	isAdapter := strings.HasPrefix(c.unit, names.UnitPrefix)
	demotes := func(r levels.Registration) bool {
		return r.Position.Sequence == levels.Demote && (r.Unit == c.unit || r.Caller == c.unit)
	}

	return err == nil && !isAdapter && status.Role == levels.RoleMaster && slices.ContainsFunc(status.Registrations, demotes)
}

func (c serviceControl) wrap(err error) error { return fmt.Errorf("%s %s: %w", c.action, c.unit, err) }

// findNodes returns the nodes that should run the unit now, the master last. away are those that may run it and are unreachable.
func (c serviceControl) findNodes(ctx context.Context, agent *cli.Agent) (nodes, away []levels.NodeID, _ error) {
	status, err := agent.Status(ctx)
	if err != nil {
		return nil, nil, err
	}
	var isKnown bool
	statuses, err := c.askNodes(ctx, status)
	if err != nil {
		return nil, nil, err
	}
	for _, there := range statuses {
		at := slices.IndexFunc(there.Services, func(s levels.ServiceView) bool { return s.Unit == c.unit })
		isKnown = isKnown || at >= 0
		switch {
		case at < 0:
		case there.Services[at].KeptStopped:
			return nil, nil, cli.Fail(cli.Refused, errKeptStopped, "start it: "+serviceunit.StartCommand(c.unit))
		default:
			away = c.awayNodes(status, there.Services[at].Target)
			if there.Services[at].Wanted && (c.only == "" || c.only == there.Node) {
				nodes = append(nodes, there.Node)
			}
		}
	}
	switch at := slices.Index(nodes, status.Master); {
	case at >= 0:
		return append(slices.Delete(nodes, at, at+1), status.Master), away, nil
	case len(nodes) > 0:
		return nodes, away, nil
	case !isKnown && c.IsGroupNamed:
		return nil, nil, cli.Refusef("%w in %s", errNoService, config.DescribeGroup(c.Group)).WithHints("omit --group")
	case !isKnown:
		return nil, nil, cli.Fail(cli.Refused, errNoService, "list the services: cssc service list")
	case len(away) > 0:
		return nil, nil, cli.Fail(cli.Unreachable, fmt.Errorf("%s cannot be reached", diagnose.JoinNodes(away, ", ")),
			"find out why: cssc explain")
	case c.only != "":
		return nil, nil, cli.Refusef("it does not run on %.80q", c.only).WithHints("see where it runs: cssc service list")
	default:
		return nil, nil, cli.Refusef("no reachable node has its role now").WithHints("find out why: cssc explain")
	}
}

// askNodes returns the statuses of the reachable nodes. One that does not answer is marked as unreachable in status, unless its lease
// may still run.
func (c serviceControl) askNodes(ctx context.Context, status *levels.Status) (statuses []*levels.Status, _ error) {
	reachable := diagnose.NodeNames(diagnose.Agents(status), func(node levels.NodeView) bool { return node.Alive || node.Self })
	for _, one := range cli.AskAll(ctx, c.App, reachable, cli.StatusOfNode) {
		switch {
		case one.Err == nil:
			statuses = append(statuses, one.Value)
		case one.Node == status.Node, one.Node == status.Master, one.Node == status.Vice:
			return nil, cli.Fail(cli.Unreachable, fmt.Errorf("nothing was done: %w", one.Err), "find out why: cssc explain")
		default:
			status.Nodes[slices.IndexFunc(status.Nodes, func(node levels.NodeView) bool { return node.Node == one.Node })].Alive = false
		}
	}

	return statuses, nil
}

// awayNodes returns the unreachable nodes that may still run the units of a target. Those of the master and the vice end with the lease.
func (c serviceControl) awayNodes(status *levels.Status, target levels.Target) []levels.NodeID {
	role, err := levels.ParseRole(target.Group)

	return diagnose.NodeNames(status.Nodes, func(node levels.NodeView) bool {
		return !node.Alive && !node.Self && node.Eligible && !node.State.HasLeft() && (err != nil || !role.Leads()) &&
			(c.only == "" || c.only == node.Node)
	})
}

// runOn waits until the unit works on a node, or has failed.
func (c serviceControl) runOn(ctx context.Context, agent *cli.Agent, node levels.NodeID) error {
	before, err := agent.NodeStatus(ctx, string(node))
	if err != nil {
		return c.wrap(err)
	}
	request := levels.ServiceRequest{Node: node, Unit: c.unit, Restart: c.isRestart, Reason: c.reason}
	err = cli.WhileBusy(ctx, "", busyNodeTimeout, func() error { return agent.StartService(ctx, request) })
	if code, _ := cli.Classify(err); err != nil && code == cli.Failed && ctx.Err() == nil {
		if status, readErr := agent.NodeStatus(ctx, string(node)); readErr == nil && isGivingUp(status, c.unit) {
			return cli.Fail(code, c.wrap(fmt.Errorf("a change of role on %s has overtaken it", node)),
				"see where it runs now: cssc service list", "find out why: cssc log")
		}

		return cli.Fail(code, c.wrap(err), diagnose.JournalHint(node, c.unit), "see what the cluster has done about it: cssc status")
	} else if err != nil {
		return c.wrap(err)
	}
	wait := follow.Verdict{Progress: &cli.Progress{App: c.App}, Agent: agent, FailedCode: cli.Failed}
	wait.Done = fmt.Sprintf("%s %s: systemd was asked to start it", c.action, c.unit)
	if !c.isRestart && hasProcess(before, c.unit) {
		wait.Done = fmt.Sprintf("%s %s: it runs already", c.action, c.unit)
		wait.Hints = []string{"restart it: " + serviceunit.RestartCommand(c.unit)}
	}
	wait.Judge = func(status *levels.Status) diagnose.Verdict {
		if isGivingUp(status, c.unit) {
			return diagnose.Verdict{Failure: string(node) + " has given up its role meanwhile", Hints: []string{"find out why: cssc log"}}
		}
		for i := range status.Services { // a level may continue without a service of the master, but it then runs nowhere
			if service := &status.Services[i]; service.Target.Group == levels.RoleMaster.String() {
				service.Optional = false
			}
		}

		return diagnose.ServiceVerdict(status, func(subject string) bool { return subject == c.unit })
	}

	return wait.Run(ctx, node)
}

// isGivingUp reports whether the node has left the role in which it ran the unit, or is leaving it.
func isGivingUp(status *levels.Status, unit string) bool {
	isDemoting := status.Run != nil && status.Run.Sequence == levels.Demote && status.Run.Phase != levels.PhaseFinished

	return !slices.ContainsFunc(status.Services, func(s levels.ServiceView) bool {
		return s.Unit == unit && s.Wanted && (!isDemoting || s.Target.Group != status.Role.String())
	})
}

// hasProcess reports whether the unit runs, as far as its checks tell.
func hasProcess(status *levels.Status, unit string) bool {
	return slices.ContainsFunc(status.Checks, func(c levels.CheckView) bool { return c.Unit == unit && c.State != levels.CheckIdle }) &&
		!slices.ContainsFunc(status.EndedMembers, func(m levels.MemberView) bool { return m.Unit == unit })
}

// ownName resolves an alias by the systemd of this node. The status has a running unit only by its own name.
func ownName(ctx context.Context, a *cli.App, unit string) string {
	ctx, cancel := context.WithTimeout(ctx, cli.SystemTimeout)
	defer cancel()
	found, _ := a.Units.Inspect(ctx, unit) // the command then reports an unknown service

	return cmp.Or(found.Unit, unit)
}

// listedName returns the name by which a [[service]] lists the unit of an argument, or else the argument.
func listedName(ctx context.Context, a *cli.App, argument string) string {
	recovery := a.Levels(a.Group).Recovery
	listed := slices.Concat(append(slices.Collect(maps.Values(recovery.Listed)), recovery.Stopped)...)
	unit, err := edit.ServiceUnit("", argument)
	if err != nil || len(listed) == 0 || slices.Contains(listed, unit) {
		return argument
	}
	unit = ownName(ctx, a, unit)
	for _, name := range slices.Sorted(slices.Values(listed)) {
		if ownName(ctx, a, name) == unit {
			return name
		}
	}

	return argument
}
