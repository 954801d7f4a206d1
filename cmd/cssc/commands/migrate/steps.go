package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// answerTimeout bounds the wait for the service after cssc has started it, and returnTimeout that after the old tool has.
	answerTimeout = 15 * time.Second
	returnTimeout = time.Minute
	// lastStopTimeout bounds the wait for resources that still stop after the previous configuration is loaded.
	lastStopTimeout = 3 * time.Minute
	// stableTime is how long it must answer. A script of the old tool may still be running.
	stableTime = 2 * time.Second
)

// carryOut runs the steps. Neither a signal nor the loss of the terminal ends it: the session may run over the address that moves.
func (m *move) carryOut(signaled context.Context, document Document) error {
	signal.Ignore(syscall.SIGPIPE)
	ctx := context.WithoutCancel(signaled)
	stop := keepAlive(ctx, m.App, m.command.Plan)
	defer stop()
	for {
		answered := len(m.Reports)
		m.refresh(ctx)
		if len(m.Reports) < answered { // one late answer must not undo the move
			m.refresh(ctx)
		}
		m.noteRunning()
		if signaled.Err() != nil && !m.command.IsBack {
			m.command.Interrupt()
			if m.command.IsBack {
				m.failure = cli.Fail(cli.Interrupted, errors.New("interrupted"), "to begin anew, repeat the command")
			}
		}
		step, outcome := m.command.Next(m.Reports)
		if outcome != migration.Unfinished {
			stop() // the agents go on by themselves
			if errors.Is(m.failure, errNoDrill) && len(m.command.Pending(m.Reports)) == 0 {
				return cli.Fail(cli.Failed, cli.Prefixed(m.name(), errNoDrill), "leave out --drill")
			}
			m.removeEmptyGroups(ctx, outcome)

			return m.conclude(signaled, outcome, document)
		}
		if err := m.perform(ctx, step); err != nil {
			m.noteFailure(ctx, step, err)
		} else {
			m.command.Succeeded(step)
		}
	}
}

func (m *move) noteFailure(ctx context.Context, step migration.Step, err error) {
	wasBack := m.command.IsBack
	isProof := step.Action == migration.Prove || step.Action == migration.Drill
	if isProof {
		m.refresh(ctx)
	}
	m.command.Failed(step, m.Reports)
	switch {
	case step.Action == migration.Revert, step.Action == migration.Drain:
		m.stuck = err
	case errors.Is(err, errNoDrill):
		m.failure = err
	case m.command.IsBack && !wasBack:
		_, hints := cli.Classify(err)
		m.failure = cli.Fail(cli.Failed, joinErrors(m.failure, err), hints...)
		m.Say("the move has failed; returning to %s", m.Tool)
	case isProof:
		m.failure = fmt.Errorf("%s was lost before the move was proven: %w", nodeList(m.command.Pending(m.Reports)), err)
	default:
		m.stuck = err
		m.PrintWarning(err.Error())
	}
}

func (m *move) perform(ctx context.Context, step migration.Step) (err error) {
	switch step.Action { //nolint:exhaustive // all others are plain requests
	case migration.Switch:
		if err = m.tryScripts(ctx); err != nil {
			return err
		}
		if err = m.foundGroups(ctx); err != nil {
			return err
		}
		m.switchToHolder(ctx, m.command.Plan.Group(""), m.Cluster.Master)
		if m.command.Plan.RunsServices() { // the addresses are gone before the Apply
			m.recordProbe(ctx)
		}
	case migration.Abandon:
		err = fmt.Errorf("%s has lost the addresses meanwhile", m.command.Plan.Holder)
		if step.Node != "" {
			err = fmt.Errorf("%s has ended on %s, but has left an address there", m.Tool, step.Node)
		}
	case migration.Drain:
		err = m.drain(ctx)
	case migration.Release:
		m.Say("letting %s stop its resources on %s", m.Tool, step.Node)
		if err = m.request(ctx, step.Node, step.Action); err != nil {
			err = cli.Fail(cli.Failed, err, fmt.Sprintf("if a resource cannot be stopped, crm_mon -1 on %s names it; repair it, then run there: "+
				"pcs resource cleanup", step.Node))
		}
	case migration.Apply:
		if err = checkKept(m.command.Plan, m.before, m.Reports, m.command.Plan.Nodes...); err == nil {
			m.recordProbe(ctx)
			m.Say("taking over from %s on %s", m.Tool, m.command.Plan.Holder)
			err = m.applyText(ctx, m.text, &m.agreed.Generation)
		}
	case migration.Verify:
		if err = m.verify(ctx); err == nil {
			err = checkKept(m.command.Plan, m.before, m.Reports, m.command.Plan.Holder)
		}
	case migration.Prove:
		err = m.prove(ctx)
	case migration.Drill:
		err = m.drill(ctx)
	case migration.Revert:
		err = m.revert(ctx)
	case migration.Retire:
		m.Say("stopping %s on %s", m.Tool, step.Node)
		err = m.request(ctx, step.Node, step.Action)
	default:
		err = m.request(ctx, step.Node, step.Action)
	}

	return err
}

