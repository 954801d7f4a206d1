package cli

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/levels"
)

// AddYesFlag adds --yes, see [App.ConfirmPlan].
func AddYesFlag(cmd *cobra.Command, yes *bool) {
	cmd.Flags().BoolVarP(yes, "yes", "y", false, "do not ask for confirmation")
}

// AddDryRunFlag adds --dry-run.
func AddDryRunFlag(cmd *cobra.Command, isDryRun *bool) {
	cmd.Flags().BoolVar(isDryRun, "dry-run", false, "print the plan and do nothing")
}

// AddLimitFlag adds --limit, and refuses a negative one.
func AddLimitFlag(cmd *cobra.Command, limit *int, byDefault int, usage string) {
	cmd.Flags().IntVarP(limit, "limit", "n", byDefault, usage)
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if *limit < 0 {
			return Misuse(cmd, fmt.Sprintf("--limit %d: must not be negative", *limit))
		}

		return nil
	}
}

// AddReasonFlag adds --reason.
func AddReasonFlag(cmd *cobra.Command, reason *string) {
	cmd.Flags().StringVar(reason, "reason", "", "record these `WORDS` as the reason in the log")
}

// checkReason refuses a --reason that the agent would refuse, which a command of several steps would learn only halfway.
func checkReason(cmd *cobra.Command) error {
	reason, _ := cmd.Flags().GetString("reason") // not every command has one
	isUnwanted := func(r rune) bool { return unicode.IsControl(r) && !strings.ContainsRune("\t\n\r\u0085", r) }
	if len(reason) > dbusapi.MaxMessage || !utf8.ValidString(reason) || strings.ContainsFunc(reason, isUnwanted) {
		return Refusef("--reason: want at most %d bytes of UTF-8 text without control characters", dbusapi.MaxMessage)
	}

	return nil
}

// AcceptWitnessFlag makes --witness, the released name of --voting-only, a spelling of that flag which the help does not show.
func AcceptWitnessFlag(cmd *cobra.Command) {
	cmd.Flags().SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == "witness" {
			return "voting-only"
		}

		return pflag.NormalizedName(name)
	})
}

// AddTermFlag adds --term, and returns the function that reads it.
func AddTermFlag(a *App, cmd *cobra.Command) func() (levels.Term, error) {
	given := cmd.Flags().Uint64("term", 0, "the `TERM` in which the service was promoted (default $CSSC_TERM)")

	return func() (levels.Term, error) {
		if cmd.Flags().Changed("term") {
			return levels.Term(*given), nil
		}
		term, err := strconv.ParseUint(a.Getenv("CSSC_TERM"), 10, 64)
		if err != nil {
			return 0, Misuse(cmd, "the term is missing", "pass the term in which the service was promoted: --term TERM, or $CSSC_TERM")
		}

		return levels.Term(term), nil
	}
}

// OperationFlags holds the common flags of the commands that request an operation.
type OperationFlags struct {
	DryRun, NoWait, Yes, Force bool
	Reason, PlanID             string
}

// Add defines the flags. forced continues "proceed even if"; an operation without it asks nothing, and has neither --force nor --yes.
func (o *OperationFlags) Add(cmd *cobra.Command, forced string) {
	AddDryRunFlag(cmd, &o.DryRun)
	cmd.Flags().BoolVar(&o.NoWait, "no-wait", false, "do not wait for the operation to finish")
	AddReasonFlag(cmd, &o.Reason)
	if o.Yes = forced == ""; !o.Yes {
		AddYesFlag(cmd, &o.Yes)
		cmd.Flags().BoolVar(&o.Force, "force", false, "proceed even if "+forced)
	}
}

// PositionFlags holds the flags --init, --shut and so on, each with its levels.
type PositionFlags map[levels.Sequence]*[]string

// Add defines the flags.
func (f PositionFlags) Add(cmd *cobra.Command, what string, a *App) {
	for _, sequence := range levels.Sequences() {
		f[sequence] = cmd.Flags().StringSlice(sequence.String(), nil,
			fmt.Sprintf("%s at this `LEVEL` of %s: 0, 1, … or last; can be repeated", what, sequence))
		SetCompletion(cmd, sequence.String(), CompleteLevel(a, sequence))
	}
}

// Positions returns the given positions in the order of the sequences.
func (f PositionFlags) Positions() ([]levels.Position, error) {
	var list []levels.Position
	for _, sequence := range levels.Sequences() {
		given, err := ParsePositions(sequence, *f[sequence])
		if err != nil {
			return nil, err
		}
		list = append(list, given...)
	}

	return list, nil
}

// ParsePositions reads the levels of the flag that is named after the sequence.
func ParsePositions(sequence levels.Sequence, texts []string) ([]levels.Position, error) {
	var list []levels.Position
	for _, text := range texts {
		level, err := levels.ParseLevel(strings.TrimSpace(text))
		if err != nil {
			return nil, Usagef("--%s %s: no such level", sequence, text).
				WithHints(fmt.Sprintf("levels are 0, 1, … up to %d as configured, then last", levels.MaxLevel))
		}
		list = append(list, levels.Position{Sequence: sequence, Level: level})
	}

	return list, nil
}
