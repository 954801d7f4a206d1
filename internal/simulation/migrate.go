package simulation

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
	"github.com/cssc-ha/cssc/internal/simulation/history"
	"github.com/cssc-ha/cssc/levels"
	levelsmachine "github.com/cssc-ha/cssc/levels/machine"
)

// The times of cssc migrate.
const (
	movePoll      = 250 * time.Millisecond
	moveRetryTime = 3 * time.Second
	moveStable    = 2 * time.Second
	moveAnswer    = 15 * time.Second
	moveProof     = 20 * time.Second
)

const oldToolName = "keepalived"

var errNotMoved = errors.New("the move has not succeeded")

// move is a run of "cssc migrate keepalived". Unlike other commands, it outlasts its agent.
type move struct {
	shell

	// endsAt is when it has ended or is killed.
	endsAt  time.Duration
	command *migration.Command
	agreed  levels.ConfigEntry
}

// migrate waits for an earlier run to end. The option killed is the time after which it gets SIGKILL, and drill is --drill.
func (s shell) migrate(ctx context.Context) error {
	for s.move != nil && s.move.isAlive() {
		if !s.world.sleep(ctx, movePoll) {
			return context.Cause(ctx)
		}
	}
	m := &move{shell: s, endsAt: s.world.now() + cmp.Or(s.step.Duration("killed"), 2*commandTime)}
	s.move = m
	defer func() { m.endsAt = 0 }()
	if err := m.prepare(); err != nil {
		return err
	}
	for _, node := range m.command.Plan.Nodes {
		s.world.spawn(func() {
			for ; m.isAlive(); s.world.pass(migration.KeepAliveInterval) {
				_, _ = m.request(node, migration.KeepAlive) // a step finds out that the node is lost
			}
		})
	}
	for m.isAlive() {
		step, outcome := m.command.Next(m.inspect(m.command.Plan.Nodes))
		switch outcome {
		case migration.Unfinished:
		case migration.Moved:
			return nil
		case migration.Undone, migration.Stuck, migration.Postponed:
			if outcome == migration.Undone && s.step.Has("back") { // the nodes have not moved, which is what it has asked for
				s.typed = append(s.typed, s.step)
			}

			return fmt.Errorf("%w: outcome %d", errNotMoved, outcome)
		}
		s.world.judge.noteStep()
		err := m.perform(step)
		s.world.log("%s# migrate: %v: %v", s.process.name, step, err)
		if err != nil {
			m.command.Failed(step, m.inspect(m.command.Plan.Nodes))
		} else {
			m.command.Succeeded(step)
		}
	}

	return errKilled
}

func (m *move) isAlive() bool { return m.world.now() < m.endsAt && !m.process.isOver() }

// await repeats a try until it succeeds.
func (m *move) await(limit time.Duration, try func() error) error {
	for end := m.world.now() + limit; m.isAlive(); m.world.pass(movePoll) {
		if err := try(); err == nil || m.world.now() > end {
			return err
		}
	}

	return errKilled
}

// ask calls the present agent of the machine, and waits for one that restarts.
func (m *move) ask(call func(context.Context, shell) error) (err error) {
	return cmp.Or(m.await(moveRetryTime, func() error {
		p := m.process.machine.agent()
		if p == nil {
			return errNoAgent
		}
		ctx, cancel := context.WithTimeout(p.life, m.endsAt-m.world.now())
		defer cancel()
		err = call(ctx, shell{m.operator, p, m.step, m.order})
		if errors.Is(err, errKilled) || errors.Is(err, levels.ErrTryAgain) || errors.Is(err, levels.ErrBusy) {
			return err
		}

		return nil
	}), err)
}

func (m *move) request(node levels.NodeID, action migration.Action) (report *migration.Report, err error) {
	request := migration.Request{Action: action, Tool: oldToolName}
	if action == migration.Begin || action == migration.TestProbe {
		request.Plan = m.command.Plan
	}
	data, err := json.Marshal(request)
	if err != nil {
		return nil, err
	}
	err = m.ask(func(ctx context.Context, s shell) error {
		return s.call(func() error {
			text, err := s.process.agent.Migrate(ctx, node, string(data), requester)

			return cmp.Or(err, json.Unmarshal([]byte(text), &report))
		})
	})

	return report, err
}

