package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/internal/decide/agreed"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// failoverTimeout bounds the wait for a standby that can take over, apart from the time that its checks need.
	failoverTimeout = 20 * time.Second
	noFailoverText  = "the cluster would not survive the loss of its master: "
	acceptHint      = "or give up the failover with --accept-losses"
)

// errNoDrill ends a move before it has touched the old tool, also if only the trial of the scripts reveals it.
var errNoDrill = errors.New("a drill needs a second eligible node whose checks pass")

// planProof sets NoFailover and Unfit, and returns the last lines of the plan. It refuses a move whose proof is certain to fail.
// steps are those of the dry run.
func (m *move) planProof(ctx context.Context, plan *migration.Plan, steps []levels.ConfigStep) (lines []string, _ error) {
	if err := m.findUnfit(plan, steps); err != nil {
		return nil, err
	}
	for _, warning := range m.acceptOneNode(plan, steps) {
		m.warnings = append(m.warnings, levels.PlanWarning+warning)
	}
	if plan.NoFailover = m.excuseFailover(plan); plan.NoFailover == "" {
		var remedies []string
		lines, plan.NoFailover, remedies = m.foreseeFailover(ctx, plan)
		if plan.NoFailover != "" && m.hasHolderChanged(ctx, plan) {
			return nil, refuse("let it settle, and repeat the command", "%s has just moved an address", m.Tool)
		}
		if plan.NoFailover != "" && !m.flags.acceptsLosses {
			return nil, cli.Refusef("after the move, no node would take over from a lost master: %s", plan.NoFailover).
				WithHints(append(remedies, acceptHint)...)
		}
	}
	switch {
	case plan.NoFailover != "":
		lines = append(lines, levels.PlanWarning+"the move does not prove a failover: "+plan.NoFailover)
	case !m.flags.acceptsLosses:
		lines = append(lines, m.Tool+" also returns unless the cluster would survive the loss of its master")
	}
	if m.flags.drills {
		lines = append(lines, "a drill switches over and back, which interrupts clients twice; "+m.Tool+" returns if it fails")
	}

	return lines, nil
}

// hasHolderChanged reports whether the old tool has moved an address since the reports were made, which fails the test of the probe.
func (m *move) hasHolderChanged(ctx context.Context, plan *migration.Plan) bool {
	now, err := m.inspect(ctx, plan.Nodes)

	return err == nil && slices.ContainsFunc(plan.Addresses, func(a migration.Address) bool {
		return !slices.Equal(holders(plan, now, a.IP.Addr()), holders(plan, m.Reports, a.IP.Addr()))
	})
}

// findUnfit sets Unfit, and refuses a drill that would have no standby.
func (m *move) findUnfit(plan *migration.Plan, steps []levels.ConfigStep) error {
	unfit := func(name string) []levels.NodeID {
		return lists.Filter(plan.Nodes, func(node levels.NodeID) bool {
			return node != plan.Group(name).Holder && slices.ContainsFunc(steps, func(step levels.ConfigStep) bool {
				return step.Kind == agreed.StepFailedTrial(name) && slices.Contains(step.Nodes, node)
			})
		})
	}
	plan.Unfit = unfit("")
	for i := range plan.Groups {
		plan.Groups[i].Unfit = unfit(plan.Groups[i].Name)
	}
	if m.flags.drills && len(m.Next.EligibleNodes())-len(plan.AllUnfit()) < 2 {
		return cli.Fail(cli.Refused, errNoDrill, "leave out --drill")
	}

	return nil
}

// tryScripts repeats the dry run with the scripts that the first one has spared. All nodes have a record by now, so the old tool returns
// wherever a script stops it.
func (m *move) tryScripts(ctx context.Context) error {
	plan := m.command.Plan
	before := m.Reports
	if !slices.ContainsFunc(m.Next.Merged().Checks, func(check config.HealthCheck) bool { return check.Keepalived }) {
		return nil
	}
	m.Say("trying the check scripts")
	tried, err := m.planApply(ctx, m.change())
	async.Sleep(ctx, stableTime) // keepalived exits a second after its signal
	m.refresh(ctx)
	if stopped := lists.Filter(plan.Nodes, func(node levels.NodeID) bool {
		return before[node].IsActive() && m.Reports[node] != nil && !m.Reports[node].IsActive()
	}); len(stopped) > 0 {
		return cli.Failedf("%s has stopped on %s when cssc ran the check scripts", m.Tool, nodeList(stopped)).
			WithHints("find out why a script stops it; here they run beside " + m.Tool + "'s own runs, and outside its unit")
	}
	if err == nil {
		_, err = reviewApply(plan, before, tried.Steps, m.flags.force)
	}
	if err = cmp.Or(err, m.findUnfit(plan, tried.Steps)); err != nil || len(plan.AllUnfit()) == 0 {
		return err
	}
	for _, warning := range m.acceptOneNode(plan, tried.Steps) {
		m.PrintWarning(warning)
	}
	for _, node := range plan.Nodes {
		err = cmp.Or(err, m.request(ctx, node, migration.NoteUnfit))
	}

	return err
}

