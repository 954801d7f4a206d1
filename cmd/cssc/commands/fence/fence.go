// Package fence has cssc fence.
package fence

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/levels"
)

// DeviceDocument is an entry in the JSON of "cssc fence list".
type DeviceDocument struct {
	levels.FenceDevice

	// From is the node that would use the device.
	From levels.NodeID `json:"from"`
}

// Command returns cssc fence.
func Command(a *cli.App) *cobra.Command {
	list := &cobra.Command{
		Use:     "list",
		Short:   "List the fence devices with their last known state",
		Long:    "List each fence device once for every node that would use it, with the result of its last check or use.",
		Example: "  cssc fence list",
		RunE:    func(cmd *cobra.Command, _ []string) error { return listFenceDevices(cmd.Context(), a, false) },
	}
	check := &cobra.Command{
		Use:   "check",
		Short: "Ask all fence devices for their state now",
		Long: "Make every node ask the fence devices of the others for their state, and list the results. No power " +
			"is switched. The exit status is 1 unless all devices are usable.",
		Example: "  cssc fence check",
		RunE:    func(cmd *cobra.Command, _ []string) error { return listFenceDevices(cmd.Context(), a, true) },
	}
	on := &cobra.Command{
		Use:               "on NODE",
		Short:             "Switch a node on with its fence devices",
		Example:           "  cssc fence on n1",
		ValidArgsFunction: cli.CompleteFirst(cli.CompleteNodes(a, hasFenceDevice)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return switchNode(cmd.Context(), a, levels.FenceRequest{Action: levels.FenceActionOn, Node: levels.NodeID(args[0])}, true)
		},
	}

	return cli.GroupCommand("fence", "Show, check and test the devices that switch the power of nodes",
		list, check, fenceTestCommand(a), on, fenceHistoryCommand(a))
}

func fenceTestCommand(a *cli.App) *cobra.Command {
	var yes bool
	request := levels.FenceRequest{Action: levels.FenceActionTest}
	cmd := &cobra.Command{
		Use:   "test NODE",
		Short: "Cut the power of a locked node, to test its fence devices",
		Long: "Switch a locked node off and on with each of its methods, and check that this node boots and no " +
			"other. Run it on another eligible node. A device that is wired to another machine cuts the " +
			"power of that one, so test before the cluster is in production.",
		Example:           "  cssc lock n2 && cssc fence test n2 && cssc unlock n2",
		ValidArgsFunction: cli.CompleteFirst(cli.CompleteNodes(a, hasFenceDevice)),
		RunE: func(cmd *cobra.Command, args []string) error {
			request.Node = levels.NodeID(args[0])
			if cmd.Flags().Changed("method") && request.Method < 1 {
				return cli.Usagef("fence test: --method %d: must be at least 1", request.Method)
			}

			return switchNode(cmd.Context(), a, request, yes)
		},
	}
	cmd.Flags().IntVar(&request.Method, "method", 0, "test only the method with this `NUMBER`")
	cli.AddYesFlag(cmd, &yes)

	return cmd
}

func hasFenceDevice(status *levels.Status, node levels.NodeView) bool {
	return slices.ContainsFunc(status.FenceDevices, func(device levels.FenceDevice) bool { return device.Node == node.Node })
}

func listFenceDevices(ctx context.Context, a *cli.App, checksFirst bool) error {
	limit := cli.HistoryTimeout
	if checksFirst {
		limit = 0 // each device has its own
	}

	return a.WithAgent(ctx, limit, func(ctx context.Context, agent *cli.Agent) error {
		if checksFirst {
			if _, err := agent.Fence(ctx, levels.FenceRequest{Action: levels.FenceActionStatus}); err != nil {
				return cli.Prefixed("check the fence devices", err)
			}
		}
		var devices []DeviceDocument
		var missing []cli.MissingNode
		err := cli.Poll(ctx, "the state of the fence devices", 0, func(*cli.Wait) (_ bool, err error) {
			devices, missing, err = readFenceDevices(ctx, a, agent)

			return err != nil || !checksFirst || !slices.ContainsFunc(devices, func(d DeviceDocument) bool { return d.IsChecking }), err
		})
		if err != nil {
			return err
		}
		a.WarnMissing(missing)
		if err := printFenceDevices(a, devices); err != nil {
			return err
		}
		switch isBroken := slices.ContainsFunc(devices, func(d DeviceDocument) bool { return !d.IsUsable() }); {
		case checksFirst && len(devices) == 0:
			return cli.Failedf("no fence device was checked").WithHints("add [[fence]] entries, see cssc.toml(5)")
		case checksFirst && (isBroken || len(missing) > 0):
			return cli.StatusError(cli.Failed)
		default:
			return nil
		}
	})
}

// readFenceDevices returns what each eligible node knows of the devices of the others.
func readFenceDevices(ctx context.Context, a *cli.App, agent *cli.Agent) (devices []DeviceDocument, missing []cli.MissingNode, err error) {
	own, err := agent.Status(ctx)
	if err != nil {
		return nil, nil, err
	}
	eligible := lists.Filter(own.Nodes, func(node levels.NodeView) bool { return node.Eligible })
	answers, missing := cli.Collect(ctx, a, eligible, cli.StatusOfNode)
	for _, one := range answers {
		for _, device := range one.Value.FenceDevices {
			devices = append(devices, DeviceDocument{device, one.Node})
		}
	}
	slices.SortStableFunc(devices, func(x, y DeviceDocument) int {
		index := func(name levels.NodeID) int {
			return slices.IndexFunc(own.Nodes, func(n levels.NodeView) bool { return n.Node == name })
		}

		return index(x.Node) - index(y.Node)
	})

	return devices, missing, ctx.Err()
}