func (m *move) inspect(nodes []levels.NodeID) migration.Reports {
	reports := migration.Reports{}
	for _, node := range nodes {
		if report, err := m.request(node, migration.Inspect); err == nil {
			reports[node] = report
		}
	}

	return reports
}

// readAgreed returns the settings of the agreed configuration.
func (m *move) readAgreed() (history.Settings, error) {
	var found levels.ConfigHistory
	err := m.ask(func(ctx context.Context, s shell) error {
		return s.call(func() (err error) {
			found, err = s.process.agent.ConfigHistory(ctx)

			return err
		})
	})
	if err != nil || len(found.Entries) == 0 {
		return nil, cmp.Or(err, errNoFile)
	}
	m.agreed = found.Entries[0]

	return history.SettingsOf(m.agreed.Text), nil
}

// prepare sets the command, with those checks of cssc(1) on which its safety rests.
func (m *move) prepare() error {
	now, err := m.readAgreed()
	if err != nil {
		return err
	}
	plan := &migration.Plan{Tool: oldToolName, Previous: m.agreed.Text}
	for _, name := range now.Nodes() {
		plan.Nodes = append(plan.Nodes, levels.NodeID(name))
	}
	reports := m.inspect(plan.Nodes)
	if m.command = migration.Resume(reports, plan.Nodes, now.Has("address")); m.command != nil {
		m.command.IsBack = m.command.IsBack || m.step.Has("back")
		if m.command.IsBack && now.Has("address") && history.SettingsOf(m.command.Plan.Previous)["nodes"] != now["nodes"] {
			return levels.ErrRefused
		}

		return nil
	}
	next := now.With(m.world.judge.initial.Move()...)
	for _, ip := range next.MasterAddresses() {
		plan.Addresses = append(plan.Addresses, migration.Address{IP: netip.MustParsePrefix(ip + "/24")})
	}
	if next.Has("vice_address") {
		plan.Addresses = append(plan.Addresses, migration.Address{IP: netip.MustParsePrefix(history.ViceAddress + "/24"), OfVice: true})
	}
	holders := slices.DeleteFunc(slices.Clone(plan.Nodes), func(node levels.NodeID) bool {
		return reports[node] == nil || !reports[node].Holds(plan.Addresses)
	})
	if len(reports) < len(plan.Nodes) || len(holders) != 1 || m.step.Has("back") || now.Has("address") ||
		m.world.find((*machine).hasLease) == nil {
		return levels.ErrRefused
	}
	m.command = &migration.Command{Plan: plan, MustDrill: m.step.Has("drill")}
	plan.Holder = holders[0]
	m.clearOthers(now)

	return m.dryRun()
}

// dryRun plans a move that has a script.
func (m *move) dryRun() error {
	if !m.world.judge.initial.Has("script") {
		return nil
	}
	next := history.SettingsOf(m.agreed.Text).With(m.world.judge.initial.Move()...)

	return m.ask(func(ctx context.Context, s shell) error {
		return s.call(func() error {
			request := levels.ApplyRequest{File: []byte(next.TOML()), By: requester, DryRun: true, Force: true}
			_, err := s.process.agent.ApplyConfiguration(ctx, request)

			return err
		})
	})
}

// tryScripts fails if the old tool ends during the second dry run, in which the agents run the script.
func (m *move) tryScripts() error {
	if !m.world.judge.initial.Has("script") {
		return nil
	}
	before := m.inspect(m.command.Plan.Nodes)
	err := m.dryRun()
	m.world.pass(moveStable)
	for _, node := range m.command.Plan.Nodes {
		if now, _ := m.request(node, migration.Inspect); now != nil && before[node] != nil && before[node].IsActive() && !now.IsActive() {
			return errNotMoved
		}
	}

	return err
}

// clearOthers removes the old tool from the machines outside the cluster, which the command cannot reach.
func (m *move) clearOthers(now history.Settings) {
	for _, other := range m.world.machines {
		if now.Lists(other.name) {
			continue
		}
		other.etc.startsOldTool = false
		if other.system != nil {
			other.system.oldTool = nil
		}
	}
}

