package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

// TestTroubleshootingSectionsAreComplete checks that every failure in docs/troubleshooting.md has a symptom, a
// response, a fix, and a row in docs/internals/failures.md. The page itself names no tests.
func TestTroubleshootingSectionsAreComplete(t *testing.T) {
	t.Parallel()
	page, failures := readText(t, "../../docs/troubleshooting.md"), readText(t, "../../docs/internals/failures.md")
	if name := regexp.MustCompile(`\b(?:Test|Fuzz)[A-Z]\w+|\.txtar`).FindString(page); name != "" {
		t.Errorf("troubleshooting.md names the test %s; move it to docs/internals/failures.md", name)
	}
	page, _, _ = strings.Cut(page, "\n### Events that need no action\n")
	sections := strings.Split(page, "\n### ")[1:]
	if len(sections) == 0 {
		t.Error("troubleshooting.md has no sections")
	}
	seen := map[string]bool{}
	for _, section := range sections {
		title, body, _ := strings.Cut(section, "\n")
		if seen[title] {
			t.Errorf("troubleshooting.md: %s is there twice", title)
		}
		seen[title] = true
		for _, part := range []string{"\n- **Symptom:** ", "\n- **Response:** ", "\n- **Fix:** "} {
			if strings.Count(body, part) != 1 {
				t.Errorf("troubleshooting.md, %s: want %q once", title, part)
			}
		}
		if !strings.Contains(failures, "\n| "+title+" | ") {
			t.Errorf("failures.md has no row for %q", title)
		}
	}
}

// TestFailureMapNamesRealTests checks that every row of docs/internals/failures.md names tests or scenario cases,
// and that they exist.
func TestFailureMapNamesRealTests(t *testing.T) {
	t.Parallel()
	tests := testNames(t)
	rows := regexp.MustCompile(`(?m)^\| ([^|]+) \|([^|]*)\|$`).FindAllStringSubmatch(readText(t, "../../docs/internals/failures.md"), -1)
	if len(rows) == 0 {
		t.Error("failures.md has no rows")
	}
	for _, row := range rows {
		named := regexp.MustCompile("`([^`]+)`|([a-z0-9]+(?:-[a-z0-9]+)+)").FindAllStringSubmatch(row[2], -1)
		if len(named) == 0 && row[1] != "failure" {
			t.Errorf("failures.md, %s: no test is named", row[1])
		}
		for _, name := range named {
			if !tests[name[1]+name[2]] {
				t.Errorf("failures.md, %s: there is no test %s", row[1], name[1]+name[2])
			}
		}
	}
}

// testNames returns the names of all test functions, scripts and scenario cases.
func testNames(t *testing.T) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	declared := regexp.MustCompile(`(?m)^(?:func |case )((?:Test|Fuzz)\w+|[a-z0-9]+(?:-[a-z0-9]+)+)\b`)
	err := filepath.WalkDir("../..", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (entry.Name() == ".git" || entry.Name() == "build"):
			return filepath.SkipDir
		case strings.HasSuffix(path, ".txtar"):
			names[entry.Name()] = true
		case strings.HasSuffix(path, "_test.go"), strings.Contains(path, "testdata") && strings.HasSuffix(path, ".txt"):
			source, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			for _, match := range declared.FindAllStringSubmatch(string(source), -1) {
				names[match[1]] = true
			}
		}

		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	return names
}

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
	root := (&app{}).rootCommand()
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

// typedLines returns the text after "cssc" in quotes, in bold, or at a prompt.
func typedLines(text string) []string {
	var lines []string
	for _, form := range []string{"`cssc ([^`\n]+)`", `"cssc ([^"\n]+)"`, `\*cssc ([a-z][^*\n]*)\*`, `(?m)^(?:n\d# |  +|\t)?(?:\$ )?cssc ([a-z][^\n]*)$`} {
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
	root := (&app{}).rootCommand()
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
