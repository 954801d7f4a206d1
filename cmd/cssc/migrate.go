package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/migrate"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/migration"
	"github.com/cssc-ha/cssc/levels"
)

// oldTool is what the command knows of a row of migration.Tools.
type oldTool struct {
	name string
	// review reads the tool's configuration on this node. It completes the move with what that reveals, and with the translation
	// if the command has no FILE. It may refuse the move.
	review func(ctx context.Context, m *move) error
	// reviewBack refuses the way back if the tool's configuration on this node would not serve. It may be nil.
	reviewBack func(ctx context.Context, m *move) error
}

func (a *app) oldTools() []oldTool {
	return []oldTool{
		{name: "keepalived", review: reviewKeepalived, reviewBack: reviewKeepalivedBack},
		{name: "pacemaker", review: reviewPacemaker},
	}
}

type migrateFlags struct {
	isDryRun, isBack, yes, force, acceptsLosses bool
	reason                                      string
	checks                                      []string
}

// move is one run of cssc migrate.
type move struct {
	*app
	migrate.Facts

	tool  oldTool
	flags migrateFlags
	// text is FILE or the translation, and source names it in messages.
	text   []byte
	source string
	// warnings are those of the tool's review.
	warnings []string
	// agreed is the configuration at the start of the command.
	agreed  levels.ConfigEntry
	command *migration.Command
	// before has the reports from which a new move was planned, unless its losses are accepted.
	before migration.Reports
	// failure is why the command has turned back, and stuck why that has failed.
	failure, stuck error
}

func (a *app) migrateCommand() *cobra.Command {
	return groupCommand("migrate", "Take the addresses over from another tool, or give them back",
		cli.Map(a.oldTools(), a.migrateToolCommand)...)
}

func (a *app) migrateToolCommand(tool oldTool) *cobra.Command {
	var flags migrateFlags
	cmd := &cobra.Command{
		Use:   tool.name + " [FILE]",
		Short: "Take the addresses over from " + tool.name + ", and disable it on all nodes",
		Long: "Check all nodes, apply FILE as cssc apply does, and take its addresses over from the running\n" +
			tool.name + ". Without FILE, translate this node's configuration as cssc import does. If the service\n" +
			"does not answer afterwards, " + tool.name + " returns. After an interruption, run the command again on\n" +
			"any node: it finishes or undoes the move.",
		Example: "  cssc migrate " + tool.name + " cluster.toml --dry-run\n  cssc migrate " + tool.name + " --back",
		Args:    arguments(0, "FILE"),

		ValidArgsFunction: completeConfiguration(),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			m := &move{app: a, tool: tool, flags: flags, Facts: migrate.Facts{Tool: tool.name}}
			if len(args) > 0 {
				m.source = args[0]
				if m.text, err = untilDone(cmd.Context(), func() ([]byte, error) { return readApplied(a.in, args[0]) }); err != nil {
					return beforeChange(err)
				}
			}

			return m.run(cmd.Context())
		},
	}
	cmd.Flags().BoolVar(&flags.isBack, "back", false, "return to "+tool.name+", and to the configuration before the move or FILE")
	cmd.Flags().StringArrayVar(&flags.checks, "check", nil, "require this `URL` to answer, in place of the open TCP ports; may be repeated")
	cmd.Flags().BoolVar(&flags.acceptsLosses, "accept-losses", false, "proceed even if a part of the old configuration is lost")
	cmd.Flags().BoolVar(&flags.force, "force", false, "proceed even if a check fails, an address is in use, or --back is refused")
	cmd.Flags().BoolVar(&flags.isDryRun, "dry-run", false, "print the plan and do nothing")
	noCompletion(cmd, "check")
	addReasonFlag(cmd, &flags.reason)
	addYesFlag(cmd, &flags.yes)

	return cmd
}

func (m *move) name() string { return "migrate " + m.Tool }

func (m *move) run(ctx context.Context) error {
	plan, err := m.prepare(ctx)
	if err != nil {
		return beforeChange(m.prefixed(err))
	}
	document := migrateDocument{Tool: m.Tool, Plan: plan, Result: "planned"}
	switch {
	case len(plan) == 0:
		document.Result = "moved"

		return m.printResult(document, "no changes: cssc has already taken over from %s\n", m.Tool)
	case m.flags.isDryRun:
		return m.printResult(document, "%s", m.planText("", plan))
	case !m.asksFirst(m.flags.yes) && !m.asJSON:
		m.printf("%s", m.planText("", plan))
	}
	if err := m.confirmPlan(ctx, m.flags.yes, m.name(), plan); err != nil {
		return err
	}

	return m.carryOut(ctx, document)
}

// prefixed names the command in an error, and keeps its exit status and hints.
func (m *move) prefixed(err error) error {
	code, hints := cli.Classify(err)

	return cli.Fail(code, cli.Prefixed(m.name(), err), hints...)
}

