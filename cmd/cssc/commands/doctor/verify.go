package doctor

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/agent/resource"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/dbusapi"
	"github.com/cssc-ha/cssc/internal/base/advice"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/linux/fence"
	"github.com/cssc-ha/cssc/internal/linux/needs"
	"github.com/cssc-ha/cssc/internal/linux/nodecheck"
	"github.com/cssc-ha/cssc/internal/wire/serviceunit"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

// finding is one result of cssc verify.
type finding struct {
	// Severity is "error" if the agent would reject the configuration, otherwise "warning".
	Severity string `json:"severity"`
	// Check is "configuration", "keyring", "time limits" or "unit graph".
	Check  string `json:"check"`
	File   string `json:"file,omitempty"`
	Line   int    `json:"line,omitempty"`
	Column int    `json:"column,omitempty"`
	Key    string `json:"key,omitempty"`
	Text   string `json:"text"`
	// line is the text form.
	line string
	// kind is that of a serviceunit.Finding.
	kind string
}

// verifier is cssc verify, with what it reads of the operating system.
type verifier struct {
	*cli.App

	limits func(ctx context.Context) systemLimits
	find   func(ctx context.Context, root string, c *config.Config, group string) []serviceunit.Finding
}

func (a verifier) verifyCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "verify [FILE|DIR]",
		Short: "Check the configuration, the time limits and the unit graph",
		Long: "Check that the agent can load the configuration and the keyring, that the time limits nest " +
			"(levels < shutdown < cssc-leave.service < logind), and that the units of the levels can be " +
			"started and stopped in order. The default is " + names.ConfigDir + ". With a FILE, only that file and " +
			"what it names on this node are checked: programs, users, interfaces, tables and agents.",
		Example: "  cssc verify\n  cssc verify ./cssc.toml",

		ValidArgsFunction: cli.CompleteConfiguration(),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx, cancel := a.Limited(cmd.Context(), cli.CallTimeout)
			defer cancel()
			path := names.ConfigDir
			if len(args) > 0 {
				path = args[0]
			}
			findings, files, err := a.verify(ctx, path, len(args) == 0)
			if cmd.Context().Err() != nil {
				a.PrintError("verify: interrupted")

				return cli.StatusError(cli.Interrupted)
			}
			if err != nil {
				return err
			}

			return showFindings(a.App, findings, files)
		},
	}
}

// notChecked returns the warning about a check that could not be made.
func notChecked(check, what string) finding {
	text := "not checked, " + what

	return finding{Severity: "warning", Check: check, Text: text, line: text}
}

// verify returns all findings. It checks the operating system only for this node's own
// configuration.
func (a verifier) verify(ctx context.Context, path string, own bool) ([]finding, []string, error) {
	defer cli.BeginWait(ctx, "the checks of the configuration and the units").End()
	loaded, err := loadConfig(ctx, path)
	if invalid, ok := errors.AsType[*config.InvalidError](err); ok {
		return problemFindings("error", "configuration", invalid.Problems), nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	findings := problemFindings("warning", "configuration", append(loaded.Warnings, sizeProblems(loaded.Main)...))
	findings = append(findings, problemFindings("error", "configuration", config.VerifyComponents(loaded))...)
	var limits systemLimits
	if own {
		limits = a.limits(ctx)
		if limits.unknown != "" {
			findings = append(findings, notChecked("time limits", limits.unknown))
		}
	}
	findings = append(findings, ofGroups(a.App, loaded, func(c config.Config) []finding {
		return append(problemFindings("error", "time limits", config.Verify(c, limits.window, limits.stopTimeout)),
			resourceFindings(ctx, c, own)...)
	})...)
	findings = append(findings, agentFindings(fence.Verify(ctx, loaded, own))...)
	if os.Geteuid() != 0 && slices.ContainsFunc(loaded.Merged().Resources, func(r config.Resource) bool { return r.SecretsFile != "" }) {
		findings = append(findings, notChecked("configuration", "secrets files that only root may read: run as root"))
	}
	if own {
		findings = slices.Concat(findings, nameFindings(ctx, loaded), keyringFindings(loaded.Security.Keyring), a.serviceFindings(ctx, loaded))
	} else { // the old tool or a cluster on another network may have the addresses
		findings = append(findings, slices.DeleteFunc(nameFindings(ctx, loaded), func(f finding) bool { return f.Key == "address" })...)
	}

	return findings, loaded.Files, nil
}

// maxPackedSize is what a call of the agent holds of a file, beside a reason.
const maxPackedSize = dbusapi.MaxCall - 1<<10

// sizeProblems reports a cssc.toml that the agent loads, but that is too large to be sent to it.
func sizeProblems(text string) []config.Problem {
	var packed bytes.Buffer
	writer, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression) // the level is valid
	_, _ = writer.Write([]byte(text))                               // a buffer returns no errors
	_ = writer.Close()
	if len(text) <= config.MaxSize && packed.Len() <= maxPackedSize {
		return nil
	}

	return []config.Problem{{Text: fmt.Sprintf("the file has %d bytes, and %d when compressed, but cssc apply takes %d and %d; "+
		"move the settings of individual services to conf.d on each node", len(text), packed.Len(), config.MaxSize, maxPackedSize)}}
}