// printFenceDevices prints the errors below the table on a terminal, where a cell would be cut.
func printFenceDevices(a *cli.App, devices []DeviceDocument) error {
	g := cli.NewGrid("DEVICE", "AGENT", "METHOD", "FROM", "STATE", "CHECKED", "ERROR")
	p := a.Paint()
	var details []string
	for _, d := range devices {
		state := cli.Printable(d.State)
		if d.Error != "" {
			state = p.Bad(state)
			details = append(details, cli.Wrapped(cli.Printable(fmt.Sprintf("%s from %s: %s", d.Name, d.From, d.Error)), 0, a.Width()))
		}
		g.Add(cli.Printable(d.Name), cli.Printable(d.Agent), strconv.Itoa(d.Method), cli.Printable(d.From), state,
			cli.ClockText(d.CheckedAt), cli.Printable(d.Error))
	}
	if a.TerminalOut {
		g.Drop("ERROR")
	}
	err := a.PrintList(devices, g, "no fence devices; see [[fence]] in cssc.toml(5)")
	if a.TerminalOut && !a.AsJSON && len(details) > 0 {
		a.Printf("\n%s\n", strings.Join(details, "\n"))
	}

	return err
}

// switchNode begins a test or a power-on, and follows it to its end.
func switchNode(ctx context.Context, a *cli.App, request levels.FenceRequest, yes bool) error {
	what := fmt.Sprintf("fence %s %s", request.Action, request.Node)

	return a.WithAgent(ctx, 0, func(ctx context.Context, agent *cli.Agent) error {
		if a.AsksFirst(yes) {
			trial := request
			trial.DryRun = true
			if _, err := agent.Fence(ctx, trial); err != nil {
				return cli.Prefixed(what, err)
			}
			if err := a.ConfirmPlan(ctx, yes, what, fenceTestPlan(request.Node)); err != nil {
				return err
			}
		}
		id, err := agent.Fence(ctx, request)
		if err != nil {
			return cli.Prefixed(what, err)
		}
		attempt, err := followAttempt(ctx, a, agent, id)
		if err != nil {
			a.PrintWarning(what + " continues in the agent; for its result: cssc fence history")

			return cli.Prefixed(what, err)
		}

		return printAttemptResult(a, what, attempt)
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
func followAttempt(ctx context.Context, a *cli.App, agent *cli.Agent, id uint64) (attempt levels.FenceAttempt, err error) {
	shown := 0
	err = cli.Poll(ctx, "the fence device", 0, func(wait *cli.Wait) (bool, error) {
		attempts, err := agent.FenceHistory(ctx, "", cli.RecentRuns)
		i := slices.IndexFunc(attempts, func(attempt levels.FenceAttempt) bool { return attempt.ID == id })
		if i < 0 {
			return true, cmp.Or(err, fmt.Errorf("attempt %d is not among the newest", id))
		}
		for attempt = attempts[i]; shown < len(attempt.Steps) && !a.AsJSON; shown++ {
			a.Printf("%s\n", fenceStepText(a, attempt.Steps[shown]))
			if shown == len(attempt.Steps)-1 && a.TerminalOut && awaitsBoot(attempt) {
				a.Printf("%s\n", a.Paint().Dim("waiting for the boot of "+cli.Printable(attempt.Target)))
			}
		}
		wait.Set("the fence device of " + string(attempt.Target))
		if awaitsBoot(attempt) {
			wait.Set("the boot of " + string(attempt.Target))
		}

		return attempt.Outcome != levels.FenceRunning, nil
	})

	return attempt, err
}

// awaitsBoot reports whether a test has switched its node on again, and has not ended.
func awaitsBoot(attempt levels.FenceAttempt) bool {
	isTesting := attempt.Action == levels.FenceActionTest && attempt.Outcome == levels.FenceRunning

	return isTesting && len(attempt.Steps) > 0 && attempt.Steps[len(attempt.Steps)-1].State == levels.FenceOn
}

func printAttemptResult(a *cli.App, what string, attempt levels.FenceAttempt) error {
	node := cli.Printable(attempt.Target)
	switch {
	case attempt.Outcome != levels.FenceConfirmed:
		if err := a.PrintResult(attempt, ""); err != nil {
			return err
		}

		return cli.Failedf("%s %s%s", what, attempt.Outcome, cli.Optional(": ", attempt.Error)).WithHints(
			"the state of the devices: cssc fence list",
			"the output of the fence agents: journalctl -u 'cssc-fence-*'")
	case attempt.Action == levels.FenceActionTest:
		return a.PrintResult(attempt, "the wiring is correct: %s has lost its power and booted; to unlock it: cssc unlock %[1]s\n", node)
	default:
		return a.PrintResult(attempt, "%s is switched on\n", node)
	}
}
