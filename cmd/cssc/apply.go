package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/edit"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/internal/tomltext"
	"github.com/cssc-ha/cssc/levels"
)

// applyTimeout limits the wait until every reachable node has the file and its vote.
const applyTimeout = 2*time.Minute + levels.ReloadTimeout

const noChanges = "no changes: the cluster already has this configuration\n"

// beforeChange rewords an interruption that has come before the request.
func beforeChange(err error) error {
	if errors.Is(err, context.Canceled) {
		return cli.Fail(cli.Interrupted, errors.New("interrupted; nothing was changed"))
	}

	return err
}

// configChange is a text to apply.
type configChange struct {
	// action is "apply" or "rollback". source names the text in messages.
	action, source string
	text           []byte
	// base, unless nil, is the generation that the text is derived from.
	base *uint64
	// isEdit means that a command has made the text, so that the user cannot look up a position in it.
	isEdit bool
	// isQuiet means that even the plain output has no steps.
	isQuiet bool
}

func (a *app) applyCommand() *cobra.Command {
	var (
		flags operationFlags
		base  *uint64
	)
	cmd := &cobra.Command{
		Use:   "apply FILE",
		Short: "Replace the configuration on every node; this also adds, removes and changes nodes",
		Long: "Check FILE, show what it changes, and install it as /etc/cssc/cssc.toml on every node. If any\n" +
			"node rejects it, nothing changes. It needs a majority of the voters, but no master. An absent\n" +
			"node fetches it when it returns. Each node keeps its own [local] table and its files in\n" +
			"/etc/cssc/conf.d. The plan warns of changes that stop a service or move a role.",
		Example: "  cssc apply --dry-run cssc.toml\n" +
			"  cssc apply cssc.toml --reason 'n4 is new'",
		Args: arguments(1, "FILE"),

		ValidArgsFunction: completeConfiguration(),
		RunE: func(cmd *cobra.Command, args []string) error {
			wait := cli.BeginWait(cmd.Context(), "the end of the input "+args[0])
			text, err := readApplied(a.in, args[0])
			wait.End()
			if err != nil {
				return err
			}
			change := configChange{action: "apply", source: args[0], text: text, base: base}

			return a.withAgent(cmd.Context(), operationTimeout, func(ctx context.Context, agent *connection) error {
				return a.apply(ctx, agent, change, flags)
			})
		},
	}
	flags.add(cmd, false)
	addYesFlag(cmd, &flags.yes)
	addForceCheckFlag(cmd, &flags.force)
	a.addBaseFlag(cmd, &base)

	return cmd
}

// addBaseFlag adds --base. Without it, base stays nil.
func (a *app) addBaseFlag(cmd *cobra.Command, base **uint64) {
	value := cmd.Flags().Uint64("base", 0, "refuse unless the agreed configuration is still this `GENERATION`")
	setCompletion(cmd, "base", a.completeGeneration)
	cmd.PreRun = func(cmd *cobra.Command, _ []string) {
		if cmd.Flags().Changed("base") {
			*base = value
		}
	}
}

func addForceCheckFlag(cmd *cobra.Command, force *bool) {
	cmd.Flags().BoolVar(force, "force", false,
		"proceed even if a new or changed check fails, a new address is in use, or a removal leaves the master without a successor")
}

// readApplied reads a file, or standard input for "-".
func readApplied(in io.Reader, path string) ([]byte, error) {
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, cli.Fail(cli.Usage, fmt.Errorf("apply: %w", err))
		}
		defer func() { _ = file.Close() }()
		in = file
	}
	data, err := io.ReadAll(io.LimitReader(in, dbusapi.MaxFile+1))
	switch {
	case err != nil:
		return nil, cli.Fail(cli.Usage, fmt.Errorf("apply: %w", err))
	case len(data) > dbusapi.MaxFile:
		return nil, cli.Fail(cli.Refused, fmt.Errorf("apply %s: the file is larger than %d bytes", path, dbusapi.MaxFile))
	case len(strings.TrimSpace(string(data))) == 0:
		return nil, cli.Fail(cli.Refused, fmt.Errorf("apply %s: the file is empty", path))
	}
	text, err := config.Normalize(data)
	if err != nil {
		return nil, cli.Fail(cli.Refused, fmt.Errorf("apply %s: %w", path, err))
	}

	return []byte(text), nil
}

