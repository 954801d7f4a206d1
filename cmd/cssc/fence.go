package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/levels"
)

// fencePollInterval is the time between two requests for the progress of a check or an attempt.
const fencePollInterval = 200 * time.Millisecond

// fenceDeviceDocument is an entry in the JSON of "cssc fence list".
type fenceDeviceDocument struct {
	levels.FenceDevice

	// From is the node that would use the device.
	From levels.NodeID `json:"from"`
}

func (a *app) fenceCommand() *cobra.Command {
	list := &cobra.Command{
		Use:     "list",
		Short:   "List the fence devices with their last known state",
		Long:    "List each fence device once for every node that would use it, with the result of its last check or use.",
		Example: "  cssc fence list",
		Args:    arguments(0),
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.listFenceDevices(cmd.Context(), false) },
	}
	check := &cobra.Command{
		Use:   "check",
		Short: "Ask all fence devices for their state now",
		Long: "Make every node ask the fence devices of the others for their state, and list the results. No power\n" +
			"is switched. The exit status is 1 unless all devices are usable.",
		Example: "  cssc fence check",
		Args:    arguments(0),
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.listFenceDevices(cmd.Context(), true) },
	}
	on := &cobra.Command{
		Use:               "on NODE",
		Short:             "Switch a node on with its fence devices",
		Example:           "  cssc fence on n1",
		Args:              arguments(1, "NODE"),
		ValidArgsFunction: completeFirst(a.nodesThat(hasFenceDevice)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.switchNode(cmd.Context(), levels.FenceRequest{Action: levels.FenceActionOn, Node: levels.NodeID(args[0])}, true)
		},
	}

	return groupCommand("fence", "Show, check and test the devices that switch the power of nodes",
		list, check, a.fenceTestCommand(), on, a.fenceHistoryCommand())
}

func (a *app) fenceTestCommand() *cobra.Command {
	var yes bool
	request := levels.FenceRequest{Action: levels.FenceActionTest}
	cmd := &cobra.Command{
		Use:   "test NODE",
		Short: "Cut the power of a locked node, to prove that its fence devices switch it",
		Long: "Switch a locked node off and on with each of its methods, and check that this node boots and no\n" +
			"other. Run it on another eligible node. A device that is wired to another machine cuts the\n" +
			"power of that one, so test before the cluster is in production.",
		Example:           "  cssc lock n2 && cssc fence test n2 && cssc unlock n2",
		Args:              arguments(1, "NODE"),
		ValidArgsFunction: completeFirst(a.nodesThat(hasFenceDevice)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if request.Node = levels.NodeID(args[0]); cmd.Flags().Changed("method") && request.Method < 1 {
				return cli.Usagef("cssc fence test: --method %d: must be at least 1", request.Method)
			}

			return a.switchNode(cmd.Context(), request, yes)
		},
	}
	cmd.Flags().IntVar(&request.Method, "method", 0, "test only the method with this `NUMBER`")
	noCompletion(cmd, "method")
	addYesFlag(cmd, &yes)

	return cmd
}

func hasFenceDevice(status *levels.Status, node levels.NodeView) bool {
	return slices.ContainsFunc(status.FenceDevices, func(device levels.FenceDevice) bool { return device.Node == node.Node })
}

func (a *app) listFenceDevices(ctx context.Context, checksFirst bool) error {
	limit := historyTimeout
	if checksFirst {
		limit = 0 // each device has its own
	}

	return a.withAgent(ctx, limit, func(ctx context.Context, agent *connection) error {
		if checksFirst {
			if _, err := agent.Fence(ctx, levels.FenceRequest{Action: levels.FenceActionStatus}); err != nil {
				return cli.Prefixed("check the fence devices", err)
			}
		}
		wait := cli.BeginWait(ctx, "the state of the fence devices")
		devices, missing, err := readFenceDevices(ctx, agent)
		for err == nil && checksFirst && slices.ContainsFunc(devices, func(d fenceDeviceDocument) bool { return d.IsChecking }) {
			cli.Sleep(ctx, fencePollInterval)
			devices, missing, err = readFenceDevices(ctx, agent)
		}
		wait.End()
		if err != nil {
			return err
		}
		a.warnMissing(missing)
		if err := a.printFenceDevices(devices); err != nil {
			return err
		}
		switch isBroken := slices.ContainsFunc(devices, func(d fenceDeviceDocument) bool { return !d.IsUsable() }); {
		case checksFirst && len(devices) == 0:
			return cli.Fail(cli.Failed, errors.New("no fence device was checked"), "add [[fence]] entries, see cssc.toml(5)")
		case checksFirst && (isBroken || len(missing) > 0):
			return statusError(cli.Failed)
		default:
			return nil
		}
	})
}

