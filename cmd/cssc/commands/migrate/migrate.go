// Package migrate has cssc import and migrate, which move a cluster from keepalived or Pacemaker, and cssc drill, with which a move
// can end.
package migrate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/configure"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/decide/migration"
	"github.com/cssc-ha/cssc/levels"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{importCommand(a), migrateCommand(a), drillCommand(a)}
}

// oldTool is what the command knows of a row of migration.Tools.
type oldTool struct {
	name string
	// review reads the tool's configuration on this node. It completes the move with what that reveals, and with the translation
	// if the command has no FILE. It may refuse the move.
	review func(ctx context.Context, m *move) error
	// reviewBack refuses the way back if the tool's configuration on this node would not serve. It may be nil.
	reviewBack func(ctx context.Context, m *move) error
}

func oldTools() []oldTool {
	return []oldTool{
		{name: "keepalived", review: reviewKeepalived, reviewBack: reviewKeepalivedBack},
		{name: "pacemaker", review: reviewPacemaker},
	}
}

type migrateFlags struct {
	isDryRun, isBack, yes, force, acceptsLosses, drills bool
	reason                                              string
	checks                                              []string
}

// move is one run of cssc migrate.
type move struct {
	*cli.App
	facts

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
	// hasRunOn are the nodes on which the old tool was active before the move.
	hasRunOn []levels.NodeID
	// checks are the values of --check.
	checks []migration.Probe
	// noFailover is why the cluster would not survive the loss of its master, if that is accepted. drilled is the result of --drill.
	noFailover  string
	drilled     *DrillDocument
	groupDrills []*DrillDocument
	// failure is why the command has turned back or is postponed, and stuck why that has failed.
	failure, stuck error
}

func migrateCommand(a *cli.App) *cobra.Command {
	return cli.GroupCommand("migrate", "Take the addresses over from another tool, or give them back",
		lists.Map(oldTools(), func(tool oldTool) *cobra.Command { return migrateToolCommand(a, tool) })...)
}

func migrateToolCommand(a *cli.App, tool oldTool) *cobra.Command {
	var flags migrateFlags
	cmd := &cobra.Command{
		Use:   tool.name + " [FILE]",
		Short: "Take the addresses over from " + tool.name + ", and disable it on all nodes",
		Long: "Check all nodes, apply FILE as cssc apply does, and take its addresses over from the running " +
			tool.name + ". Without FILE, translate the configuration as cssc import does. If the service " +
			"does not answer afterwards, or no other node could take over, " + tool.name + " returns. After an interruption, " +
			"run the command again on any node: it finishes or undoes the move.",
		Example: "  cssc migrate " + tool.name + " cluster.toml --dry-run\n  cssc migrate " + tool.name + " --back",

		ValidArgsFunction: cli.CompleteConfiguration(),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			m := &move{App: a.InGroup(""), tool: tool, flags: flags, Tool: tool.name, IsForced: flags.force}
			if flags.drills && flags.isBack {
				return cli.Misuse(cmd, "--drill cannot be combined with --back")
			}
			if len(args) > 0 {
				m.source = args[0]
				if m.text, err = cli.UntilDone(cmd.Context(), func() ([]byte, error) { return configure.ReadFile(a.In, args[0]) }); err != nil {
					return configure.BeforeChange(err)
				}
			}

			return m.run(cmd.Context())
		},
	}
	cmd.Flags().BoolVar(&flags.isBack, "back", false, "return to "+tool.name+", and to the configuration before the move or FILE")
	addCheckFlag(cmd, &flags.checks)
	cmd.Flags().BoolVar(&flags.drills, "drill", false, "also switch over and back, and undo the move if that fails")
	cmd.Flags().BoolVar(&flags.acceptsLosses, "accept-losses", false, "proceed even if failover or a part of the old configuration is lost")
	cmd.Flags().BoolVar(&flags.force, "force", false, "proceed even if a check fails, an address is in use, or --back is refused")
	cli.AddDryRunFlag(cmd, &flags.isDryRun)
	cli.AddReasonFlag(cmd, &flags.reason)
	cli.AddYesFlag(cmd, &flags.yes)

	return cmd
}

