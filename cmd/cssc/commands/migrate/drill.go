package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

// maxDrilledPorts bounds the load of the client.
const maxDrilledPorts = 16

// DrillDocument is the output of cssc drill.
type DrillDocument struct {
	// Group is empty in a cluster without groups.
	Group string `json:"group,omitempty"`
	// Master is the master before the drill, and MasterAfter the one that serves after it, if that is confirmed.
	Master      levels.NodeID `json:"master"`
	Standby     levels.NodeID `json:"standby"`
	MasterAfter levels.NodeID `json:"master_after,omitempty"`
	Plan        []string      `json:"plan"`
	// Result is "planned", "passed", "failed" or "interrupted".
	Result string `json:"result"`
	// Client is the node that has sent the requests.
	Client  levels.NodeID `json:"client"`
	Targets []DrillTarget `json:"targets"`
}

// drill switches over and back under a client's requests.
type drill struct {
	*cli.App

	// checks are the values of --check.
	checks []migration.Probe
	reason string
	// isOfMove means that the other groups get a drill too.
	isOfMove bool

	config config.Config
	// plan has the live nodes, the addresses that are in service, and the client's probes.
	plan *migration.Plan
	// requested are the probes for which the client's requests take the path of a real client's.
	requested []migration.Probe
	// hasFailover reports whether the cluster would have survived the loss of its master before the drill.
	hasFailover bool
	// ignoresHooks is set if one failed or ran on the master before the drill, and ignoresRoutes if one of those failed.
	ignoresHooks, ignoresRoutes bool
	warnings                    []string
	document                    DrillDocument
}

func drillCommand(a *cli.App) *cobra.Command {
	var (
		checks        []string
		to, reason    string
		isDryRun, yes bool
	)
	cmd := &cobra.Command{
		Use:   "drill",
		Short: "Switch over and back, and show what a client saw",
		Long: "Prove that a standby can serve: hand the master role over to it and back, while a client on this node sends requests " +
			"to the open TCP ports of the addresses. Another node must reach them too. Clients are interrupted twice.",
		Example: "  cssc drill --dry-run\n  cssc drill --to n3 --check http://192.0.2.100/health",
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			d := &drill{App: a, reason: cmp.Or(reason, "drill")}
			if d.checks, err = parseProbes(checks); err != nil {
				return err
			}

			return d.command(cmd.Context(), levels.NodeID(to), isDryRun, yes)
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "the `NODE` to try; default: the vice")
	cli.SetCompletion(cmd, "to", cli.CompleteNodes(a, func(status *levels.Status, node levels.NodeView) bool {
		return node.Eligible && node.Node != status.Master && (node.Self || node.Alive)
	}))
	addCheckFlag(cmd, &checks)
	cli.AddDryRunFlag(cmd, &isDryRun)
	cli.AddReasonFlag(cmd, &reason)
	cli.AddYesFlag(cmd, &yes)

	return cmd
}

func (d *drill) command(ctx context.Context, to levels.NodeID, isDryRun, yes bool) error {
	if err := d.prepare(ctx, to); err != nil {
		return configure.BeforeChange(cli.Prefixed("drill", err))
	}
	if isDryRun {
		return d.PrintResult(d.document, "%s", d.PlanText("", d.document.Plan))
	}
	d.PrintUnasked(yes, d.document.Plan)
	if err := d.ConfirmPlan(ctx, yes, "drill", d.document.Plan); err != nil {
		return err
	}
	line := ""
	err := d.run(ctx)
	if err == nil {
		line = d.DoneLine(fmt.Sprintf("%s has served, and %s is the master again%s", d.document.Standby, d.document.Master, d.inGroup())) + "\n"
	} else {
		err = cli.Prefixed("drill", err)
	}

	return cmp.Or(d.PrintResult(d.document, "%s", line), err)
}

