// Package configure plans a change of the agreed configuration, makes it, and follows it until the nodes have loaded it.
package configure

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
	"github.com/cssc-ha/cssc/cmd/cssc/follow"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/tomltext"
	"github.com/cssc-ha/cssc/levels"
)

// ApplyTimeout limits the wait until every reachable node has the file and its vote.
const ApplyTimeout = 2*time.Minute + levels.ReloadTimeout

const noChanges = "no changes: the cluster already has this configuration\n"

// BeforeChange rewords an interruption that has come before the request.
func BeforeChange(err error) error {
	if errors.Is(err, context.Canceled) {
		return cli.Fail(cli.Interrupted, errors.New("interrupted; nothing was changed"))
	}

	return err
}

// Change is a text to apply.
type Change struct {
	// Action is "apply" or "rollback". source names the text in messages.
	Action, Source string
	Text           []byte
	// Base, unless nil, is the generation that the text is derived from.
	Base *uint64
	// KeepsKeys is levels.ApplyRequest.KeepKeys.
	KeepsKeys bool
	// isEdit means that a command has made the text, so that the user cannot look up a position in it.
	isEdit bool
	// isQuiet means that even the plain output has no steps.
	isQuiet bool
}

// AddBaseFlag adds --base. Without it, base stays nil.
func AddBaseFlag(a *cli.App, cmd *cobra.Command, base **uint64) {
	value := cmd.Flags().Uint64("base", 0, "refuse unless the agreed configuration is still this `GENERATION`")
	cli.SetCompletion(cmd, "base", CompleteGeneration(a))
	cmd.PreRun = func(cmd *cobra.Command, _ []string) {
		if cmd.Flags().Changed("base") {
			*base = value
		}
	}
}

// ReadFile reads a file, or standard input for "-".
func ReadFile(in io.Reader, path string) ([]byte, error) {
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, cli.Usagef("apply: %w", err)
		}
		defer func() { _ = file.Close() }()
		in = file
	}
	data, err := io.ReadAll(io.LimitReader(in, dbusapi.MaxFile+1))
	switch {
	case err != nil:
		return nil, cli.Usagef("apply: %w", err)
	case len(data) > dbusapi.MaxFile:
		return nil, cli.Refusef("apply %s: the file is larger than %d bytes", path, dbusapi.MaxFile)
	case len(strings.TrimSpace(string(data))) == 0:
		return nil, cli.Refusef("apply %s: the file is empty", path)
	}
	text, err := config.Normalize(data)
	if err != nil {
		return nil, cli.Refusef("apply %s: %w", path, err)
	}

	return []byte(text), nil
}

// changer plans and makes changes on one connection.
type changer struct {
	*cli.App

	agent *cli.Agent
	flags cli.OperationFlags
}

// plannedChange is a change that all reachable nodes have checked.
type plannedChange struct {
	Change

	request  levels.ApplyRequest
	plan     levels.ConfigPlan
	follower rolloutFollower
}