// request sends an action to the agent of a node.
func (m *move) request(ctx context.Context, node levels.NodeID, action migration.Action) error {
	request := migration.Request{Action: action, Tool: m.Tool}
	if action == migration.Begin || action == migration.NoteUnfit {
		request.Plan = withoutSecrets(m.command.Plan)
	}
	_, err := send(ctx, m.App, []levels.NodeID{node}, request)

	return err
}

// expect tells the nodes which addresses the next dry run may find on them, or none for nil. That run fails on a node that has missed it.
func (m *move) expect(ctx context.Context, plan *migration.Plan) {
	_, _ = send(ctx, m.App, slices.Collect(maps.Keys(m.Reports)), migration.Request{Action: migration.Expect, Tool: m.Tool, Plan: plan})
}

func (m *move) inspect(ctx context.Context, nodes []levels.NodeID) (migration.Reports, error) {
	return send(ctx, m.App, nodes, migration.Request{Action: migration.Inspect, Tool: m.Tool})
}

// refresh replaces the reports. A node that does not answer has none afterwards.
func (m *move) refresh(ctx context.Context) { m.Reports, _ = m.inspect(ctx, m.command.Plan.Nodes) }

// recordProbe repeats the test of the probe while the old tool has the addresses. The agent passes a success on to the Apply, and
// Prove finds a failure.
func (m *move) recordProbe(ctx context.Context) {
	for _, own := range m.Next.WithGroups() {
		_, _, _ = m.testProbe(ctx, m.command.Plan, own)
	}
}

// switchToHolder spares the address a change of its node. The move also works without that.
func (m *move) switchToHolder(ctx context.Context, group migration.Group, master levels.NodeID) {
	holder := group.Holder
	role := "the master" + cli.Optional(" of group ", group.Name)
	if master == holder {
		return
	}
	m.Say("making %s %s", holder, role)
	if err := switchover(ctx, m.InGroup(group.Name), holder, m.reason()); err != nil {
		m.PrintWarning(fmt.Sprintf("%s cannot become %s, so the address changes its node: %v", holder, role, err))
	}
}

func (m *move) reason() string {
	if m.command.IsBack {
		return cmp.Or(m.flags.reason, "return to "+m.Tool)
	}

	return cmp.Or(m.flags.reason, m.name())
}

// applyText returns when the reachable nodes have loaded a text, and have started or stopped what it changes. It advances base.
func (m *move) applyText(ctx context.Context, text []byte, base *uint64) error {
	applied, err := cli.Ask(ctx, m.App, cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent) (levels.ApplyResult, error) {
		return agent.ApplyConfiguration(ctx, levels.ApplyRequest{File: text, Reason: m.reason(), Base: base, Force: true})
	})
	if err != nil {
		return err
	}
	*base = cmp.Or(applied.Generation, applied.Base)
	nodes, err := configure.AwaitRollout(ctx, m.App, m.Cluster, *base)
	for _, node := range nodes {
		if node.State == levels.RolloutFailed && !m.command.IsBack { // on the way back, Restore finds out whether the addresses are gone
			return fmt.Errorf("the configuration has failed on %s: %s", node.Node, node.Detail)
		}
	}

	return err
}

// revert applies the previous text. An agreed one without addresses is applied again instead, which confirms it.
func (m *move) revert(ctx context.Context) error {
	text := m.text
	if m.failure != nil {
		text = []byte(m.command.Plan.Previous)
	}

	return retry(ctx, "", answerTimeout, func() error { // a failed service may cause an election
		entry, err := cli.Ask(ctx, m.App, cli.CallTimeout, cli.AgreedEntry)
		if err != nil {
			return err
		}
		now, invalid := config.Check(names.ConfigDir, entry.Text)
		next := withEmptyGroups(string(text), now.GroupNames(), m.command.Plan)
		if invalid == nil && len(now.Merged().Addresses) == 0 {
			next = []byte(entry.Text)
		}

		return m.applyText(ctx, next, &entry.Generation)
	})
}

// drain waits until no node has a resource of cssc.
func (m *move) drain(ctx context.Context) error {
	return retry(ctx, "the resources to stop", lastStopTimeout, func() error {
		m.refresh(ctx)

		return m.checkOldToolServes()
	})
}

