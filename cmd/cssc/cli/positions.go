package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/levels"
)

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
			return nil, Fail(Usage, fmt.Errorf("--%s %s: no such level", sequence, text),
				fmt.Sprintf("levels are 0, 1, … up to %d as configured, then last", levels.MaxLevel))
		}
		list = append(list, levels.Position{Sequence: sequence, Level: level})
	}

	return list, nil
}
