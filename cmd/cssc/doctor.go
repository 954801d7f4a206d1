package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/doctor"
)

func (a *app) doctorCommand() *cobra.Command {
	var strict, all bool
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check the node, the cluster and the operating system, and show how to fix problems",
		Long: "Check the node, the cluster and the operating system: keys, configuration, versions, quorum,\n" +
			"clocks, time limits, guard, watchdogs and more. Each result is FAIL (broken or unsafe), WARN (works\n" +
			"now, but is risky), SKIP (not checked) or PASS, and says what to do. On a terminal, the worst results\n" +
			"come first and passes are only counted. Without the agent, some checks are skipped. The command\n" +
			"changes nothing. Run it on every node.",
		Example: "  cssc doctor\n" +
			"  cssc doctor --strict || echo 'check this node'\n" +
			"  cssc doctor --json | jq '.results[] | select(.verdict == \"fail\")'",
		Args: arguments(0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := a.limited(cmd.Context(), doctorTimeout)
			defer cancel()
			wait := cli.BeginWait(ctx, "systemd, the agent and the other nodes to answer")
			facts := a.facts(cli.WithNotices(ctx, nil))
			wait.End()
			if err := ctx.Err(); err != nil {
				return fmt.Errorf("doctor: %w", err)
			}
			results := doctor.Examine(facts)
			if err := a.showDiagnosis(results, all); err != nil {
				return err
			}
			if doctor.Count(results, doctor.Fail) > 0 || (strict && doctor.Count(results, doctor.Warn) > 0) {
				return statusError(cli.Attention)
			}

			return nil
		},
	}
	cmd.Flags().BoolVar(&strict, "strict", false, "exit with status 6 for warnings too")
	cmd.Flags().BoolVar(&all, "all", false, "on a terminal, also show the checks that passed")

	return cmd
}

// showDiagnosis prints the results. On a terminal the worst come first, and passes only with all.
func (a *app) showDiagnosis(results []doctor.Result, all bool) error {
	document := doctorDocument{
		OK:     doctor.Count(results, doctor.Fail) == 0,
		Passed: doctor.Count(results, doctor.Pass), Warnings: doctor.Count(results, doctor.Warn),
		Failures: doctor.Count(results, doctor.Fail), Skipped: doctor.Count(results, doctor.Skip), Results: results,
	}
	switch {
	case a.asJSON:
		return a.printJSON(document)
	case !a.terminalOut:
		for _, r := range results {
			a.printf("%s verdict=%s text=%s do=%s\n", r.Check, r.Verdict, quoted(r.Text), quoted(strings.Join(r.Do, "; ")))
		}

		return nil
	}
	p := a.paint()
	for _, r := range doctor.WorstFirst(results) {
		if r.Verdict == doctor.Pass && !all && !r.IsNote {
			continue
		}
		a.printf("%s", a.findingText(verdictText(p, r.Verdict)+" "+p.dim(pad(r.Check, 15)), r.Text, r.Do, 21, a.width()))
	}
	if all || document.Passed < len(results) || slices.ContainsFunc(results, func(r doctor.Result) bool { return r.IsNote }) {
		a.printf("\n")
	}
	a.printf("%s\n", document.words(p))

	return nil
}

func verdictText(p painter, verdict doctor.Verdict) string {
	colors := map[doctor.Verdict]func(string) string{doctor.Pass: p.good, doctor.Warn: p.warn, doctor.Fail: p.bad, doctor.Skip: p.dim}

	return colors[verdict](strings.ToUpper(string(verdict)))
}

// words returns the summary line.
func (d doctorDocument) words(p painter) string {
	parts := []string{p.good(doctor.Counted(d.Passed, "check") + " passed")}
	if d.Warnings > 0 {
		parts = append(parts, p.warn(doctor.Counted(d.Warnings, "warning")))
	}
	if d.Failures > 0 {
		parts = append(parts, p.bad(doctor.Counted(d.Failures, "failure")))
	}
	if d.Skipped > 0 {
		parts = append(parts, p.dim(fmt.Sprintf("%d not checked", d.Skipped)))
	}

	return strings.Join(parts, ", ")
}