// prepare sets the plan. It changes nothing.
func (d *drill) prepare(ctx context.Context, to levels.NodeID) error {
	status, err := d.Status(ctx)
	if err != nil {
		return err
	}
	d.document = DrillDocument{Master: status.Master, Standby: cmp.Or(to, status.Vice), Client: status.Node, Result: "planned"}
	if err := d.checkRoles(ctx, status); err != nil {
		return err
	}
	if err := d.findTargets(ctx, status); err != nil {
		return err
	}
	why := diagnose.WhyNoFailover(status)
	if d.hasFailover = why == ""; !d.hasFailover {
		d.warnings = append(d.warnings, "a node that fails during the drill may not be replaced: "+why)
	}
	if len(d.plan.Probes) == 0 {
		d.warnings = append(d.warnings, "the client has no port to try, so only cssc's checks judge the drill; see --check")
	} else if len(d.requested) > 0 {
		d.document.Plan = []string{fmt.Sprintf("a client on %s keeps trying %s", status.Node, describeProbes(d.requested))}
	}
	d.document.Plan = append(d.document.Plan, fmt.Sprintf("%s hands over to %s%s, and takes the role back; clients wait each time",
		d.document.Master, d.document.Standby, d.inGroup()))
	for _, warning := range d.warnings {
		d.document.Plan = append(d.document.Plan, levels.PlanWarning+warning)
	}

	return ctx.Err()
}

// checkRoles refuses a drill whose first switchover would be refused.
func (d *drill) checkRoles(ctx context.Context, status *levels.Status) error {
	switch {
	case status.Master == "":
		return refuse("details: cssc explain", "the cluster has no master")
	case d.document.Standby == "":
		why := cli.Optional(": ", diagnose.WhyNoFailover(status))

		return refuse("details: cssc explain", "the cluster has no vice that could take over%s", why)
	case d.document.Standby == status.Master:
		return refuse("name another node, or leave out --to", "%s is the master", status.Master)
	}
	if _, err := cli.FindNode(status, string(d.document.Standby)); err != nil {
		return err
	}

	return d.WithAgent(ctx, cli.CallTimeout, func(ctx context.Context, agent *cli.Agent) error {
		obstacles, err := agent.ListObstacles(ctx, dbusapi.OperationRequest{Kind: levels.OperationSwitchover, To: d.document.Standby})
		if len(obstacles) > 0 { // their advice may name an option of cssc switchover
			facts := lists.Map(obstacles, func(obstacle levels.Problem) string { return advice.Fact(obstacle.Text) })

			return refuse("details: "+fmt.Sprintf(advice.ExplainNode, d.document.Standby), "no switchover to %s is possible: %s",
				d.document.Standby, strings.Join(facts, "; "))
		}

		return err
	})
}

// selectGroup sets the configuration. An address of another group does not move, so its answers would prove nothing.
func (d *drill) selectGroup(text, group string) error {
	all, err := config.Check(names.ConfigDir, text)
	if err != nil {
		return fmt.Errorf("read the agreed configuration: %w", err)
	}
	own, _ := all.OfGroup(group)
	d.config = *own
	if len(all.Groups) == 0 {
		return nil
	}
	d.document.Group = cli.GroupName(group)
	isForeign := func(probe migration.Probe) bool {
		target := targetOf(probe)

		return slices.ContainsFunc(all.Merged().Addresses,
			func(a config.Address) bool { return a.IP.Addr() == target.Addr() && a.Group != group })
	}
	switch probe, hasForeign := lists.Find(d.checks, isForeign); {
	case d.isOfMove:
		d.checks = lists.Without(d.checks, isForeign)
	case hasForeign:
		return refuse("select its group with --group", "%s is not in %s, so the drill would not move it",
			publicURL(probe), config.DescribeGroup(group))
	case group == "" && !d.IsGroupNamed:
		d.warnings = append(d.warnings, "only the default group is drilled; repeat this with --group for "+strings.Join(all.GroupNames(), ", "))
	}

	return nil
}

// inGroup completes a sentence in a cluster with groups.
func (d *drill) inGroup() string { return cli.Optional(" in group ", d.document.Group) }

