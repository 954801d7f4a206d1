// Package doctor has cssc doctor and verify, which examine the node and change nothing.
package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/doctor/checks"
	"github.com/cssc-ha/cssc/cmd/cssc/render"
	"github.com/cssc-ha/cssc/internal/linux/nodecheck"
)

// Commands returns the commands of this family.
func Commands(a *cli.App) []*cobra.Command {
	return []*cobra.Command{doctorCommand(a), verifier{a, readLimits, nodecheck.Findings}.verifyCommand()}
}

func doctorCommand(a *cli.App) *cobra.Command {
	var strict, all bool
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check the node, the cluster and the operating system, and show how to fix problems",
		Long: "Check the node, the cluster and the operating system: keys, configuration, versions, quorum, " +
			"clocks, time limits, guard, watchdogs and more. Each result is FAIL (broken or unsafe), WARN (works " +
			"now, but is risky), SKIP (not checked) or PASS, and says what to do. On a terminal, the worst results " +
			"come first and passes are only counted. Without the agent, some checks are skipped. The command " +
			"changes nothing. Run it on every node.",
		Example: "  cssc doctor\n" +
			"  cssc doctor --strict || echo 'check this node'\n" +
			"  cssc doctor --json | jq '.results[] | select(.verdict == \"fail\")'",
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := a.Limited(cmd.Context(), doctorTimeout)
			defer cancel()
			wait := cli.BeginWait(ctx, "systemd, the agent and the other nodes to answer")
			facts := facts(cli.WithNotices(ctx, nil), a)
			wait.End()
			if err := ctx.Err(); err != nil {
				return fmt.Errorf("doctor: %w", err)
			}
			results := checks.Examine(facts)
			if err := showDiagnosis(a.InGroup(""), results, all); err != nil {
				return err
			}
			if checks.Count(results, checks.Fail) > 0 || (strict && checks.Count(results, checks.Warn) > 0) {
				return cli.StatusError(cli.Attention)
			}

			return nil
		},
	}
	cmd.Flags().BoolVar(&strict, "strict", false, "exit with status 6 for warnings too")
	cmd.Flags().BoolVar(&all, "all", false, "on a terminal, also show the checks that passed")

	return cmd
}

// showDiagnosis prints the results. On a terminal the worst come first, and passes only with all.
func showDiagnosis(a *cli.App, results []checks.Result, all bool) error {
	document := Document{
		OK:     checks.Count(results, checks.Fail) == 0,
		Passed: checks.Count(results, checks.Pass), Warnings: checks.Count(results, checks.Warn),
		Failures: checks.Count(results, checks.Fail), Skipped: checks.Count(results, checks.Skip), Results: results,
	}
	switch {
	case a.AsJSON:
		return a.PrintJSON(document)
	case !a.TerminalOut:
		for _, r := range results {
			a.Printf("%s verdict=%s text=%s do=%s\n", r.Check, r.Verdict, cli.Quoted(r.Text), cli.Quoted(strings.Join(r.Do, "; ")))
		}

		return nil
	}
	p := a.Paint()
	for _, r := range checks.WorstFirst(results) {
		if r.Verdict == checks.Pass && !all && !r.IsNote {
			continue
		}
		a.Printf("%s", render.FindingText(p, verdictText(p, r)+" "+p.Dim(fmt.Sprintf("%-15s", r.Check)), r.Text, r.Do, a.Width()))
	}
	if all || document.Passed < len(results) || slices.ContainsFunc(results, func(r checks.Result) bool { return r.IsNote }) {
		a.Printf("\n")
	}
	a.Printf("%s\n", document.words(p))

	return nil
}

func verdictText(p cli.Painter, r checks.Result) string {
	if r.IsNote {
		return p.Warn("NOTE")
	}
	colors := map[checks.Verdict]func(string) string{checks.Pass: p.Good, checks.Warn: p.Warn, checks.Fail: p.Bad, checks.Skip: p.Dim}

	return colors[r.Verdict](strings.ToUpper(string(r.Verdict)))
}

// words returns the summary line.
func (d Document) words(p cli.Painter) string {
	parts := []string{p.Good(checks.Counted(d.Passed, "check") + " passed")}
	if d.Warnings > 0 {
		parts = append(parts, p.Warn(checks.Counted(d.Warnings, "warning")))
	}
	if d.Failures > 0 {
		parts = append(parts, p.Bad(checks.Counted(d.Failures, "failure")))
	}
	if d.Skipped > 0 {
		parts = append(parts, p.Dim(fmt.Sprintf("%d not checked", d.Skipped)))
	}

	return strings.Join(parts, ", ")
}

// Document is the output of cssc doctor.
type Document struct {
	// OK means that no check failed.
	OK       bool            `json:"ok"`
	Passed   int             `json:"passed"`
	Warnings int             `json:"warnings"`
	Failures int             `json:"failures"`
	Skipped  int             `json:"skipped"`
	Results  []checks.Result `json:"results"`
}
