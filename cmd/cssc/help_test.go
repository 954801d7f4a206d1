package main

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/internal/base/lists"
)

func TestHelpFitsOneScreen(t *testing.T) {
	t.Parallel()
	root := rootCommand(cli.New())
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
	root := rootCommand(cli.New())
	root.InitDefaultCompletionCmd()
	got := slices.Sorted(slices.Values(groupedCommands()))
	want := lists.FilterMap(root.Commands(), func(cmd *cobra.Command) (string, bool) { return cmd.Name(), !cmd.Hidden })
	if !slices.Equal(got, want) {
		t.Errorf("the groups have\n%q, want\n%q", got, want)
	}
}

func TestHelpHas80Columns(t *testing.T) {
	t.Parallel()
	lines := []string{"help --all"}
	walkCommands(rootCommand(cli.New()), func(cmd *cobra.Command) { lines = append(lines, cmd.CommandPath()[len("cssc"):]+" --help") })
	for _, args := range lines {
		var out strings.Builder
		if code := run(strings.Fields(args), clitest.NewApp(&out, &out)); code != cli.OK {
			t.Errorf("cssc %s: exit status %d", args, code)
		}
		for line := range strings.Lines(out.String()) {
			if utf8.RuneCountInString(line) > helpWidth+len("\n") {
				t.Errorf("cssc %s: too wide: %s", args, line)
			}
		}
	}
}

// TestCommandIsInTheFileOfItsName lets a newcomer find the code of cssc run-hooks in commands/*/run_hooks.go.
func TestCommandIsInTheFileOfItsName(t *testing.T) {
	t.Parallel()
	for _, cmd := range rootCommand(cli.New()).Commands() {
		if cmd.Name() == "help" || cmd.Hidden {
			continue
		}
		name := strings.ReplaceAll(cmd.Name(), "-", "_") + ".go"
		files, _ := filepath.Glob("commands/*/" + name)
		if len(files) != 1 || !strings.Contains(readText(t, files[0]), `"`+cmd.Name()) {
			t.Errorf("cssc %s: want one file %s that defines it, got %v", cmd.Name(), name, files)
		}
	}
}

// TestWordsOfOtherToolsLeadToACommand types each word that the glossary's daily tasks have for keepalived and Patroni.
func TestWordsOfOtherToolsLeadToACommand(t *testing.T) {
	t.Parallel()
	_, table, _ := strings.Cut(readText(t, "../../docs/glossary.md"), "\n| to | keepalived | Patroni | cssc |\n")
	table, _, _ = strings.Cut(table, "\n\n")
	root, tried := rootCommand(cli.New()), 0
	for row := range strings.Lines(table) {
		theirs := strings.Join(strings.Split(row, "|")[2:4], " ")
		for _, word := range regexp.MustCompile("`(?:patronictl |\\w+ --)?([a-z_-]+)`").FindAllStringSubmatch(theirs, -1) {
			tried++
			hint := cli.ExpectedBy(word[1])
			if hint == "" && wrongCommand(root, word[1]) != "" {
				t.Errorf("cssc %s is no command, and gives no hint", word[1])
			}
			for _, line := range regexp.MustCompile(`cssc ([^;,]+)`).FindAllStringSubmatch(hint, -1) {
				if problem := wrongCommand(root, line[1]); problem != "" {
					t.Errorf("the hint for %s names %s: %s", word[1], line[0], problem)
				}
			}
		}
	}
	if tried < 20 {
		t.Errorf("only %d words found in the glossary", tried)
	}
}
