package main

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
)

// TestManualNamesEveryCommandAndFlag checks that cssc(1) has every command in bold with its whole name, every
// flag as *--flag*, and no others.
func TestManualNamesEveryCommandAndFlag(t *testing.T) {
	data, err := os.ReadFile(manual)
	if err != nil {
		t.Fatal(err)
	}
	text := string(data)
	flags := map[string]bool{"help": true, "witness": true} // see cli.AcceptWitnessFlag
	walkCommands(rootCommand(cli.New()), func(cmd *cobra.Command) {
		if !strings.Contains(text, "*"+cmd.CommandPath()) {
			t.Errorf("cssc(1) does not name the command %q", cmd.CommandPath())
		}
		cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
			flags[flag.Name] = true
			if !strings.Contains(text, "*--"+flag.Name+"*") {
				t.Errorf("cssc(1) does not name --%s of %q", flag.Name, cmd.CommandPath())
			}
		})
	})
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(" \t\n*[],;:.", r) }) {
		if name, isFlag := strings.CutPrefix(word, "--"); isFlag && name != "" && !flags[name] {
			t.Errorf("cssc(1) names --%s, which no command has", name)
		}
	}
}

// TestManualExplainsFlagsWithTheirCommand checks that each flag has its own line below its command, or is in
// the list of common flags. "cssc help" explains Cobra's own.
func TestManualExplainsFlagsWithTheirCommand(t *testing.T) {
	t.Parallel()
	text := readText(t, manual)
	_, common, _ := strings.Cut(text, "\n## Options of changes\n")
	common, _, _ = strings.Cut(common, "\n# ")
	_, edits, _ := strings.Cut(text, "\n# CHANGING THE CLUSTER\n")
	edits, _, _ = strings.Cut(edits, "\n*cssc service add* _")
	sections := map[string]string{}
	for _, group := range []string{"service", "address", "group", "node", "witness"} {
		sections["cssc "+group+" add"], sections["cssc "+group+" remove"] = edits, edits
	}
	sections["cssc service stop"], sections["cssc service start"], sections["cssc witness replace"] = edits, edits, edits
	for _, part := range strings.Split(text, "\n*cssc ")[1:] {
		heading, body, _ := strings.Cut(part, "\n")
		name, _, _ := strings.Cut(heading, "*")
		body, _, _ = strings.Cut(body, "\n# ")
		sections["cssc "+name] += strings.ReplaceAll(heading, " *--", "\n*--") + "\n" + body
	}
	sections["cssc migrate pacemaker"] += sections["cssc migrate keepalived"] // it refers to those options
	walkCommands(rootCommand(cli.New()), func(cmd *cobra.Command) {
		if !cmd.HasParent() {
			return
		}
		cmd.LocalNonPersistentFlags().VisitAll(func(flag *pflag.Flag) {
			explained := regexp.MustCompile(`(?m)(^|, )\t*(\*-\w\*, )?\*--` + flag.Name + `\*|\*--` + flag.Name + `\* _`)
			if !explained.MatchString(sections[cmd.CommandPath()]) && !explained.MatchString(common) {
				t.Errorf("cssc(1), %s: --%s is not explained there", cmd.CommandPath(), flag.Name)
			}
		})
	})
}

// TestEveryCommandHasHelp checks that each command has a short text and, if it runs by itself, an example.
func TestEveryCommandHasHelp(t *testing.T) {
	walkCommands(rootCommand(cli.New()), func(cmd *cobra.Command) {
		if cmd.Short == "" || strings.HasSuffix(cmd.Short, ".") {
			t.Errorf("%s: short help %q, want a phrase without a full stop", cmd.CommandPath(), cmd.Short)
		}
		if !cmd.HasSubCommands() && cmd.Example == "" {
			t.Errorf("%s: no example", cmd.CommandPath())
		}
	})
}

// TestManualListsEveryExitStatus checks that the section EXIT STATUS has every status of the program.
func TestManualListsEveryExitStatus(t *testing.T) {
	data, err := os.ReadFile(manual)
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(data), "# EXIT STATUS")
	section, _, _ = strings.Cut(section, "\n# ")
	for _, status := range []string{"*0*", "*1*", "*2*", "*3*", "*4*", "*5*", "*6*", "*130*"} {
		if !strings.Contains(section, "\n"+status+"\n") {
			t.Errorf("cssc(1), EXIT STATUS: %s is missing", status)
		}
	}
}