// plannedChange is a change that all reachable nodes have checked.
type plannedChange struct {
	configChange

	request levels.ApplyRequest
	plan    levels.ConfigPlan
	// leaving are the running nodes that must stop before the change.
	leaving  []levels.NodeID
	follower rolloutFollower
}

// apply shows the plan of a change, requests it for the generation of that plan, and follows it.
func (a *app) apply(ctx context.Context, agent *connection, change configChange, flags operationFlags) error {
	before, err := agent.Status(ctx)
	if err != nil {
		return err
	}
	planned, err := a.planChange(ctx, agent, change, flags, before)
	if err != nil {
		return beforeChange(err)
	}
	if len(planned.plan.Steps) > 0 {
		for _, warning := range edit.VoterWarnings(before, listedVoters(string(change.text), edit.ReadDropIns(names.ConfigDir))) {
			planned.plan.Steps = append(planned.plan.Steps, levels.ConfigStep{Text: levels.PlanWarning + warning})
		}
	}
	if len(planned.plan.Steps) > 0 && !flags.force && !flags.dryRun && !planned.follower.isOldAgent {
		base, err := agreedEntry(ctx, agent)
		if err != nil {
			return err
		}
		planned.follower.subjects = edit.NewlyChecked(base.Text, string(change.text))
	}

	return a.carryOut(ctx, agent, planned, flags)
}

// listedVoters returns the nodes to which a text or conf.d gives a vote.
func listedVoters(text string, dropIns []edit.DropIn) (voters []levels.NodeID) {
	if document, err := tomltext.Parse(text); err == nil {
		voters = edit.Voters(document)
	}
	for _, file := range dropIns {
		voters = append(voters, edit.Voters(file.Text)...)
	}

	return voters
}

// planChange asks for the plan of a change.
func (a *app) planChange(ctx context.Context, agent *connection, change configChange, flags operationFlags, before *levels.Status,
) (*plannedChange, error) {
	p := &plannedChange{configChange: change, follower: rolloutFollower{app: a, action: change.action, before: before}}
	p.follower.isQuiet = change.isQuiet || a.isBrief()
	p.request = levels.ApplyRequest{File: change.text, Reason: flags.reason, DryRun: true, Base: change.base, Force: flags.force}
	var err error
	if p.plan, err = agent.PlanConfiguration(ctx, p.request); errors.Is(err, dbusapi.ErrUnknownCall) {
		err = p.planWithOldAgent(ctx, agent)
	} else {
		p.leaving = p.plan.Nodes(levels.ConfigStepStop)
	}
	if err != nil {
		return nil, change.refusal(err)
	}
	if !p.follower.isOldAgent {
		p.request.Base = &p.plan.Base
	}

	return p, nil
}

// carryOut shows a plan, and without --dry-run makes the change and follows it.
func (a *app) carryOut(ctx context.Context, agent *connection, p *plannedChange, flags operationFlags) error {
	document := applyDocument{Action: p.action, Plan: p.plan.Lines(), Base: p.plan.Base, Generation: p.plan.Base}
	if document.Changed = len(document.Plan) > 0; flags.dryRun {
		return a.showApplied(document)
	}
	if !document.Changed {
		return p.follower.reportUnchanged(ctx, document, flags.noWait)
	}
	if !a.asksFirst(flags.yes) && !a.asJSON {
		a.printf("%s", a.planText("", a.shownSteps(p)))
	}
	if err := a.confirmPlan(ctx, flags.yes, p.action+" "+p.source, document.Plan); err != nil {
		return err
	}
	applied, err := a.commit(ctx, agent, p)
	if err != nil {
		return err
	}
	document.Generation = cmp.Or(applied.Generation, document.Generation)
	document.Changed = p.follower.isOldAgent || len(applied.Plan) > 0
	document.Plan = withWarnings(applied.Plan, document.Plan)

	return p.follower.report(ctx, document, flags.noWait)
}

// shownSteps returns the lines of a plan that is carried out without a question. The user of an edit knows what it changes.
func (a *app) shownSteps(p *plannedChange) (lines []string) {
	for _, step := range p.plan.Steps {
		if !a.isBrief() && !p.isQuiet || step.IsWarning() && step.Kind != levels.ConfigStepTrial {
			lines = append(lines, step.Text)
		}
	}

	return lines
}

