package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

// TestDocumentsNameRealCommands checks that every command line in the documents and in the journal's
// explanations has an existing command and existing flags.
func TestDocumentsNameRealCommands(t *testing.T) {
	t.Parallel()
	var files []string
	patterns := []string{"README.md", "CHANGELOG.md", "docs/*.md", "docs/internals/*.md", "contrib/dist/catalog/*", "contrib/man/*.scd"}
	for _, pattern := range patterns {
		found, err := filepath.Glob("../../" + pattern)
		if err != nil || len(found) == 0 {
			t.Fatalf("%s: %v", pattern, err)
		}
		files = append(files, found...)
	}
	root := rootCommand(cli.New())
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	tried := 0
	for _, file := range files {
		for _, line := range typedLines(readText(t, file)) {
			tried++
			if problem := wrongCommand(root, line); problem != "" {
				t.Errorf("%s: cssc %s: %s", file, line, problem)
			}
		}
	}
	if tried < 150 {
		t.Errorf("only %d commands found in the documents", tried)
	}
}

// TestAdviceNamesRealCommands does the same for the table of advice. A test in integration keeps the list equal to that table.
func TestAdviceNamesRealCommands(t *testing.T) {
	t.Parallel()
	root := rootCommand(cli.New())
	lines := regexp.MustCompile(`(?m)^cssc ((?:[a-z-]+ ?)+)`).FindAllStringSubmatch(readText(t, "../../internal/base/advice/testdata/commands.txt"), -1)
	if len(lines) == 0 {
		t.Fatal("the list has no commands")
	}
	for _, line := range lines {
		for _, tool := range []string{"keepalived", "pacemaker"} { // the operand of migrate is a command with its own flags
			if problem := wrongCommand(root, strings.Replace(line[1], "migrate", "migrate "+tool, 1)); problem != "" {
				t.Errorf("%s: %s", line[0], problem)

				break
			}
		}
	}
}

// typedLines returns the text after "cssc" in quotes, in bold, or at a prompt.
func typedLines(text string) []string {
	var lines []string
	for _, form := range []string{"`cssc ([^`\n]+)`", `"cssc ([^"\n]+)"`, `(?:^|[^*])\*cssc ([a-z][^*\n]*)\*`, `(?m)^(?:n\d# |  +|\t)?(?:\$ )?cssc ([a-z][^\n]*)$`} {
		for _, match := range regexp.MustCompile(form).FindAllStringSubmatch(text, -1) {
			lines = append(lines, match[1])
		}
	}

	return lines
}

// wrongCommand returns what is wrong with the command and the flags of a command line, or "".
func wrongCommand(root *cobra.Command, line string) string {
	line, _, _ = strings.Cut(line, " -- ") // the rest belongs to another program
	line, _, _ = strings.Cut(line, ">")
	var words []string
	for word := range strings.FieldsSeq(line) {
		if !regexp.MustCompile(`^[a-z][a-z-]*$`).MatchString(word) {
			break
		}
		words = append(words, word)
	}
	cmd, rest, err := root.Find(words)
	if err != nil || len(words) > 0 && cmd == root || cmd.HasSubCommands() && len(rest) > 0 {
		return "there is no such command"
	}
	cmd.InitDefaultHelpFlag()
	for _, flag := range regexp.MustCompile(`(?:^|[ \[(|])--([a-z][a-z-]*)`).FindAllStringSubmatch(line, -1) {
		if cmd.Flag(flag[1]) == nil {
			return "there is no flag --" + flag[1]
		}
	}

	return ""
}

// TestWrongCommandsAreFound checks wrongCommand with wrong command lines.
func TestWrongCommandsAreFound(t *testing.T) {
	t.Parallel()
	root := rootCommand(cli.New())
	for line, want := range map[string]string{
		"lock n2 --force": "", "run-callback --component x -- tool --own": "", "sequence retry [SEQUENCE]": "", "": "",
		"lok n2": "there is no such command", "sequence redo": "there is no such command",
		"lock n2 --gently": "there is no flag --gently", "shutdown [NODE | --every]": "there is no flag --every",
	} {
		if got := wrongCommand(root, line); got != want {
			t.Errorf("cssc %s: %q, want %q", line, got, want)
		}
	}
	text := "`cssc a`\n\"cssc b\"\n*cssc c* *--x*\nn1# cssc d\n    cssc e --y\n\t$ *cssc f*++\nand cssc g\n"
	if got, want := strings.Join(typedLines(text), ","), "a,b,c,f,d,e --y"; got != want {
		t.Errorf("typed lines: %s, want %s", got, want)
	}
}