// prepare sets the command and returns its plan, which is empty if nothing is left to do. It changes nothing.
func (m *move) prepare(ctx context.Context) (plan []string, err error) {
	var probes []migration.Probe
	for _, text := range m.flags.checks {
		probe, err := migrate.ParseProbe(text)
		if err != nil {
			return nil, err
		}
		probes = append(probes, probe)
	}
	if m.Status, err = m.status(ctx); err != nil {
		return nil, err
	}
	if m.agreed, err = ask(ctx, m.app, callTimeout, agreedEntry); err != nil {
		return nil, err
	}
	if m.Now, err = config.Check(m.machine.ConfigDir, m.agreed.Text); err != nil {
		return nil, fmt.Errorf("read the agreed configuration: %w", err)
	}
	var missing error
	if m.Reports, missing = m.inspect(ctx, migrate.Nodes(m.Status)); m.Reports[m.Status.Node] == nil {
		return nil, missing
	}
	m.command = migration.Resume(m.Reports, len(m.Now.Addresses) > 0)
	switch {
	case m.command != nil:
		return m.prepareResumed(ctx)
	case errors.Is(missing, context.DeadlineExceeded), errors.Is(missing, dbusapi.ErrTimeout):
		return nil, cli.Fail(cli.Unreachable, missing, "all nodes must answer; see: cssc node list")
	case missing != nil:
		return nil, missing
	case m.flags.isBack:
		return nil, cli.Fail(cli.Refused, errors.New("no node has a record of a move, so there is nothing to undo"))
	default:
		return m.prepareMove(ctx, probes)
	}
}

func (m *move) prepareMove(ctx context.Context, probes []migration.Probe) (lines []string, err error) {
	if err := m.tool.review(ctx, m); err != nil {
		return nil, err
	}
	change := configChange{action: "apply", source: m.source, text: m.text, base: &m.agreed.Generation}
	if m.Next, err = config.Check(m.machine.ConfigDir, string(m.text)); err != nil {
		return nil, change.refusal(cli.Fail(cli.Refused, err))
	}
	plan, err := migrate.NewPlan(&m.Facts)
	if err != nil {
		return nil, err
	}
	m.expect(ctx, plan)
	applied, err := m.planApply(ctx, change)
	m.expect(context.WithoutCancel(ctx), nil)
	if err = cmp.Or(err, checkHandEdits(applied)); err != nil {
		return nil, err
	}
	if lines, err = migrate.ReviewApply(plan, m.Reports, applied.Steps, m.flags.force); err != nil {
		return nil, err
	}
	if plan.Previous, plan.Probes = m.agreed.Text, probes; len(probes) == 0 {
		plan.Probes = migrate.FindProbes(ctx, plan, m.Reports)
	} else if err := migrate.CheckAnswers(ctx, plan, m.Reports); err != nil {
		return nil, cli.Fail(cli.Refused, fmt.Errorf("before the move, %w", err))
	}
	if m.command = (&migration.Command{Plan: plan}); !m.flags.acceptsLosses {
		m.before = m.Reports
	}

	return append(migrate.Describe(&m.Facts, plan, lines), m.warnings...), ctx.Err()
}

// prepareResumed plans the rest of an earlier move, or its way back.
func (m *move) prepareResumed(ctx context.Context) ([]string, error) {
	plan := m.command.Plan
	if plan.Tool != m.Tool {
		return nil, cli.Fail(cli.Refused, fmt.Errorf("this cluster has moved from %s", plan.Tool))
	}
	if !m.flags.isBack && !m.command.IsBack {
		if _, outcome := m.command.Next(m.Reports); outcome == migration.Moved && len(m.command.Pending(m.Reports)) == 0 {
			for _, warning := range migrate.Revived(plan, m.Reports) {
				m.printWarning(warning)
			}

			return nil, nil
		}

		return []string{"an earlier move is unfinished: it is completed if the service answers, and otherwise " + m.Tool + " returns"}, nil
	}
	if m.command.IsBack = true; !m.flags.isBack {
		m.failure = errors.New("an earlier command did not finish")
	}
	if !m.flags.isBack || m.text == nil {
		m.text, m.source = []byte(plan.Previous), "the configuration before the move"
	}
	var lines []string
	if len(m.Now.Addresses) > 0 {
		change := configChange{action: "apply", source: m.source, text: m.text}
		back, err := config.Check(m.machine.ConfigDir, string(m.text))
		if err == nil && (len(back.Addresses) > 0 || !slices.Equal(migrate.NodeNames(&back), migrate.NodeNames(&m.Now))) {
			return nil, cli.Fail(cli.Refused, fmt.Errorf("%s has addresses, or other nodes than the cluster", m.source),
				"save the output of cssc config show, remove its addresses and services, and run: cssc "+m.name()+" --back FILE")
		}
		applied, err := m.planApply(ctx, change)
		if err = cmp.Or(err, m.checkWayBack(ctx)); err != nil {
			return nil, err
		}
		lines = applied.Lines()
	}

	return append([]string{"the move is undone"}, migrate.DescribeBack(plan, m.Reports, lines)...), nil
}

// checkWayBack refuses to remove the addresses if the old tool would not take them.
func (m *move) checkWayBack(ctx context.Context) error {
	if m.flags.force {
		return nil
	}
	if err := migrate.CheckInstalled(m.command.Plan, m.Reports); err != nil || m.tool.reviewBack == nil {
		return err
	}

	return m.tool.reviewBack(ctx, m)
}

// planApply lets all nodes check a text. The request is forced, because the addresses are in use.
func (m *move) planApply(ctx context.Context, change configChange) (levels.ConfigPlan, error) {
	plan, err := ask(ctx, m.app, operationTimeout, func(ctx context.Context, agent *connection) (levels.ConfigPlan, error) {
		return agent.PlanConfiguration(ctx, levels.ApplyRequest{File: change.text, DryRun: true, Base: change.base, Force: true})
	})
	if err != nil {
		return plan, change.refusal(err)
	}

	return plan, nil
}