// conclude reports the outcome. After the way back it waits for the old tool, which takes its time to elect a node.
func (m *move) conclude(ctx context.Context, outcome migration.Outcome, document Document) error {
	again := m.again()
	line := "cssc has taken over, and " + m.Tool + " is disabled"
	var problem error
	document.Drill = m.drilled
	document.GroupDrills = m.groupDrills
	switch outcome { //nolint:exhaustive // the others follow the way back
	case migration.Moved:
		document.Result = "moved"
		document.NoFailover = m.noFailover
		if m.noFailover != "" {
			m.PrintWarning(noFailoverText + m.noFailover)
		}
	case migration.Postponed:
		line = "cssc serves, and " + m.Tool + " is stopped"
	default:
		document.Result = "undone"
		again = "cssc " + m.name() + " --back"
		line = m.Tool + " serves again"
		if ctx.Err() != nil {
			ctx = context.WithoutCancel(ctx) // the signal has caused the way back, or has come during it
		}
		if problem = m.awaitService(ctx, returnTimeout, 0, m.checkOldToolServes); problem != nil {
			problem = fmt.Errorf("it is not confirmed that %s serves: %w", m.Tool, problem)
			line = ""
		} else if outcome == migration.Undone {
			problem = m.awaitService(ctx, restartTimeout, 0, m.checkRestored)
		}
	}
	switch pending := m.command.Pending(m.Reports); {
	case outcome == migration.Stuck:
		document.Result = "unfinished"
		problem = joinErrors(fmt.Errorf("the way back is unfinished: %w", m.stuck), problem)
	case outcome == migration.Postponed:
		document.Result = "unfinished"
		problem = errors.New("the move is unfinished")
	case len(pending) > 0:
		document.Result = "unfinished"
		problem = joinErrors(fmt.Errorf("the last steps are not done on %s", cli.JoinNodes(pending)), problem)
	}
	if line != "" {
		line = m.DoneLine(line) + "\n"
	}
	if err := m.PrintResult(document, "%s", line); err != nil {
		return err
	}
	switch {
	case problem != nil && document.Result == "undone":
		hints := []string{"to let cssc serve again, disable and stop " + m.Tool + " on all nodes, and run: cssc config rollback"}
		if m.failure != nil {
			_, hints = cli.Classify(m.failure)
		}

		return cli.Fail(cli.Attention, cli.Prefixed(m.name(), joinErrors(m.failure, problem)),
			append([]string{"details: journalctl -u " + shell.Quote(m.Tool)}, hints...)...)
	case problem != nil:
		hints := []string{"details: cssc status", "when all nodes answer, run: " + again}
		if line == "" && m.command.Plan.RunsServices() {
			hints = append(hints, "if Corosync waits for a node (crm_mon -1: WITHOUT quorum), make sure that it is off, and run: pcs quorum unblock")
		}

		return cli.Fail(cli.Attention, cli.Prefixed(m.name(), joinErrors(m.failure, problem)), hints...)
	case m.failure != nil:
		code, hints := cli.Classify(m.failure)

		return cli.Fail(code, fmt.Errorf("%s: the move was undone: %w", m.name(), m.failure), hints...)
	default:
		return nil
	}
}

// again returns the command that continues this move.
func (m *move) again() string {
	line := "cssc " + m.name()
	if m.flags.acceptsLosses {
		line += " --accept-losses"
	}
	if m.command.MustDrill {
		line += " --drill"
	}

	return line
}

func (m *move) checkOldToolServes() error {
	for node, report := range m.Reports {
		if report.Claims {
			return fmt.Errorf("cssc still has addresses or resources on %s", node)
		}
		if unit, exists := lists.Find(report.Units, func(unit migration.Unit) bool { return unit.IsStopping }); exists {
			return fmt.Errorf("%s is still stopping on %s", unit.Name, node)
		}
	}

	return nil
}

// noteRunning keeps what checkRestored needs of the records, which the way back removes.
func (m *move) noteRunning() {
	for node, report := range m.Reports {
		if report.Record != nil && slices.ContainsFunc(report.Record.Found, func(unit migration.Unit) bool { return unit.IsActive }) {
			m.hasRunOn = lists.AppendNew(m.hasRunOn, node)
		}
	}
}

// checkRestored names the nodes on which the old tool has not started again, and so would not take over.
func (m *move) checkRestored() error {
	idle := lists.Filter(m.hasRunOn, func(node levels.NodeID) bool { return m.Reports[node] != nil && !m.Reports[node].IsActive() })
	if len(idle) == 0 {
		return nil
	}
	slices.Sort(idle)

	return fmt.Errorf("%s has not started on %s", m.Tool, nodeList(idle))
}

// joinErrors is errors.Join for a message of one line.
func joinErrors(first, second error) error {
	if first == nil || second == nil {
		return cmp.Or(first, second)
	}

	return fmt.Errorf("%w; %w", first, second)
}