// ofGroups makes a check for each group that the command covers. A finding that several have appears once.
func ofGroups(a *cli.App, loaded config.Config, check func(config.Config) []finding) (all []finding) {
	var earlier []finding
	for _, c := range lists.Filter(loaded.WithGroups(), func(c *config.Config) bool { return a.Covers(c.Group) }) {
		for _, found := range lists.Filter(check(*c), func(found finding) bool { return !slices.Contains(earlier, found) }) {
			earlier = append(earlier, found)
			if c.Group != "" {
				front := "group " + c.Group + ": "
				found.Text = front + advice.InGroup(c.Group, found.Text)
				found.line = front + advice.InGroup(c.Group, found.line)
			}
			all = append(all, found)
		}
	}

	return all
}

// nameFindings reports the names in the configuration that this node lacks. The agent starts without them.
func nameFindings(ctx context.Context, loaded config.Config) []finding {
	missing, err := cli.UntilDone(ctx, func() ([]needs.Missing, error) { return nodecheck.MissingNames(ctx, new(loaded.Merged())) })
	if err != nil {
		return []finding{notChecked("configuration", "the names in the configuration: "+err.Error())}
	}

	return problemFindings("warning", "configuration", lists.Map(missing, needs.Missing.Problem))
}

// resourceFindings compares the resources with the metadata of their agents on this node. With own, the agents also
// check what they need on this node.
func resourceFindings(ctx context.Context, loaded config.Config, own bool) []finding {
	problems, warnings := resource.Verify(ctx, resource.Root, loaded)
	if own && len(problems) == 0 && os.Geteuid() == 0 {
		warnings = append(warnings, resource.Validate(ctx, resource.Root, loaded)...)
	}

	return agentFindings(problems, warnings)
}

// agentFindings converts the result of a comparison with the metadata of resource or fence agents.
func agentFindings(problems, warnings []config.Problem) []finding {
	return append(problemFindings("error", "configuration", problems), problemFindings("warning", "configuration", warnings)...)
}

// keyringFindings checks that the agent can read the keyring, if one is configured.
func keyringFindings(path string) []finding {
	if path == "" {
		return nil
	}
	if _, err := keyring.Load(path); err != nil {
		text := "the agent cannot start: " + err.Error()

		return []finding{{Severity: "error", Check: "keyring", File: path, Key: "security.keyring", Text: text, line: text}}
	}

	return nil
}

func problemFindings(severity, check string, problems []config.Problem) []finding {
	return lists.Map(problems, func(problem config.Problem) finding {
		return finding{
			Severity: severity, Check: check, File: problem.File, Line: problem.Line,
			Column: problem.Column, Key: problem.Key, Text: problem.Text, line: problem.String(),
		}
	})
}

// loadUntilDone reads a directory, but returns when ctx ends: a pipe or a hung file system can block forever.
func loadUntilDone(ctx context.Context, dir string) (config.Config, error) {
	loaded, err := cli.UntilDone(ctx, func() (config.Config, error) { return config.Load(dir) })
	if err != nil && errors.Is(err, ctx.Err()) {
		err = fmt.Errorf("read the configuration: %w", err)
	}

	return loaded, err
}

// loadConfig reads a directory, or a single file.
func loadConfig(ctx context.Context, path string) (config.Config, error) {
	info, err := os.Stat(path)
	switch {
	case err == nil && info.IsDir(), path == names.ConfigDir:
		return loadUntilDone(ctx, path)
	case err != nil:
		return config.Config{}, cli.Failedf("verify: %w", err)
	}

	return loadFile(ctx, path)
}

