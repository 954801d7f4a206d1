package migrate

import (
	"cmp"
	"context"
	"encoding/json"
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
	"github.com/cssc-ha/cssc/cmd/cssc/follow"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/async"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/internal/migration"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// restartTimeout is how long a request is repeated, because an agent may restart for a new configuration.
	restartTimeout = 3 * time.Second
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
	alive, stop := context.WithCancel(ctx)
	defer stop()
	for _, node := range m.command.Plan.Nodes {
		go func() {
			for ; alive.Err() == nil; async.Sleep(alive, migration.KeepAliveInterval) {
				_ = m.request(alive, node, migration.KeepAlive) // a step finds out that the node is lost
			}
		}()
	}
	for {
		m.Reports, _ = m.inspect(ctx, m.command.Plan.Nodes)
		if signaled.Err() != nil && !m.command.IsBack {
			if m.command.Interrupt(); m.command.IsBack {
				m.failure = cli.Fail(cli.Interrupted, errors.New("interrupted"))
			}
		}
		step, outcome := m.command.Next(m.Reports)
		if outcome != migration.Unfinished {
			stop() // the agents go on by themselves

			return m.conclude(signaled, outcome, document)
		}
		if err := m.perform(ctx, step); err != nil {
			m.noteFailure(step, err)
		} else {
			m.command.Succeeded(step)
		}
	}
}

func (m *move) noteFailure(step migration.Step, err error) {
	wasBack := m.command.IsBack
	switch m.command.Failed(step); {
	case step.Action == migration.Revert, step.Action == migration.Drain:
		m.stuck = err
	case m.command.IsBack && !wasBack:
		m.failure = cli.Fail(cli.Failed, err)
		m.Say("the move has failed; returning to %s", m.Tool)
	default:
		m.stuck = err
		m.PrintWarning(err.Error())
	}
}

func (m *move) perform(ctx context.Context, step migration.Step) (err error) {
	switch step.Action { //nolint:exhaustive // all others are plain requests
	case migration.Switch:
		m.switchToHolder(ctx)
	case migration.Abandon:
		err = fmt.Errorf("%s has lost the addresses meanwhile", m.command.Plan.Holder)
		if step.Node != "" {
			err = fmt.Errorf("%s has ended on %s, but has left an address there", m.Tool, step.Node)
		}
	case migration.Drain:
		err = m.drain(ctx)
	case migration.Release:
		m.Say("letting %s stop its resources on %s", m.Tool, step.Node)
		err = m.request(ctx, step.Node, step.Action)
	case migration.Apply:
		if err = checkKept(m.command.Plan, m.before, m.Reports, m.command.Plan.Nodes...); err == nil {
			m.Say("taking over from %s on %s", m.Tool, m.command.Plan.Holder)
			err = m.applyText(ctx, m.text, &m.agreed.Generation)
		}
	case migration.Verify:
		if err = m.verify(ctx); err == nil {
			err = checkKept(m.command.Plan, m.before, m.Reports, m.command.Plan.Holder)
		}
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
	if action == migration.Begin {
		request.Plan = m.command.Plan
	}
	_, err := m.send(ctx, []levels.NodeID{node}, request)

	return err
}

// expect tells the nodes which addresses the next dry run may find on them, or none for nil. That run fails on a node that has missed it.
func (m *move) expect(ctx context.Context, plan *migration.Plan) {
	_, _ = m.send(ctx, slices.Collect(maps.Keys(m.Reports)), migration.Request{Action: migration.Expect, Tool: m.Tool, Plan: plan})
}

func (m *move) inspect(ctx context.Context, nodes []levels.NodeID) (migration.Reports, error) {
	return m.send(ctx, nodes, migration.Request{Action: migration.Inspect, Tool: m.Tool})
}

// send returns the reports of the nodes that answer, and the error of one that does not.
func (m *move) send(ctx context.Context, nodes []levels.NodeID, request migration.Request) (migration.Reports, error) {
	data, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	ctx, cancel := m.Limited(ctx, cli.OperationTimeout)
	defer cancel()
	reports := migration.Reports{}
	for _, answer := range cli.AskAll(ctx, m.App, nodes,
		func(ctx context.Context, agent *cli.Agent, node levels.NodeID) (*migration.Report, error) {
			var report migration.Report

			return &report, cli.Poll(ctx, "", restartTimeout, func(*cli.Wait) (bool, error) {
				text, err := agent.Migrate(ctx, node, data)
				if err == nil {
					err = json.Unmarshal([]byte(text), &report)
				}

				return !cli.IsTransient(err), err
			})
		}) {
		if answer.Err == nil {
			reports[answer.Node] = answer.Value
		} else {
			err = cmp.Or(err, fmt.Errorf("%s: %w", answer.Node, answer.Err))
		}
	}

	return reports, err
}

// switchToHolder spares the address a change of its node. The move also works without that.
func (m *move) switchToHolder(ctx context.Context) {
	holder := m.command.Plan.Holder
	if m.Cluster.Master == holder {
		return
	}
	m.Say("making %s the master", holder)
	if err := m.WithAgent(ctx, cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent) error {
		return follow.Step(ctx, m.Silent(), agent, dbusapi.OperationRequest{Kind: levels.OperationSwitchover, To: holder, Reason: m.reason()})
	}); err != nil {
		m.PrintWarning(fmt.Sprintf("%s cannot become the master, so the address changes its node: %v", holder, err))
	}
}

func (m *move) reason() string {
	if m.command.IsBack {
		return cmp.Or(m.flags.reason, "return to "+m.Tool)
	}

	return cmp.Or(m.flags.reason, m.name())
}