// readFenceDevices returns what each eligible node knows of the devices of the others.
func readFenceDevices(ctx context.Context, agent *connection) (devices []fenceDeviceDocument, missing []missingNode, err error) {
	own, err := agent.Status(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, node := range own.Nodes {
		status := own
		if !node.Eligible {
			continue
		}
		if !node.Self {
			if status, err = agent.NodeStatus(ctx, string(node.Node)); err != nil {
				missing = append(missing, missingNode{string(node.Node), "it does not answer"})

				continue
			}
		}
		for _, device := range status.FenceDevices {
			devices = append(devices, fenceDeviceDocument{device, node.Node})
		}
	}
	slices.SortStableFunc(devices, func(x, y fenceDeviceDocument) int {
		index := func(name levels.NodeID) int {
			return slices.IndexFunc(own.Nodes, func(n levels.NodeView) bool { return n.Node == name })
		}

		return index(x.Node) - index(y.Node)
	})

	return devices, missing, ctx.Err()
}

// printFenceDevices prints the errors below the table on a terminal, where a cell would be cut.
func (a *app) printFenceDevices(devices []fenceDeviceDocument) error {
	g, p := &grid{header: []string{"DEVICE", "AGENT", "METHOD", "FROM", "STATE", "CHECKED", "ERROR"}}, a.paint()
	var details []string
	for _, d := range devices {
		state := printable(string(d.State))
		if d.Error != "" {
			state = p.bad(state)
			details = append(details, wrapped(printable(fmt.Sprintf("%s from %s: %s", d.Name, d.From, d.Error)), 0, a.width()))
		}
		g.add(printable(d.Name), printable(d.Agent), strconv.Itoa(d.Method), printable(string(d.From)), state,
			clockText(d.CheckedAt), printable(d.Error))
	}
	if a.terminalOut {
		withoutError := func(row []string) []string { return row[:len(row)-1] }
		g.header, g.rows = withoutError(g.header), cli.Map(g.rows, withoutError)
	}
	err := a.printList(devices, g, "no fence devices; see [[fence]] in cssc.toml(5)")
	if a.terminalOut && !a.asJSON && len(details) > 0 {
		a.printf("\n%s\n", strings.Join(details, "\n"))
	}

	return err
}

// switchNode begins a test or a power-on, and follows it to its end.
func (a *app) switchNode(ctx context.Context, request levels.FenceRequest, yes bool) error {
	what := fmt.Sprintf("fence %s %s", request.Action, request.Node)

	return a.withAgent(ctx, 0, func(ctx context.Context, agent *connection) error {
		if a.asksFirst(yes) {
			trial := request
			trial.DryRun = true
			if _, err := agent.Fence(ctx, trial); err != nil {
				return cli.Prefixed(what, err)
			}
			if err := a.confirmPlan(ctx, yes, what, fenceTestPlan(request.Node)); err != nil {
				return err
			}
		}
		id, err := agent.Fence(ctx, request)
		if err != nil {
			return cli.Prefixed(what, err)
		}
		attempt, err := a.followAttempt(ctx, agent, id)
		if err != nil {
			a.printWarning(what + " continues in the agent; for its result: cssc fence history")

			return cli.Prefixed(what, err)
		}

		return a.printAttemptResult(what, attempt)
	})
}

func fenceTestPlan(node levels.NodeID) []string {
	return []string{
		fmt.Sprintf("the power of %s is cut without a shutdown and switched on again, once for each method", node),
		"a device that is wired to another machine cuts the power of that one instead, even of this node",
		fmt.Sprintf("%s stays locked", node),
	}
}

// followAttempt prints the steps of an attempt of this node as they end, and returns the attempt after its end.
func (a *app) followAttempt(ctx context.Context, agent *connection, id uint64) (levels.FenceAttempt, error) {
	wait := cli.BeginWait(ctx, "the fence device")
	defer wait.End()
	for shown := 0; ; cli.Sleep(ctx, fencePollInterval) {
		attempts, err := agent.FenceHistory(ctx, "", recentRuns)
		if err != nil {
			return levels.FenceAttempt{}, err
		}
		i := slices.IndexFunc(attempts, func(attempt levels.FenceAttempt) bool { return attempt.ID == id })
		if i < 0 {
			return levels.FenceAttempt{}, fmt.Errorf("attempt %d is not among the newest", id)
		}
		for attempt := attempts[i]; shown < len(attempt.Steps) && !a.asJSON; shown++ {
			step := attempt.Steps[shown]
			a.printf("%s\n", a.fenceStepText(step))
			if attempt.Action == levels.FenceActionTest && attempt.Outcome == levels.FenceRunning && a.terminalOut &&
				step.State == levels.FenceOn && shown == len(attempt.Steps)-1 {
				a.printf("%s\n", a.paint().dim("waiting for the boot of "+printable(string(attempt.Target))))
			}
		}
		if attempts[i].Outcome != levels.FenceRunning {
			return attempts[i], nil
		}
		wait.Set(awaitedByAttempt(attempts[i]))
	}
}

func awaitedByAttempt(attempt levels.FenceAttempt) string {
	if steps := attempt.Steps; attempt.Action == levels.FenceActionTest && len(steps) > 0 && steps[len(steps)-1].State == levels.FenceOn {
		return "the boot of " + string(attempt.Target)
	}

	return "the fence device of " + string(attempt.Target)
}

func (a *app) printAttemptResult(what string, attempt levels.FenceAttempt) error {
	node := printable(string(attempt.Target))
	switch {
	case attempt.Outcome != levels.FenceConfirmed:
		if a.asJSON {
			if err := a.printJSON(attempt); err != nil {
				return err
			}
		}

		return cli.Fail(cli.Failed, fmt.Errorf("%s %s%s", what, attempt.Outcome, optional(": ", attempt.Error)),
			"the state of the devices: cssc fence list", "the output of the fence agents: journalctl -u 'cssc-fence-*'")
	case attempt.Action == levels.FenceActionTest:
		return a.printResult(attempt, "the wiring is correct: %s has lost its power and booted; to unlock it: cssc unlock %[1]s\n", node)
	default:
		return a.printResult(attempt, "%s is switched on\n", node)
	}
}
