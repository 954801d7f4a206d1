package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

func TestHelpFitsOneScreen(t *testing.T) {
	t.Parallel()
	root := (&app{}).rootCommand()
	if lines := strings.Count(firstHelp, "\n"); lines >= 30 {
		t.Errorf("the help has %d lines, want fewer than 30", lines)
	}
	for line := range strings.Lines(firstHelp) {
		if len(line) > 80 {
			t.Errorf("%q is wider than the screen", line)
		}
		for _, name := range regexp.MustCompile(`^  [a-z]+|, [a-z]+  `).FindAllString(line, -1) {
			if _, _, err := root.Find([]string{strings.Trim(name, ", ")}); err != nil || !slices.Contains(groupedCommands(), strings.Trim(name, ", ")) {
				t.Errorf("the help names %q, which is no command: %v", name, err)
			}
		}
	}
}

func groupedCommands() (names []string) {
	for _, group := range commandGroups() {
		names = append(names, strings.Fields(group.commands)...)
	}

	return names
}

func TestEveryCommandIsInOneGroup(t *testing.T) {
	t.Parallel()
	root := (&app{}).rootCommand()
	root.InitDefaultCompletionCmd()
	got, want := slices.Sorted(slices.Values(groupedCommands())), cli.Map(root.Commands(), (*cobra.Command).Name)
	if !slices.Equal(got, want) {
		t.Errorf("the groups have\n%q, want\n%q", got, want)
	}
}