// findTargets selects what the client tries.
func (d *drill) findTargets(ctx context.Context, status *levels.Status) error {
	entry, err := cli.Ask(ctx, d.App, cli.CallTimeout, cli.AgreedEntry)
	if err != nil {
		return err
	}
	if err := d.selectGroup(entry.Text, status.Group); err != nil {
		return err
	}
	// The agents report their addresses and ports for any tool.
	d.plan = &migration.Plan{Tool: migration.Tools()[0].Name, Probes: slices.Clone(d.checks)}
	d.plan.Nodes = lists.Filter(listedNodes(status), func(name levels.NodeID) bool {
		return name == status.Node || diagnose.FindNode(status.Nodes, name).Alive
	})
	reports, err := inspect(ctx, d.App, d.plan)
	if err != nil && len(d.config.Addresses) > 0 {
		return err
	}
	d.plan.Addresses = lists.Filter(lists.Map(d.config.Addresses, planned), func(address migration.Address) bool {
		return len(holders(d.plan, reports, address.IP.Addr())) == 1
	})
	if err := checkAnswers(ctx, d.plan, reports); err != nil {
		return cli.Refusef("before the drill, %w", err)
	}
	if err := checkHooks(status, reports); err != nil {
		d.ignoresHooks = true
		d.warnings = append(d.warnings, "the drill does not wait for hooks or judge them: "+err.Error())
	}
	if err := checkRoutes(status); err != nil {
		d.ignoresRoutes = true
		d.warnings = append(d.warnings, "the drill does not judge the routes: "+err.Error())
	}
	if len(d.checks) == 0 {
		d.plan.Probes = lists.FilterMap(findProbes(ctx, d.plan, reports), func(probe migration.Probe) (migration.Probe, bool) {
			return migration.Probe{URL: probe.URL}, !blocksClients(probe) // each port counts on both nodes
		})
	}
	d.selectProbes(askPeers(ctx, d.App, d.plan, reports))
	d.requested = lists.Filter(d.plan.Probes, func(probe migration.Probe) bool { return !isInferred(d.plan, reports, probe) })
	if inferred := inferredProbes(d.plan, reports); len(inferred) > 0 {
		d.warnings = append(d.warnings, describeInferred(inferred))
	}

	return nil
}

// selectProbes drops the ports that were found, and are closed to other nodes: the client would fail while another node has the address.
func (d *drill) selectProbes(tries map[string]peerTry) {
	markRemote(d.plan.Probes, tries)
	var skipped []migration.Probe
	if len(d.checks) == 0 {
		var kept []migration.Probe
		for _, probe := range d.plan.Probes {
			if try, isKnown := tries[probe.URL]; isKnown && !try.isReached || len(kept) == maxDrilledPorts {
				skipped = append(skipped, probe)
			} else {
				kept = append(kept, probe)
			}
		}
		d.plan.Probes = kept
	}
	if len(skipped) > 0 {
		d.warnings = append(d.warnings, fmt.Sprintf("not tried, because other nodes do not reach them or there are more than %d: %s",
			maxDrilledPorts, describeProbes(skipped)))
	}
	if local := lists.Filter(d.plan.Probes, func(probe migration.Probe) bool { return !probe.IsRemote }); len(local) > 0 {
		d.warnings = append(d.warnings, "no second node confirms that the network reaches "+describeProbes(local))
	}
}

// run performs the drill, and prints what the client saw. A signal only skips the test of the standby: the role still returns.
func (d *drill) run(signaled context.Context) error {
	signal.Ignore(syscall.SIGPIPE) // the session may run over the address that moves
	ctx := context.WithoutCancel(signaled)
	stopClient := startClient(ctx, d.requested)
	d.Say("switching over to %s%s", d.document.Standby, d.inGroup())
	away := switchover(ctx, d.App, d.document.Standby, d.reason)
	if away == nil && signaled.Err() == nil {
		away = d.awaitMaster(ctx, d.document.Standby)
	}
	d.Say("switching back to %s", d.document.Master)
	back := d.switchBack(ctx)
	if back == nil {
		back = d.awaitMaster(ctx, d.document.Master)
	}
	if back == nil || d.awaitMaster(ctx, "") == nil {
		if status, err := d.Status(ctx); err == nil {
			d.document.MasterAfter = status.Master
		}
	}
	d.document.Targets = stopClient()
	for i, target := range d.document.Targets {
		d.Say("%s", target.describe(d.document.Client, d.requested[i].IsRemote && away == nil && back == nil && signaled.Err() == nil))
	}

	return d.conclude(ctx, signaled.Err() != nil, away, back)
}

// awaitMaster waits until a node serves as master, or any for "".
func (d *drill) awaitMaster(ctx context.Context, node levels.NodeID) error {
	limit := answerTimeout
	if len(d.config.Hooks) > 0 {
		limit = returnTimeout
	}

	return awaitService(ctx, d.App, d.plan, patience{limit, stableTime}, func(reports migration.Reports) error {
		status, err := masterStatus(ctx, d.App)
		if err != nil {
			return err
		}
		if node != "" && status.Node != node && status.Role == levels.RoleMaster {
			return finalError(fmt.Sprintf("%s has become the master in place of %s", status.Node, node))
		}
		if err = checkMaster(status); err == nil && !d.ignoresRoutes {
			err = checkRoutes(status)
		}
		if err == nil && !d.ignoresHooks {
			err = checkHooks(status, reports)
		}

		return err
	})
}