// applyText returns when the reachable nodes have loaded a text, and have started or stopped what it changes.
func (m *move) applyText(ctx context.Context, text []byte, base *uint64) error {
	applied, err := cli.Ask(ctx, m.App, cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent) (levels.ApplyResult, error) {
		return agent.ApplyConfiguration(ctx, levels.ApplyRequest{File: text, Reason: m.reason(), Base: base, Force: true})
	})
	if err != nil {
		return err
	}
	nodes, err := configure.AwaitRollout(ctx, m.App, m.Cluster, cmp.Or(applied.Generation, applied.Base))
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

	return cli.Poll(ctx, "", answerTimeout, func(*cli.Wait) (bool, error) { // a failed service may cause an election
		entry, err := cli.Ask(ctx, m.App, cli.CallTimeout, cli.AgreedEntry)
		if err == nil {
			next := text
			if now, err := config.Check(names.ConfigDir, entry.Text); err == nil && len(now.Addresses) == 0 {
				next = []byte(entry.Text)
			}
			err = m.applyText(ctx, next, &entry.Generation)
		}

		return err == nil, err
	})
}

// drain waits until no node has a resource of cssc.
func (m *move) drain(ctx context.Context) error {
	return cli.Poll(ctx, "the resources to stop", lastStopTimeout, func(*cli.Wait) (bool, error) {
		m.Reports, _ = m.inspect(ctx, m.command.Plan.Nodes)
		err := m.checkOldToolServes()

		return err == nil, err
	})
}

// verify waits until cssc has served alone for stableTime.
func (m *move) verify(ctx context.Context) error {
	return m.awaitService(ctx, answerTimeout, stableTime, func() error {
		for node, report := range m.Reports {
			if report.IsActive() {
				return fmt.Errorf("%s still runs on %s", m.Tool, node)
			}
		}
		status, err := cli.Ask(ctx, m.App, cli.CallTimeout, func(ctx context.Context, agent *cli.Agent) (*levels.Status, error) {
			own, err := agent.Status(ctx)
			if err != nil || own.Master == "" {
				return nil, cmp.Or(err, errors.New("the cluster has no master"))
			}

			return agent.NodeStatus(ctx, string(own.Master))
		})
		if err != nil {
			return err
		}
		switch verdict := diagnose.MasterVerdict(status); {
		case verdict.Failure != "":
			return errors.New(verdict.Failure)
		case verdict.Pending != "":
			return errors.New("the time ran out while waiting for " + verdict.Pending)
		default:
			return nil
		}
	})
}

// awaitService waits until each address is on one node and the probes answer, for a time without a break. It renews the reports.
func (m *move) awaitService(ctx context.Context, limit, stable time.Duration, check func() error) error {
	failedAt := time.Now()

	return cli.Poll(ctx, "the service to answer", cmp.Or(m.Timeout, limit), func(*cli.Wait) (bool, error) {
		m.Reports, _ = m.inspect(ctx, m.command.Plan.Nodes)
		err := cmp.Or(check(), checkHolders(m.command.Plan, m.Reports))
		if err == nil {
			err = checkAnswers(ctx, m.command.Plan, m.Reports)
		}
		if err != nil {
			failedAt = time.Now()
		}

		return err == nil && time.Since(failedAt) >= stable, err
	})
}

// conclude reports the outcome. After the way back it waits for the old tool, which takes its time to elect a node.
func (m *move) conclude(ctx context.Context, outcome migration.Outcome, document Document) error {
	again, line := "cssc "+m.name(), "cssc has taken over, and "+m.Tool+" is disabled"
	var problem error
	if document.Result = "moved"; outcome != migration.Moved {
		document.Result, again, line = "undone", again+" --back", m.Tool+" serves again"
		if ctx.Err() != nil {
			ctx = context.WithoutCancel(ctx) // the signal has caused the way back, or has come during it
		}
		if problem = m.awaitService(ctx, returnTimeout, 0, m.checkOldToolServes); problem != nil {
			problem, line = fmt.Errorf("it is not confirmed that %s serves: %w", m.Tool, problem), ""
		}
	}
	switch pending := m.command.Pending(m.Reports); {
	case outcome == migration.Stuck:
		document.Result, problem = "unfinished", errors.Join(fmt.Errorf("the way back is unfinished: %w", m.stuck), problem)
	case len(pending) > 0:
		document.Result, problem = "unfinished", errors.Join(fmt.Errorf("the last steps are not done on %s", cli.JoinNodes(pending)), problem)
	}
	if line != "" {
		line = m.DoneLine(line) + "\n"
	}
	if err := m.PrintResult(document, "%s", line); err != nil {
		return err
	}
	switch {
	case problem != nil && document.Result == "undone":
		return cli.Fail(cli.Attention, cli.Prefixed(m.name(), errors.Join(m.failure, problem)), "details: journalctl -u "+shell.Quote(m.Tool),
			"to let cssc serve again, disable and stop "+m.Tool+" on all nodes, and run: cssc config rollback")
	case problem != nil:
		return cli.Fail(cli.Attention, cli.Prefixed(m.name(), errors.Join(m.failure, problem)), "details: cssc status",
			"when all nodes answer, run: "+again)
	case m.failure != nil:
		code, _ := cli.Classify(m.failure)

		return cli.Fail(code, fmt.Errorf("%s: the move was undone: %w", m.name(), m.failure), "to try again: cssc "+m.name())
	default:
		return nil
	}
}

func (m *move) checkOldToolServes() error {
	for node, report := range m.Reports {
		if report.Claims {
			return fmt.Errorf("cssc still has addresses or resources on %s", node)
		}
	}

	return nil
}