func (m *move) perform(step migration.Step) error {
	switch step.Action { //nolint:exhaustive // the other actions are requests to an agent
	case migration.Switch:
		if err := m.tryScripts(); err != nil {
			return err
		}
		plan := m.command.Plan
		_ = m.switchTo(plan.Holder) // the move also works without it
		if standby, exists := m.standbyOf(plan.Holder); exists && m.world.judge.initial.Has("available") {
			_, _ = m.request(standby, migration.TestProbe) // Prove finds a failure
		}

		return nil
	case migration.Prove:
		return m.prove()
	case migration.Drill:
		return m.drill()
	case migration.Abandon:
		return errNotMoved
	case migration.Apply:
		return m.applyAndWait(m.numbered(history.SettingsOf(m.agreed.Text).With(m.world.judge.initial.Move()...)))
	case migration.Verify:
		return m.verify()
	case migration.Revert:
		return m.await(moveAnswer, func() error {
			next, err := m.readAgreed()
			if err != nil {
				return err
			}
			if next.Has("address") {
				next = m.numbered(history.SettingsOf(m.command.Plan.Previous))
			}

			return m.applyAndWait(next)
		})
	default:
		_, err := m.request(step.Node, step.Action)

		return err
	}
}

func (m *move) applyAndWait(next history.Settings) error {
	var result levels.ApplyResult
	if err := m.ask(func(ctx context.Context, s shell) (err error) {
		result, err = s.applySettings(ctx, next, levels.ApplyRequest{Base: new(m.agreed.Generation), Force: true})

		return err
	}); err != nil {
		return err
	}
	var nodes []levels.NodeRollout
	has := func(state levels.RolloutState) bool {
		return slices.ContainsFunc(nodes, func(node levels.NodeRollout) bool { return node.State == state })
	}
	err := m.await(commandTime, func() error {
		return m.ask(func(ctx context.Context, s shell) error {
			return s.call(func() (err error) {
				nodes, err = s.process.agent.Rollout(ctx, cmp.Or(result.Generation, result.Base))
				if has(levels.RolloutPending) {
					return errNotMoved
				}

				return err
			})
		})
	})
	if has(levels.RolloutFailed) && !m.command.IsBack {
		return errFailed
	}

	return err
}

// verify asks the machines in place of the ports.
func (m *move) verify() error {
	w := m.world
	failedAt := m.world.now()

	return m.await(moveAnswer, func() error {
		if w.find((*machine).runsServices) == nil || w.find((*machine).holdsByOldTool) != nil {
			failedAt = w.now()
		}
		if w.now()-failedAt < moveStable {
			return errNotMoved
		}

		return nil
	})
}

func (m *move) switchTo(node levels.NodeID) error {
	if m.world.machine(string(node)).hasLease() {
		return nil
	}
	m.dismissAll()

	return m.ask(func(ctx context.Context, s shell) error {
		return s.operate(ctx, "", levelsmachine.OperationRequested{Kind: levels.OperationSwitchover, To: node})
	})
}

func (m *move) standbyOf(master levels.NodeID) (_ levels.NodeID, exists bool) {
	return lists.Find(m.command.Plan.Nodes, func(node levels.NodeID) bool { return node != master })
}

// prove asks the master's status. A pair without "available" stands for a file that sets two_node = "hold".
func (m *move) prove() error {
	return m.await(moveProof, func() error {
		master := m.world.find((*machine).hasLease)
		if master == nil || master.agent() == nil {
			return errNotMoved
		}
		status := master.agent().agent.Status()
		if status == nil || diagnose.ShouldSurviveMasterLoss(status) && !diagnose.SurvivesMasterLoss(status) {
			return errNotMoved
		}

		return nil
	})
}

func (m *move) drill() error {
	master := m.world.find((*machine).hasLease)
	if master == nil {
		return errNotMoved
	}
	standby, exists := m.standbyOf(master.id())
	if !exists {
		return errNotMoved
	}
	away := cmp.Or(m.switchTo(standby), m.verify())
	m.world.judge.noteStep()

	return cmp.Or(away, m.switchTo(master.id()), m.verify())
}