// finalError ends a wait at once, because it does not go away and clients may lack the address meanwhile.
type finalError string

func (e finalError) Error() string { return string(e) }

// checkRoutes returns a route or rule that the master cannot add.
func checkRoutes(status *levels.Status) error {
	for _, problem := range diagnose.Attention(status) {
		if names.IsInstance(problem.Unit, names.RoutesUnit) && problem.Node == status.Master {
			return errors.New(advice.Fact(problem.Text))
		}
	}

	return nil
}

// checkHooks returns a hook that has failed on the master, or still runs there. It may bring a provider's address, which no node needs to
// reach the service. If it ended after the next switchover, it would take that address from the master.
func checkHooks(status *levels.Status, reports migration.Reports) error {
	if report := reports[status.Master]; report != nil && report.RunsHook {
		return fmt.Errorf("a hook still runs on %s", status.Master)
	}
	for _, problem := range diagnose.Attention(status) {
		if problem.Kind == levels.ProblemHookFailed && problem.Node == status.Master {
			return finalError(advice.Fact(problem.Text))
		}
	}

	return nil
}

// switchBack waits out an election and a refusal, such as that of a replica which has yet to catch up. It gives up early on a lost node.
func (d *drill) switchBack(ctx context.Context) error {
	master := d.document.Master
	heardAt := time.Now()

	return cli.Poll(ctx, string(master)+" to be able to take over", cmp.Or(d.Timeout, returnTimeout), func(*cli.Wait) (bool, error) {
		status, err := d.Status(ctx)
		if err != nil {
			return false, err
		}
		if status.Node != master && !diagnose.FindNode(status.Nodes, master).Alive {
			return time.Since(heardAt) > answerTimeout, fmt.Errorf("%s does not answer", master)
		}
		heardAt = time.Now()
		switch status.Master {
		case master:
			return true, nil
		case "":
			return false, errors.New("the cluster has no master" + cli.Optional(": ", status.Why))
		}
		err = switchover(ctx, d.App, master, d.reason)
		code, _ := cli.Classify(err)

		return err == nil || code == cli.Failed, err
	})
}

// conclude sets the result. away and back are the errors of the two switchovers.
func (d *drill) conclude(ctx context.Context, isInterrupted bool, away, back error) error {
	doc := &d.document
	doc.Result = "failed"
	if away != nil {
		away = fmt.Errorf("%s has not served: %w", doc.Standby, away)
	}
	if back != nil {
		back = fmt.Errorf("the return to %s has failed: %w", doc.Master, back)
	}
	cause := cmp.Or(away, back)
	if cause == nil && d.hasFailover && !isInterrupted {
		if err := awaitFailover(ctx, d.App, d.config.Checks, nil); err != nil {
			cause = fmt.Errorf("afterwards, %s%w", noFailoverText, err)
		}
	}
	switch {
	case cause != nil:
		return d.failure(ctx, cause)
	case isInterrupted:
		doc.Result = "interrupted"

		return cli.Fail(cli.Interrupted, fmt.Errorf("interrupted; %s is the master again", doc.Master))
	default:
		doc.Result = "passed"

		return nil
	}
}

// failure adds to a cause which node is lost, and who serves now.
func (d *drill) failure(ctx context.Context, cause error) error {
	doc := &d.document
	_, hints := cli.Classify(cause)
	if errors.Is(cause, errNoListener) {
		hints = append(hints, "start that program on both nodes, or as a [[service]]", "or name the services that count: --check URL")
	}
	if status, err := d.Status(ctx); err == nil {
		lost := lists.Filter(d.plan.Nodes, func(node levels.NodeID) bool { return diagnose.IsSilent(diagnose.FindNode(status.Nodes, node)) })
		if len(lost) > 0 {
			cause = fmt.Errorf("%s no longer answers", nodeList(lost))
			hints = nil
		}
	}
	if len(hints) == 0 {
		hints = []string{"details: cssc status; cssc log"}
	}
	switch doc.MasterAfter {
	case doc.Master:
		return cli.Failedf("%w; %s serves again", cause, doc.Master).WithHints(hints...)
	case "":
		return cli.Fail(cli.Attention, fmt.Errorf("%w; it is not confirmed that any node serves", cause), hints...)
	default:
		return cli.Fail(cli.Attention, fmt.Errorf("%w; %s serves now", cause, doc.MasterAfter),
			append(hints, "to return later: cssc switchover --to "+string(doc.Master))...)
	}
}