// isHoldingPair reports whether a configuration has neither a third voter nor another way to take over.
func isHoldingPair(c *config.Config) bool {
	const minVoters = 3

	return c.Mastership.TwoNode == config.TwoNodeHold && len(c.Voters()) < minVoters
}

// excuseFailover says why the lack of a failover would be no loss, or returns "".
func (m *move) excuseFailover(plan *migration.Plan) string {
	_, isChosen := tomltext.Scan(string(m.text)).Places["mastership.two_node"]
	switch {
	case lists.Count(plan.Nodes, func(node levels.NodeID) bool { return m.Reports[node].IsActive() }) < 2:
		return fmt.Sprintf("%s runs only on %s, so there has been none", m.Tool, plan.Holder)
	case isChosen && isHoldingPair(&m.Next):
		return `the file sets two_node = "hold", so a takeover needs an operator`
	default:
		return ""
	}
}

// foreseeFailover returns the lines for the plan, or an obstacle to a takeover that is known before the move.
func (m *move) foreseeFailover(ctx context.Context, plan *migration.Plan) (lines []string, obstacle string, remedies []string) {
	witness := []string{
		"add a witness; on a third machine, run: systemctl enable --now cssc-witness",
		"then run here: cssc witness add w=ADDRESS, and on that machine the command that this prints",
		"then repeat the move; a FILE must be imported anew: cssc import " + m.Tool,
	}
	switch {
	case !m.Next.CanFailOver():
		return nil, "only one node is eligible", []string{"set eligible = true for another [[node]]"}
	case isHoldingPair(&m.Next):
		return nil, "two nodes need a witness, or two_node in [mastership]", witness
	case m.probesVirtualMAC():
		return []string{"with a virtual MAC, the ARP probe can only be tested during the move"}, "", nil
	}
	for _, own := range m.Next.WithGroups() {
		holder, standby, err := m.testProbe(ctx, plan, own)
		switch flaw, isFlaw := errors.AsType[probeFlawError](err); {
		case isFlaw:
			return nil, fmt.Sprintf("%s does not find the address on %s: %s", standby, holder, flaw), witness
		case err != nil:
			lines = lists.AppendNew(lines, fmt.Sprintf("%s%s cannot test its ARP probe before the move", levels.PlanWarning, standby))
		case standby != "":
			lines = lists.AppendNew(lines, fmt.Sprintf("the ARP probe of %s finds the address on %s", standby, holder))
		}
	}

	return lines, "", nil
}

// probesVirtualMAC reports whether the probe must wait for the end of the standby's keepalived, whose interface has the master's MAC too.
func (m *move) probesVirtualMAC() bool {
	return m.Next.IsAvailable() && slices.ContainsFunc(m.Next.WithGroups(), func(own *config.Config) bool {
		return slices.ContainsFunc(own.ProbedAddresses(), func(a config.Address) bool { return a.MAC != "" })
	})
}

// probeFlawError is the answer of a standby whose ARP probe does not work.
type probeFlawError string

func (e probeFlawError) Error() string { return string(e) }

// testProbe lets the standby of a pair with two_node = "available" look for the addresses of a group. Without a test, standby is empty.
func (m *move) testProbe(ctx context.Context, plan *migration.Plan, own *config.Config) (holder, standby levels.NodeID, _ error) {
	holder = plan.Holder
	if own.Group != "" {
		holder = holderOf(plan, m.Reports, own.Group)
	}
	held := lists.Filter(lists.Map(own.ProbedAddresses(), planned), func(address migration.Address) bool {
		return slices.Equal(holders(plan, m.Reports, address.IP.Addr()), []levels.NodeID{holder})
	})
	standby, exists := lists.Find(plan.Nodes, func(node levels.NodeID) bool { return node != holder })
	if !m.Next.IsAvailable() || !exists || len(held) == 0 {
		return holder, "", nil
	}
	request := migration.Request{Action: migration.TestProbe, Tool: m.Tool, Plan: &migration.Plan{Addresses: held}}
	reports, err := send(ctx, m.App, []levels.NodeID{standby}, request)
	if err == nil && reports[standby].ProbeFlaw != "" {
		err = probeFlawError(reports[standby].ProbeFlaw)
	}

	return holder, standby, err
}

