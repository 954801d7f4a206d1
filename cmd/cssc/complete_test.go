package main

import (
	"bytes"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/clitest"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/machine"
)

// TestEveryArgumentHasCompletion checks that each argument and each value of a flag has a completion function, unless it is listed here
// as free text. For that the root offers nothing, and no files.
func TestEveryArgumentHasCompletion(t *testing.T) {
	t.Parallel()
	freeArguments := []string{"cssc init", "cssc join", "cssc address add", "cssc node add", "cssc witness add", "cssc witness replace"}
	freeValues := strings.Fields("bus check cookie current-for for grace label lag limit mac method obstacle plan port ready-fd reason since " +
		"start-period state term timeout token voting-only")
	walkCommands(rootCommand(cli.New()), func(cmd *cobra.Command) {
		_, arguments, _ := strings.Cut(cmd.Use, " ")
		takes := strings.ContainsAny(arguments, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")
		if takes && cmd.ValidArgsFunction == nil && !slices.Contains(freeArguments, cmd.CommandPath()) {
			t.Errorf("%s takes %s and has no ValidArgsFunction", cmd.CommandPath(), arguments)
		}
		cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
			if flag.NoOptDefVal != "" || flag.Value.Type() == "bool" || slices.Contains(freeValues, flag.Name) {
				return
			}
			_, known := cmd.GetFlagCompletionFunc(flag.Name)
			_, file := flag.Annotations[cobra.BashCompFilenameExt]
			_, directory := flag.Annotations[cobra.BashCompSubdirsInDir]
			if !known && !file && !directory {
				t.Errorf("%s --%s: say how its value is completed, with cli.SetCompletion or MarkFlagFilename", cmd.CommandPath(), flag.Name)
			}
		})
	})
}

// TestLevelsAreCompletedAsConfigured uses a node with three configured levels.
func TestLevelsAreCompletedAsConfigured(t *testing.T) {
	t.Parallel()
	config := machine.DefaultConfig("n1")
	config.Sequences[levels.Init].LevelRange.Top, config.Sequences[levels.Promote].LevelRange.Top = 2, 3
	config.Components = map[string]machine.ComponentConfig{
		"naming": {Required: []levels.Position{{Sequence: levels.Init}}}, "db": {},
	}
	for line, want := range map[string]string{
		"attach web.service --init=":           "--init=0 --init=1 --init=2 --init=last :36",
		"attach web.service --init 0,2,":       "0,2,1 0,2,last :36",
		"attach web.service --init l":          "last :36",
		"attach web.service --level ":          "0 1 2 3 last :36",
		"attach web.service --role ma":         "master :36",
		"attach w":                             "web.service :36",
		"attach web.service d":                 ":4",
		"detach ":                              "db.service :36",
		"run-callback --component ":            "db naming :36",
		"run-callback --on-failure ":           "hold abort continue fence retry :36",
		"run-callback --promote ":              "0 1 2 3 last :36",
		"run-callback --component x --cookie ": ":4",
		"verify ":                              "toml :8",
		"plot --output ":                       "svg txt :8",
		"keys generate --file ":                ":0",
		"run-callback --component x -- ":       ":0",
		"sync ":                                ":4", // no argument, and no file
		"reboot ":                              "--rolling :36",
		"reboot --rolling ":                    ":4",
		"failover ":                            "--fenced :36",
		"lock ":                                ":4", // without an agent nothing, without a delay
		"sequence retry ":                      "init shut promote demote disqualify qualify :36",
	} {
		var out, complaints bytes.Buffer
		sys := clitest.NewApp(&out, &complaints)
		sys.Levels = func(string) machine.Config { return config }
		if code := run(append([]string{"__completeNoDesc"}, strings.Split(line, " ")...), sys); code != cli.OK {
			t.Fatalf("%s: exit status %d: %s", line, code, complaints.String())
		}
		if got := strings.Join(strings.Fields(out.String()), " "); got != strings.ReplaceAll(want, "--init=", "") {
			t.Errorf("cssc %s<TAB> offers %q, want %q", line, got, want)
		}
	}
}

// scriptMute is "mute": the system bus then accepts connections and never replies.
func scriptMute(ts *testscript.TestScript, _ bool, _ []string) {
	path := filepath.Join(ts.MkAbs("."), "mute")
	listener, err := net.Listen("unix", path)
	ts.Check(err)
	ts.Defer(func() { _ = listener.Close() })
	ts.Setenv("DBUS_SYSTEM_BUS_ADDRESS", "unix:path="+path)
}