func (m *move) name() string { return "migrate " + m.Tool }

// change returns the application of the file to the agreed configuration.
func (m *move) change() configure.Change {
	return configure.Change{Action: "apply", Source: m.source, Text: m.text, Base: &m.agreed.Generation}
}

func (m *move) run(ctx context.Context) error {
	plan, err := m.prepare(ctx)
	if err != nil {
		return configure.BeforeChange(cli.Prefixed(m.name(), err))
	}
	document := Document{Tool: m.Tool, Plan: plan, Result: "planned"}
	switch {
	case len(plan) == 0:
		document.Result = "moved"
		if m.flags.drills {
			m.PrintWarning("the move has ended earlier, so there is no drill; run: cssc drill")
		}

		return m.PrintResult(document, "no changes: cssc has already taken over from %s\n", m.Tool)
	case m.flags.isDryRun:
		return m.PrintResult(document, "%s", m.PlanText("", plan))
	}
	m.PrintUnasked(m.flags.yes, plan)
	if err := m.ConfirmPlan(ctx, m.flags.yes, m.name(), plan); err != nil {
		return err
	}

	return m.carryOut(ctx, document)
}

// prepare sets the command and returns its plan, which is empty if nothing is left to do. It changes nothing.
func (m *move) prepare(ctx context.Context) (plan []string, err error) {
	if m.checks, err = parseProbes(m.flags.checks); err != nil {
		return nil, err
	}
	if m.Cluster, err = m.Status(ctx); err != nil {
		return nil, err
	}
	if m.agreed, err = cli.Ask(ctx, m.App, cli.CallTimeout, cli.AgreedEntry); err != nil {
		return nil, err
	}
	if m.Current, err = config.Check(names.ConfigDir, m.agreed.Text); err != nil {
		return nil, fmt.Errorf("read the agreed configuration: %w", err)
	}
	var missing error
	if m.Reports, missing = m.inspect(ctx, listedNodes(m.Cluster)); m.Reports[m.Cluster.Node] == nil {
		return nil, missing
	}
	m.command = migration.Resume(m.Reports, listedNodes(m.Cluster), len(m.Current.Merged().Addresses) > 0)
	switch {
	case m.command != nil:
		return m.prepareResumed(ctx)
	case cli.IsAny(missing, context.DeadlineExceeded, dbusapi.ErrTimeout):
		return nil, cli.Fail(cli.Unreachable, missing, "all nodes must answer; see: cssc node list")
	case missing != nil:
		return nil, missing
	case m.flags.isBack:
		return nil, cli.Refusef("no node has a record of a move, so there is nothing to undo")
	default:
		return m.prepareMove(ctx)
	}
}

func (m *move) prepareMove(ctx context.Context) (lines []string, err error) {
	if err := m.tool.review(ctx, m); err != nil {
		return nil, err
	}
	change := m.change()
	if m.Next, err = config.Check(names.ConfigDir, string(m.text)); err != nil {
		return nil, change.Refusal(cli.Fail(cli.Refused, err))
	}
	plan, err := newPlan(&m.facts)
	if err != nil {
		return nil, err
	}
	m.expect(ctx, plan)
	applied, err := m.planApply(ctx, change)
	m.expect(context.WithoutCancel(ctx), nil)
	if err = cmp.Or(err, configure.CheckHandEdits(applied)); err != nil {
		return nil, err
	}
	if lines, err = reviewApply(plan, m.Reports, applied.Steps, m.flags.force); err != nil {
		return nil, err
	}
	plan.Previous = m.agreed.Text
	plan.Probes = m.checks
	if len(m.checks) == 0 {
		plan.Probes = findProbes(ctx, plan, m.Reports)
	} else if err := checkAnswers(ctx, plan, m.Reports); err != nil {
		return nil, cli.Refusef("before the move, %w", err)
	}
	markRemote(plan.Probes, askPeers(ctx, m.App, plan, m.Reports))
	proof, err := m.planProof(ctx, plan, applied.Steps)
	if err != nil {
		return nil, err
	}
	m.command = &migration.Command{Plan: plan, MustDrill: m.flags.drills}
	if !m.flags.acceptsLosses {
		m.before = m.Reports
	}
	for _, note := range configure.NetworkNotes(ctx, m.App, m.Cluster, &m.Next) {
		proof = append(proof, "note: after the move, "+note)
	}

	return slices.Concat(describe(&m.facts, plan, lines), proof, m.warnings), ctx.Err()
}