// monitorTime is the time in which each resource has had a monitor after that of its start, within limits.
func monitorTime(c *config.Config) (longest time.Duration) {
	const usual, limit = 10 * time.Second, 30 * time.Second // most agents recommend the usual interval
	for _, resource := range c.Merged().Resources {
		longest = max(longest, min(cmp.Or(resource.MonitorInterval, usual), limit))
	}

	return longest
}

// verify waits until cssc has served alone for stableTime and monitorTime.
func (m *move) verify(ctx context.Context) error {
	var first error // what follows it, such as an election, hides the cause
	err := m.awaitService(ctx, answerTimeout, stableTime+max(monitorTime(&m.Current), monitorTime(&m.Next)), func() error {
		for node, report := range m.Reports {
			if report.IsActive() {
				return fmt.Errorf("%s still runs on %s", m.Tool, node)
			}
		}
		if own, err := m.Status(ctx); err == nil && isStoppedEverywhere(own) {
			return finalError("a script has stopped the dummy process for " + m.Tool + " on every node")
		}

		return m.eachGroup(func(a *cli.App, _ *config.Config) error { return m.checkServes(ctx, a, &first) })
	})
	switch {
	case err != nil && first != nil:
		return first
	case errors.Is(err, errNoListener):
		return cli.Fail(cli.Failed, err, "list its service as a [[service]] of the master: what "+m.Tool+" has started ends with it",
			"or name the services that count: --check URL")
	case err != nil && !cli.HasStatus(err):
		return cli.Fail(cli.Failed, err, "what cssc has done meanwhile: cssc log")
	default:
		return err
	}
}

// checkServes returns why the master of a group does not serve, and keeps the first failure of its services.
func (m *move) checkServes(ctx context.Context, a *cli.App, first *error) error {
	status, err := masterStatus(ctx, a)
	if err != nil {
		return err
	}
	if err = checkMaster(status); cli.HasStatus(err) {
		*first = cmp.Or(*first, a.GroupError(err))
	} else if err == nil && !m.flags.acceptsLosses {
		err = checkRoutes(status)
	}

	return err
}

// isStoppedEverywhere reports whether scripts keep all nodes from serving.
func isStoppedEverywhere(status *levels.Status) bool {
	return status.Master == "" && !slices.ContainsFunc(status.Nodes, func(node levels.NodeView) bool {
		return node.Eligible && node.Problem.Kind != levels.ProblemStandInStopped
	})
}

// checkMaster returns why a master's services cannot be used. Only a failure has an exit status.
func checkMaster(status *levels.Status) error {
	switch verdict := diagnose.MasterVerdict(status); {
	case verdict.Failure != "":
		return cli.Failedf("%s", verdict.Failure).WithHints(append(verdict.Hints, "details: cssc log")...)
	case verdict.Pending != "":
		return errors.New("the time ran out while waiting for " + verdict.Pending)
	default:
		return nil
	}
}

// awaitService renews the reports before each check.
func (m *move) awaitService(ctx context.Context, limit, stable time.Duration, check func() error) error {
	return awaitService(ctx, m.App, m.command.Plan, patience{limit, stable}, func(reports migration.Reports) error {
		m.Reports = reports

		return check()
	})
}

// patience bounds a wait, and says how long the service must answer without a break.
type patience struct{ limit, stable time.Duration }

// awaitService waits until each address is on one node and the probes answer.
func awaitService(ctx context.Context, a *cli.App, plan *migration.Plan, p patience, check func(migration.Reports) error) error {
	failedAt := time.Now()
	limit := cmp.Or(a.Timeout, p.limit) + 2*max(p.stable-stableTime, 0) // a failover begins the stable time anew

	return cli.Poll(ctx, "the service to answer", limit, func(*cli.Wait) (bool, error) {
		reports, _ := inspect(ctx, a, plan)
		err := cmp.Or(check(reports), checkHolders(plan, reports))
		if _, isFinal := errors.AsType[finalError](err); isFinal {
			return true, err
		}
		if err == nil {
			err = checkAnswers(ctx, plan, reports)
		}
		if err != nil {
			failedAt = time.Now()
		}
		if err != nil || time.Since(failedAt) < p.stable {
			return false, err
		}
		err = checkPeers(ctx, a, plan, reports)

		return err == nil, err
	})
}