func walkCommands(cmd *cobra.Command, visit func(*cobra.Command)) {
	if cmd.Hidden { // no user types it
		return
	}
	visit(cmd)
	for _, child := range cmd.Commands() {
		walkCommands(child, visit)
	}
}

// TestManualNamesEveryConfigurationKey compares the keys of each table with the sections of cssc.toml(5). It
// gets them from the loader's error for an unknown key.
func TestManualNamesEveryConfigurationKey(t *testing.T) {
	data, err := os.ReadFile("../../contrib/man/cssc.toml.5.scd")
	if err != nil {
		t.Fatal(err)
	}
	manual := string(data)
	sections := map[string]string{ // heading of the manual by table in the message
		"cluster": "[cluster]", "node[1]": "[[node]]", "sequence.init": "[sequence.NAME]",
		"sequence.init.level.1": "[sequence.NAME.level.LEVEL]", "component[1]": "[[component]]",
		"mastership": "[mastership]", "security": "[security]", "shutdown": "[shutdown]",
		"limits": "[limits]", "local": "[local]", "endpoints": "[endpoints]",
		"role.master": "[role.NAME]",
	}
	dir := t.TempDir()
	text := "x = 1\n[cluster]\nx = 1\n[[node]]\nname = \"a\"\nx = 1\n[sequence.init]\nx = 1\n[sequence.init.level.1]\nx = 1\n" +
		"[[component]]\nname = \"c\"\nx = 1\n[mastership]\nx = 1\n[security]\nx = 1\n[shutdown]\nx = 1\n[limits]\nx = 1\n[local]\nx = 1\n[endpoints]\nx = 1\n[role.master]\nx = 1\n"
	if err := os.WriteFile(filepath.Join(dir, "cssc.toml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = config.Load(dir)
	invalid, ok := errors.AsType[*config.InvalidError](err)
	if !ok {
		t.Fatalf("unknown keys are taken: %v", err)
	}
	if got, want := len(invalid.Problems), len(sections)+1; got != want {
		t.Errorf("%d problems, want one for each of %d tables and one for the root:\n%v", got, want, err)
	}
	for _, problem := range invalid.Problems {
		table := strings.TrimSuffix(strings.TrimSuffix(problem.Key, "x"), ".")
		_, list, _ := strings.Cut(problem.Text, "valid choices: ")
		allowed := strings.Split(list, ", ")
		if table == "" {
			for _, name := range allowed {
				if !strings.Contains(manual, "["+name) {
					t.Errorf("cssc.toml(5) has no section of %s", name)
				}
			}

			continue
		}
		heading, known := sections[table]
		if !known {
			t.Errorf("table %s is not known to this test", table)

			continue
		}
		compareKeys(t, manual, heading, slices.DeleteFunc(allowed, func(key string) bool { return key == "level" }))
	}
}

func compareKeys(t *testing.T, manual, heading string, allowed []string) {
	t.Helper()
	_, section, found := strings.Cut(manual, "\n# "+heading+"\n")
	if !found {
		t.Errorf("cssc.toml(5) has no section %s", heading)

		return
	}
	section, _, _ = strings.Cut(section, "\n# ")
	for _, key := range allowed {
		if !strings.Contains(section, "*"+key+"*") {
			t.Errorf("cssc.toml(5), %s: the key %s is missing", heading, key)
		}
	}
	for line := range strings.Lines(section) {
		if key, isKey := strings.CutPrefix(strings.TrimSpace(line), "*"); isKey && strings.HasPrefix(line, "*") {
			if key, isKey = strings.CutSuffix(key, "*"); isKey && !slices.Contains(allowed, key) {
				t.Errorf("cssc.toml(5), %s: there is no key %s", heading, key)
			}
		}
	}
}

// TestManualOfTheAgentNamesItsFlags reads the flags from the output of --help.
func TestManualOfTheAgentNamesItsFlags(t *testing.T) {
	source, err := os.ReadFile("../cssc-agent/settings.go")
	if err != nil {
		t.Fatal(err)
	}
	manual, err := os.ReadFile("../../contrib/man/cssc-agent.8.scd")
	if err != nil {
		t.Fatal(err)
	}
	found := regexp.MustCompile(`flags\.\w+Var\(&s\.\w+, "([a-z-]+)"`).FindAllSubmatch(source, -1)
	if len(found) < 5 {
		t.Fatalf("only %d flags found in settings.go", len(found))
	}
	for _, flag := range found {
		if !strings.Contains(string(manual), "*--"+string(flag[1])+"*") {
			t.Errorf("cssc-agent(8) does not name --%s", flag[1])
		}
	}
}