// Apply shows the plan of a change, requests it for the generation of that plan, and follows it.
func Apply(ctx context.Context, a *cli.App, agent *cli.Agent, change Change, flags cli.OperationFlags) error {
	c := changer{a, agent, flags}
	before, err := agent.Status(ctx)
	if err != nil {
		return err
	}
	planned, err := c.planChange(ctx, change, before)
	if err != nil {
		return BeforeChange(err)
	}
	if len(planned.plan.Steps) > 0 {
		for _, warning := range edit.VoterWarnings(before, listedVoters(string(change.Text), edit.ReadDropIns(names.ConfigDir))) {
			planned.plan.Steps = append(planned.plan.Steps, levels.ConfigStep{Text: levels.PlanWarning + warning})
		}
	}
	if len(planned.plan.Steps) > 0 && !flags.Force && !flags.DryRun {
		base, err := cli.AgreedEntry(ctx, agent)
		if err != nil {
			return err
		}
		planned.follower.subjects = edit.NewlyChecked(base.Text, string(change.Text))
	}

	return c.carryOut(ctx, planned)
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
func (c changer) planChange(ctx context.Context, change Change, before *levels.Status) (*plannedChange, error) {
	p := &plannedChange{Change: change, follower: rolloutFollower{App: c.App, action: change.Action, before: before}}
	p.follower.isQuiet = change.isQuiet || c.IsBrief()
	p.request = levels.ApplyRequest{File: change.Text, Reason: c.flags.Reason, DryRun: true, Base: change.Base, Force: c.flags.Force}
	p.request.KeepKeys = change.KeepsKeys
	var err error
	if p.plan, err = c.agent.PlanConfiguration(ctx, p.request); err != nil {
		return nil, change.Refusal(err)
	}
	p.request.Base = &p.plan.Base

	return p, nil
}

// carryOut shows a plan, and without --dry-run makes the change and follows it.
func (c changer) carryOut(ctx context.Context, p *plannedChange) error {
	p.follower.groups = edit.GroupsOf(string(p.Text), p.follower.subjects)
	document := Document{Action: p.Action, Plan: p.plan.Lines(), Base: p.plan.Base, Generation: p.plan.Base}
	document.Changed = len(document.Plan) > 0
	if c.flags.DryRun {
		return ShowApplied(c.App, document)
	}
	if !document.Changed {
		return p.follower.reportUnchanged(ctx, document, c.flags.NoWait)
	}
	c.PrintUnasked(c.flags.Yes, shownSteps(c.App, p))
	if err := c.ConfirmPlan(ctx, c.flags.Yes, p.Action+" "+p.Source, document.Plan); err != nil {
		return err
	}
	applied, err := commit(ctx, c.App, c.agent, p)
	if err != nil {
		return err
	}
	document.Generation = cmp.Or(applied.Generation, document.Generation)
	document.Changed = len(applied.Plan) > 0
	document.Plan = applied.Plan
	for _, step := range lists.Filter(p.plan.Steps, levels.ConfigStep.IsWarning) { // some are found only by the dry run
		document.Plan = lists.AppendNew(document.Plan, step.Text)
	}
	if err = p.follower.report(ctx, document, c.flags.NoWait); err == nil {
		c.awaitRotation(ctx, p)
	}

	return err
}

// shownSteps returns the lines of a plan that is carried out without a question. The user of an edit knows what it changes.
func shownSteps(a *cli.App, p *plannedChange) []string {
	return lists.FilterMap(p.plan.Steps, func(step levels.ConfigStep) (string, bool) {
		return step.Text, !a.IsBrief() && !p.isQuiet || step.IsWarning() && !step.IsTrial()
	})
}

// commit stops the nodes that the change removes, and sends the request.
func commit(ctx context.Context, a *cli.App, agent *cli.Agent, p *plannedChange) (applied levels.ApplyResult, err error) {
	change := p.Change
	request := p.request
	removed := p.plan.Nodes(levels.ConfigStepStop)
	if self := p.follower.before.Node; slices.Contains(removed, self) {
		return applied, cli.Refusef("apply: the file does not list this node, %s", self).WithHints("run cssc apply on a node that the file lists")
	}
	if len(removed) > 0 { // a plan that has become stale at the prompt must not stop a node
		if _, err = agent.ApplyConfiguration(ctx, request); err != nil {
			return applied, change.Refusal(err)
		}
	}
	if err = stopRemoved(ctx, a, agent, removed, request.Reason); err != nil {
		return applied, err
	}
	request.DryRun = false
	applied, err = agent.ApplyConfiguration(ctx, request)
	switch {
	case err == nil:
		return applied, nil
	case cli.IsAny(err, dbusapi.ErrTimeout, dbusapi.ErrNoBus, context.DeadlineExceeded):
		code, _ := cli.Classify(err)

		return applied, cli.Fail(code, fmt.Errorf("%s %s: the outcome is unknown: %w", change.Action, change.Source, err),
			"see whether the cluster has taken it: cssc config history")
	case len(removed) > 0:
		return applied, change.Refusal(err, "this command has shut down "+cli.JoinNodes(removed)+"; to undo that, run there: cssc start")
	default:
		return applied, change.Refusal(err)
	}
}

// Refusal replaces the path of the installed file in the agent's error with the name of the applied text.
func (c Change) Refusal(err error, moreHints ...string) error {
	code, hints := cli.Classify(err)
	text := strings.ReplaceAll(err.Error(), names.ConfigFile+":", c.Source+":")
	if c.isEdit {
		text = regexp.MustCompile(`^apply: |`+regexp.QuoteMeta(names.ConfigFile)+`:\d+:\d+: \S+: `).ReplaceAllString(err.Error(), "")
		text = c.Action + " " + c.Source + ": " + text
	} else if rest, found := strings.CutPrefix(text, "apply: "); found && c.Action == "rollback" { // to the agent it is an apply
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

// ShowApplied prints the plan of a dry run.
func ShowApplied(a *cli.App, document Document) error {
	text := cmp.Or(a.PlanText("", document.Plan), noChanges)

	return a.PrintResult(document, "%s", text)
}

// stopRemoved shuts down the nodes that the file removes, so that their services stop in order.
func stopRemoved(ctx context.Context, a *cli.App, agent *cli.Agent, removed []levels.NodeID, reason string) error {
	if a.AsJSON {
		a = a.Silent() // the command prints one document
	}
	for _, node := range removed {
		stop := dbusapi.OperationRequest{Kind: levels.OperationShutdown, Node: node, Mode: levels.ModeNoboot, Reason: reason}
		if err := follow.Step(ctx, a, agent, stop); err != nil {
			return err
		}
		leaving, cancel := context.WithTimeout(ctx, ApplyTimeout)
		defer cancel()
		if err := cli.PollStatus(leaving, string(node)+" to leave the cluster", agent.Status, func(now *levels.Status) bool {
			return !slices.ContainsFunc(now.Nodes, func(n levels.NodeView) bool { return n.Node == node && n.Alive })
		}); err != nil {
			return fmt.Errorf("apply: wait until %s has left: %w", node, err)
		}
	}

	return nil
}

// Document is the output of apply and config rollback: the changes and the number of the agreed
// configuration.
type Document struct {
	Action     string   `json:"action"`
	Changed    bool     `json:"changed"`
	Plan       []string `json:"plan"`
	Generation uint64   `json:"generation"`
	Base       uint64   `json:"base"`
	// Nodes is empty if the command has not asked them.
	Nodes []levels.NodeRollout `json:"nodes"`
	// Join is the command for the node of cssc node add.
	Join string `json:"join,omitempty"`
}