// prepareResumed plans the rest of an earlier move, or its way back.
func (m *move) prepareResumed(ctx context.Context) ([]string, error) {
	plan := m.command.Plan
	if plan.Tool != m.Tool {
		return nil, cli.Refusef("this cluster has moved from %s", plan.Tool)
	}
	if !m.flags.isBack && !m.command.IsBack {
		return m.prepareRest(plan), nil
	}
	m.command.IsBack = true
	if !m.flags.isBack {
		m.failure = cli.Failedf("an earlier command did not finish").WithHints("to begin anew, repeat the command")
	}
	if !m.flags.isBack || m.text == nil {
		m.text = []byte(plan.Previous)
		m.source = "the configuration before the move"
	}
	var applied levels.ConfigPlan
	if len(m.Current.Merged().Addresses) > 0 {
		change := configure.Change{Action: "apply", Source: m.source, Text: withEmptyGroups(string(m.text), m.Current.GroupNames(), plan)}
		back, err := config.Check(names.ConfigDir, string(m.text))
		if err == nil && (len(back.Merged().Addresses) > 0 || !slices.Equal(nodeNames(&back), nodeNames(&m.Current))) {
			return nil, cli.Refusef("%s has addresses, or other nodes than the cluster", m.source).
				WithHints("save the output of cssc config show, remove its addresses and services, and run: cssc " + m.name() + " --back FILE")
		}
		applied, err = m.planApply(ctx, change)
		if err = cmp.Or(err, m.checkWayBack(ctx)); err != nil {
			return nil, err
		}
	}

	return append([]string{"the move is undone"}, describeBack(plan, m.Reports, applied)...), nil
}

// prepareRest returns nil if the move is complete.
func (m *move) prepareRest(plan *migration.Plan) []string {
	if _, outcome := m.command.Next(m.Reports); outcome == migration.Moved && len(m.command.Pending(m.Reports)) == 0 {
		for _, warning := range revived(plan, m.Reports) {
			m.PrintWarning(warning)
		}

		return nil
	}
	m.command.MustDrill = m.flags.drills && !m.command.IsProven()
	if len(m.checks) > 0 {
		plan.Probes = m.checks
	}

	return []string{"an earlier move is unfinished: it is completed if its proof passes, and otherwise " + m.Tool + " returns"}
}

// checkWayBack refuses to remove the addresses if the old tool would not take them.
func (m *move) checkWayBack(ctx context.Context) error {
	if m.flags.force {
		return nil
	}
	if err := checkInstalled(m.command.Plan, m.Reports); err != nil || m.tool.reviewBack == nil {
		return err
	}

	return m.tool.reviewBack(ctx, m)
}

// planApply lets all nodes check a text. The request is forced, because the addresses are in use.
func (m *move) planApply(ctx context.Context, change configure.Change) (levels.ConfigPlan, error) {
	plan, err := cli.Ask(ctx, m.App, cli.OperationTimeout, func(ctx context.Context, agent *cli.Agent) (levels.ConfigPlan, error) {
		return agent.PlanConfiguration(ctx, levels.ApplyRequest{File: change.Text, DryRun: true, Base: change.Base, Force: true})
	})
	if err != nil {
		return plan, change.Refusal(err)
	}

	return plan, nil
}

// Document is the output of cssc migrate.
type Document struct {
	Tool string   `json:"tool"`
	Plan []string `json:"plan"`
	// Result is "planned", "moved", "undone" or "unfinished".
	Result string `json:"result"`
	// NoFailover says why the cluster would not survive the loss of its master after a move that has succeeded.
	NoFailover string         `json:"no_failover,omitempty"`
	Drill      *DrillDocument `json:"drill,omitempty"`
	// GroupDrills are those of the named groups.
	GroupDrills []*DrillDocument `json:"group_drills,omitempty"`
}