// loadFile loads a single file through a temporary directory that contains only a link to it.
func loadFile(ctx context.Context, path string) (config.Config, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return config.Config{}, fmt.Errorf("verify %s: %w", path, err)
	}
	dir, err := os.MkdirTemp("", "cssc-verify-")
	if err != nil {
		return config.Config{}, fmt.Errorf("verify %s: %w", path, err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	alias := filepath.Join(dir, names.ConfigName)
	if err := os.Symlink(path, alias); err != nil {
		return config.Config{}, fmt.Errorf("verify %s: %w", path, err)
	}
	loaded, err := loadUntilDone(ctx, dir)
	rename := func(problems []config.Problem) {
		for i := range problems {
			if problems[i].File == alias {
				problems[i].File = path
			}
		}
	}
	if invalid, ok := errors.AsType[*config.InvalidError](err); ok {
		rename(invalid.Problems)
	}
	rename(loaded.Warnings)
	loaded.Files = []string{path}

	return loaded, err
}

func showFindings(a *cli.App, findings []finding, files []string) error {
	broken := lists.Count(findings, func(found finding) bool { return found.Severity == "error" })
	if !a.AsJSON {
		printFindings(a, findings, files, broken)
	} else if err := a.PrintJSON(VerifyDocument{OK: broken == 0, Files: files, Findings: findings}); err != nil {
		return err
	}
	if broken > 0 {
		return cli.StatusError(cli.Failed)
	}

	return nil
}

func printFindings(a *cli.App, findings []finding, files []string, broken int) {
	p := a.Paint()
	for _, found := range findings {
		severity := p.Warn("warning:")
		if found.Severity == "error" {
			severity = p.Bad("error:")
		}
		a.Printf("%s %s\n", severity, cli.Printable(found.line))
	}
	switch {
	case broken > 0:
		a.Printf("%d of %d findings must be corrected\n", broken, len(findings))
	case len(files) == 0:
		a.Printf("%s no configuration file: a cluster of one with the defaults\n", p.Good("ok:"))
	default:
		for _, file := range files {
			a.Printf("%s %s\n", p.Good("ok:"), cli.Printable(file))
		}
	}
}

// VerifyDocument is the output of cssc verify.
type VerifyDocument struct {
	OK       bool      `json:"ok"`
	Files    []string  `json:"files"`
	Findings []finding `json:"findings"`
}

// systemLimits holds the time limits of the operating system; 0 = unknown.
type systemLimits struct {
	window, stopTimeout time.Duration
	// unknown explains which limit could not be read, if any.
	unknown string
}

// readLimits reads the limits from logind and systemd. Without systemd they stay unknown, because
// verify also works there.
func readLimits(ctx context.Context) systemLimits {
	ctx, cancel := context.WithTimeout(ctx, cli.SystemTimeout)
	defer cancel()
	system := cli.ConnectSystemd(ctx)
	window, err := system.InhibitDelay(ctx)
	if err != nil {
		return systemLimits{unknown: "InhibitDelayMaxSec= of logind is unknown: " + err.Error()}
	}
	stop, err := system.StopTimeout(ctx, names.LeaveUnit)
	if err != nil {
		return systemLimits{window: window, unknown: "TimeoutStopSec= of cssc-leave.service is unknown: " + err.Error()}
	}

	return systemLimits{window: window, stopTimeout: stop}
}

// serviceFindings checks the services of each group with the units that are installed on this machine.
func (a verifier) serviceFindings(ctx context.Context, loaded config.Config) []finding {
	return ofGroups(a.App, loaded, func(c config.Config) []finding {
		found := a.find(ctx, "", &loaded, c.Group)

		return lists.Map(found, func(f serviceunit.Finding) finding {
			shown := finding{Severity: "warning", Check: "configuration", Key: f.Subject, Text: f.Text, kind: f.Kind}
			shown.line = f.Subject + ": " + f.Text
			if f.Kind != serviceunit.FindingAddress && f.Kind != serviceunit.FindingDisk {
				shown.Check = "unit graph"
				shown.line = f.Kind + ": " + shown.line
			}

			return shown
		})
	})
}