// prove waits until the cluster would survive the loss of its master. If that is not required, it notes why it would not.
func (m *move) prove(ctx context.Context) error {
	plan := m.command.Plan
	if plan.NoFailover != "" {
		if err := m.eachGroup(func(a *cli.App, _ *config.Config) error { return checkFailover(ctx, a, nil) }); err != nil {
			m.noFailover = err.Error()
		}

		return nil
	}
	m.Say("proving that another node can take over")
	err := m.eachGroup(func(a *cli.App, own *config.Config) error {
		return awaitFailover(ctx, a, own.Checks, plan.Group(own.Group).Unfit)
	})
	switch {
	case err == nil && len(plan.AllUnfit()) > 0:
		m.Say("a node would take over from a lost master; a check has failed on %s before the move, and does not count",
			nodeList(plan.AllUnfit()))
	case err == nil:
		m.Say("the cluster would survive the loss of its master")
	case m.flags.acceptsLosses:
		m.noFailover = err.Error()
	default:
		return cli.Failedf("%s%w", noFailoverText, err).WithHints("fix that on the node or in the file", acceptHint)
	}

	return nil
}

// awaitFailover waits until checkFailover passes. A check that fails on the standby gets the time for its verdict.
func awaitFailover(ctx context.Context, a *cli.App, checks []config.HealthCheck, unfit []levels.NodeID) error {
	var slowest time.Duration
	for _, check := range checks {
		slowest = max(slowest, time.Duration(check.Fall)*check.Interval)
	}
	limit := cmp.Or(a.Timeout, failoverTimeout+min(slowest, returnTimeout))

	return retry(ctx, "a node that can take over", limit, func() error { return checkFailover(ctx, a, unfit) })
}

// checkFailover returns why the cluster would not survive the loss of its master. The vice must agree with the master, because it knows
// its own faults first, and alone knows why its probe fails. The checks of the nodes in unfit do not count.
func checkFailover(ctx context.Context, a *cli.App, unfit []levels.NodeID) error {
	master, err := masterStatus(ctx, a)
	if err != nil {
		return err
	}
	why := whyNoFailover(master, unfit)
	if master.Vice != "" {
		vice, err := a.NodeStatus(ctx, master.Vice)
		if err != nil {
			return errors.New(cmp.Or(why, err.Error()))
		}
		if why = cmp.Or(whyNoFailover(vice, unfit), why); why == "" && !slices.Contains(unfit, vice.Node) {
			why = undecidedCheck(vice)
		}
	}
	if why != "" {
		return errors.New(why)
	}

	return nil
}

// whyNoFailover adds the faults that make a standby unfit. It removes the failing checks of the nodes in unfit from the status.
func whyNoFailover(status *levels.Status, unfit []levels.NodeID) string {
	for i := range status.Nodes {
		if node := &status.Nodes[i]; slices.Contains(unfit, node.Node) {
			node.Unproven = false
			node.Faults = lists.Filter(node.Faults, func(fault levels.Fault) bool { return fault.Kind != levels.FaultCheck })
		}
	}
	why := diagnose.WhyNoFailover(status)
	for _, node := range status.Nodes {
		if why != "" && node.Node != status.Master && node.Alive && node.Eligible && !node.IsFit() {
			why += fmt.Sprintf("; on %s, %s", node.Node, levels.DescribeFaults(node.Faults))
		}
	}

	return why
}

// undecidedCheck names a check of a standby that has not passed yet. The status names none, and ignores the minor ones.
func undecidedCheck(status *levels.Status) string {
	for _, check := range status.Checks {
		if check.State == levels.CheckUnknown && check.Kind != config.CheckPort {
			return fmt.Sprintf("check %s has not passed on %s%s", check.Name, status.Node, cli.Optional(": ", check.Output))
		}
	}

	return ""
}

// drill runs to its end in spite of a signal, as all steps after the Apply do.
func (m *move) drill(ctx context.Context) error {
	err := m.eachGroup(func(a *cli.App, own *config.Config) error {
		d := &drill{App: a, checks: m.checks, reason: m.reason(), isOfMove: true}
		if err := d.prepare(ctx, ""); err != nil {
			return err
		}
		for _, warning := range d.warnings {
			m.PrintWarning(warning)
		}
		if own.Group == "" {
			m.drilled = &d.document
		} else {
			m.groupDrills = append(m.groupDrills, &d.document)
		}

		return d.run(ctx)
	})
	if err != nil {
		return fmt.Errorf("the drill has failed: %w", err)
	}

	return nil
}