// commit stops the nodes that the change removes, and sends the request. A request without a base is for an agent of version 0.2.
func (a *app) commit(ctx context.Context, agent *connection, p *plannedChange) (applied levels.ApplyResult, err error) {
	change, request, removed := p.configChange, p.request, p.leaving
	if self := p.follower.before.Node; slices.Contains(removed, self) {
		return applied, cli.Fail(cli.Refused, fmt.Errorf("apply: the file does not list this node, %s", self),
			"run cssc apply on a node that the file lists")
	}
	if len(removed) > 0 && request.Base != nil { // a plan that has become stale at the prompt must not stop a node
		if _, err = agent.ApplyConfiguration(ctx, request); err != nil {
			return applied, change.refusal(err)
		}
	}
	if err = a.stopRemoved(ctx, agent, removed, request.Reason); err != nil {
		return applied, err
	}
	if request.DryRun = false; request.Base == nil {
		applied.Plan, err = agent.Apply(ctx, request)
	} else {
		applied, err = agent.ApplyConfiguration(ctx, request)
	}
	switch {
	case err == nil:
		return applied, nil
	case cli.IsAny(err, dbusapi.ErrTimeout, dbusapi.ErrNoBus, context.DeadlineExceeded):
		code, _ := cli.Classify(err)

		return applied, cli.Fail(code, fmt.Errorf("%s %s: the outcome is unknown: %w", change.action, change.source, err),
			"see whether the cluster has taken it: cssc config history")
	case len(removed) > 0:
		return applied, change.refusal(err, "this command has shut down "+joinNodes(removed)+"; to undo that, run there: cssc start")
	default:
		return applied, change.refusal(err)
	}
}

// withWarnings adds the warnings that only the dry run has found to a plan.
func withWarnings(plan, dryRun []string) []string {
	for _, line := range dryRun {
		if strings.HasPrefix(line, levels.PlanWarning) && !slices.Contains(plan, line) {
			plan = append(plan, line)
		}
	}

	return plan
}

// refusal replaces the path of the installed file in the agent's error with the name of the applied text.
func (c configChange) refusal(err error, moreHints ...string) error {
	code, hints := cli.Classify(err)
	text := strings.ReplaceAll(err.Error(), names.ConfigFile+":", c.source+":")
	if c.isEdit {
		text = regexp.MustCompile(`^apply: |`+regexp.QuoteMeta(names.ConfigFile)+`:\d+:\d+: \S+: `).ReplaceAllString(err.Error(), "")
		text = c.action + " " + c.source + ": " + text
	} else if rest, found := strings.CutPrefix(text, "apply: "); found && c.action == "rollback" { // to the agent it is an apply
		text = "config rollback: " + rest
	}

	return cli.Fail(code, &rewordedError{text, err}, append(hints, moreHints...)...)
}

// rewordedError is an error with another text.
type rewordedError struct {
	text  string
	cause error
}

func (e *rewordedError) Error() string { return e.text }
func (e *rewordedError) Unwrap() error { return e.cause }

func (a *app) showApplied(document applyDocument) error {
	text := cmp.Or(a.planText("", document.Plan), noChanges)

	return a.printResult(document, "%s", text)
}

// stopRemoved shuts down the nodes that the file removes, so that their services stop in order.
func (a *app) stopRemoved(ctx context.Context, agent *connection, removed []levels.NodeID, reason string) error {
	follower := *a
	if a.asJSON {
		follower.out = io.Discard // the command prints one document
	}
	for _, node := range removed {
		stop := request{Kind: levels.OperationShutdown, Node: node, Mode: levels.ModeNoboot, Reason: reason}
		if err := follower.followStep(ctx, agent, stop); err != nil {
			return err
		}
		leaving, cancel := context.WithTimeout(ctx, applyTimeout)
		defer cancel()
		if err := cli.PollStatus(leaving, string(node)+" to leave the cluster", agent.Status, func(now *levels.Status) bool {
			return !slices.ContainsFunc(now.Nodes, func(n levels.NodeView) bool { return n.Node == node && n.Alive })
		}); err != nil {
			return fmt.Errorf("apply: wait until %s has left: %w", node, err)
		}
	}

	return nil
}
