package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/levels"
)

// positionFlags holds the flags --init, --shut and so on, each with its levels.
type positionFlags map[levels.Sequence]*[]string

// add defines the flags; complete completes their levels.
func (f positionFlags) add(cmd *cobra.Command, what string, complete func(...levels.Sequence) cobra.CompletionFunc) {
	for _, sequence := range levels.Sequences() {
		f[sequence] = cmd.Flags().StringSlice(sequence.String(), nil,
			fmt.Sprintf("%s at this `LEVEL` of %s: 0, 1, … or last; can be repeated", what, sequence))
		setCompletion(cmd, sequence.String(), complete(sequence))
	}
}

// positions returns the given positions in the order of the sequences.
func (f positionFlags) positions() ([]levels.Position, error) {
	var list []levels.Position
	for _, sequence := range levels.Sequences() {
		given, err := parsePositions(sequence, *f[sequence])
		if err != nil {
			return nil, err
		}
		list = append(list, given...)
	}

	return list, nil
}

// parsePositions reads the levels of the flag that is named after the sequence.
func parsePositions(sequence levels.Sequence, texts []string) ([]levels.Position, error) {
	var list []levels.Position
	for _, text := range texts {
		level, err := levels.ParseLevel(strings.TrimSpace(text))
		if err != nil {
			return nil, cli.Fail(cli.Usage, fmt.Errorf("--%s %s: no such level", sequence, text),
				fmt.Sprintf("levels are 0, 1, … up to %d as configured, then last", levels.MaxLevel))
		}
		list = append(list, levels.Position{Sequence: sequence, Level: level})
	}

	return list, nil
}
