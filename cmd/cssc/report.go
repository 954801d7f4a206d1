package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/bundle"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// reportTimeout limits the whole command, reportPartTimeout one part.
	reportTimeout     = 3 * time.Minute
	reportPartTimeout = 30 * time.Second
	// reportPart and reportTotal limit the size before compression.
	reportPart, reportTotal = 8 << 20, 64 << 20
)

// reportOptions holds the flags of cssc report.
type reportOptions struct {
	all   bool
	since time.Duration
	units []string
}

func (a *app) reportCommand() *cobra.Command {
	var options reportOptions
	cmd := &cobra.Command{
		Use:   "report [FILE]",
		Short: "Collect diagnostics for support, without secrets",
		Long: "Write an archive with diagnostics for support: status, history, events, explanations, the\n" +
			"configuration, the results of verify and doctor, the units of the levels and their properties,\n" +
			"the journal of cssc's own units, state and versions. Keys, and values that look like passwords,\n" +
			"are removed. manifest.json lists what is missing. The default for FILE is\n" +
			"cssc-report-NODE-TIME.tar.gz in the current directory. An existing file is never overwritten.",
		Example:           "  cssc report\n  cssc report --all --since 2h\n  cssc report --unit postgresql.service /tmp/report.tar.gz",
		Args:              arguments(0, "FILE"),
		ValidArgsFunction: completeFirst(files),
		RunE: func(cmd *cobra.Command, args []string) error {
			if options.since < 0 {
				return cli.Usagef("cssc report: --since %s: must not be negative", options.since)
			}

			return a.report(cmd.Context(), options, strings.Join(args, ""))
		},
	}
	cmd.Flags().BoolVar(&options.all, "all", false, "also collect status, explanation and history of the other nodes")
	cmd.Flags().DurationVar(&options.since, "since", 24*time.Hour, "collect the journal of the last `TIME`; 0 collects all of it")
	cmd.Flags().StringSliceVar(&options.units, "unit", nil, "also collect the journal of this `UNIT`; can be repeated")
	noCompletion(cmd, "since")
	setCompletion(cmd, "unit", completeListed(a.attachable))

	return cmd
}

// reportInfo is the description of the bundle in its manifest.
type reportInfo struct {
	Node      string `json:"node"`
	CreatedAt string `json:"created_at"`
	CSSC      string `json:"cssc"`
	// Root means that cssc ran as root and could read every file.
	Root  bool   `json:"root"`
	Since string `json:"journal_since,omitempty"`
}

// report writes the bundle. After the time limit it keeps the parts collected so far. After a
// signal or a write error it removes the file.
func (a *app) report(ctx context.Context, options reportOptions, path string) error {
	interrupted := ctx
	ctx, cancel := a.limited(ctx, reportTimeout)
	defer cancel()
	status, _ := a.status(ctx) // without a status, the bundle has fewer parts
	now := a.now()
	about := reportInfo{Node: reportNode(status), CreatedAt: now.Format(time.RFC3339), CSSC: version, Root: os.Geteuid() == 0}
	if options.since > 0 {
		about.Since = now.Add(-options.since).Format(time.RFC3339)
	}
	name := fmt.Sprintf("cssc-report-%s-%s", about.Node, now.Format("20060102-150405"))
	if info, err := os.Stat(path); path == "" || (err == nil && info.IsDir()) {
		path = filepath.Join(path, name+".tar.gz")
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return cli.Fail(cli.Refused, fmt.Errorf("report: %s already exists", path), "choose another name: cssc report FILE")
	}
	if err != nil {
		return fmt.Errorf("report: %w", err)
	}
	b := bundle.New(file, bundle.Options{
		Directory: name, Limits: bundle.Limits{Part: reportPart, Total: reportTotal}, Secrets: reportSecrets(), Now: a.now,
	})
	wait := cli.BeginWait(ctx, "the list of the parts of the report")
	for _, part := range a.reportParts(ctx, status, options) {
		wait.Set("the part " + part.Name + " of the report")
		b.Add(ctx, part)
	}
	wait.End()
	err = errors.Join(b.Close(about), file.Sync(), file.Close())
	if err == nil {
		err = interrupted.Err()
	}
	if err != nil {
		_ = os.Remove(path)

		return fmt.Errorf("report: %w", err)
	}

	return a.showReport(path, b.Entries())
}

// reportNode returns the name of the node for the file name; without a status, that of the host.
func reportNode(status *levels.Status) string {
	name, _ := os.Hostname()
	if status != nil {
		name = string(status.Node)
	}
	safe := regexp.MustCompile(`[^A-Za-z0-9._-]`).ReplaceAllString(name, "_")

	return cmp.Or(strings.TrimLeft(safe, "."), "node")
}

func (a *app) showReport(path string, parts []bundle.Entry) error {
	info, err := os.Stat(path)
	if err != nil {
		return fmt.Errorf("report: %w", err)
	}
	document := reportDocument{File: path, Bytes: info.Size(), Parts: parts}
	if a.asJSON {
		return a.printJSON(document)
	}
	missing := 0
	for _, part := range parts {
		if part.Error != "" {
			missing++
		}
	}
	p := a.paint()
	a.printf("%s has %d parts, %d kB", printable(path), len(parts), (info.Size()+1023)/1024)
	if missing > 0 {
		a.printf("; %s", p.warn(fmt.Sprintf("%d are missing or incomplete: see its manifest.json", missing)))
	}
	a.printf("\n")
	if a.terminalOut {
		a.printf("%s\n", p.dim("Keys, and text that looks like a password, are removed. "+
			"Check the contents before you send it: tar -tzf "+shell.Quote(printable(path))))
		if os.Geteuid() != 0 {
			a.printf("%s\n", p.dim("Run as root to include more."))
		}
	}

	return nil
}

// reportParts lists all parts, the most important first, because the last ones may be missing after
// a time or size limit.
func (a *app) reportParts(ctx context.Context, status *levels.Status, options reportOptions) []bundle.Part {
	var parts []bundle.Part
	for _, command := range []struct{ name, line string }{
		{"status.txt", "status"},
		{"status.json", "status --json"},
		{"explain.txt", "explain"},
		{"doctor.txt", "doctor"},
		{"verify.txt", "verify"},
		{"history.json", "history -n 0 --json"},
		{"events.txt", "events -n 200"},
		{"operations.txt", "operations"},
		{"members.txt", "members"},
		{"registrations.txt", "registrations"},
		{"nodes.txt", "nodes"},
		{"keys.txt", "keys list"},
		{"version.txt", "version"},
		{"plot.svg", "plot"},
	} {
		parts = append(parts, a.commandPart(command.name, strings.Fields(command.line)...))
	}
	if len(configuredFiles().Fences) > 0 {
		parts = append(parts, a.commandPart("fence-devices.txt", "fence", "list"), a.commandPart("fence-history.txt", "fence", "history"),
			journalPart("journal/fence-agents.txt", options, a.now(), names.FencePrefix+"*"))
	}
	if options.all && status != nil {
		for _, node := range status.Nodes {
			if !node.Self && !node.Witness {
				parts = append(parts, a.nodeParts(string(node.Node))...)
			}
		}
	}

	return slices.Concat(parts, configParts(), journalParts(options, a.now()), systemParts(), stateParts(),
		unitParts(ctx, reportUnits(status)))
}

// nodeParts lists the parts that another node reports about itself.
func (a *app) nodeParts(name string) []bundle.Part {
	prefix := "nodes/" + strings.ReplaceAll(name, "/", "_") + "/"

	return []bundle.Part{
		a.commandPart(prefix+"status.txt", "status", name), a.commandPart(prefix+"status.json", "status", name, "--json"),
		a.commandPart(prefix+"explain.txt", "explain", name), a.commandPart(prefix+"history.json", "history", name, "-n", "0", "--json"),
	}
}

// commandPart is the output of a cssc command, which runs in this process.
func (a *app) commandPart(name string, args ...string) bundle.Part {
	return bundle.Part{
		Name: name, Source: "cssc " + shell.Quote(args...), Limit: 2 * reportPartTimeout,
		Collect: func(ctx context.Context) ([]byte, error) {
			var out, complaints bytes.Buffer
			inner := &app{system: a.system}
			inner.out, inner.err, inner.terminalIn, inner.terminalOut = &out, &complaints, false, false
			if a.address != "" {
				args = append(args, "--bus", a.address)
			}
			root := inner.rootCommand()
			root.SetArgs(args)
			err := root.ExecuteContext(ctx)
			if _, said := errors.AsType[statusError](err); said {
				err = nil // the output is complete
			}
			if complaints.Len() > 0 {
				err = errors.Join(err, errors.New(strings.TrimSpace(complaints.String())))
			}

			return out.Bytes(), err
		},
	}
}

// reportUnits returns cssc's own units and the members, each once.
func reportUnits(status *levels.Status) []string {
	var members []string
	for _, member := range cmp.Or(status, &levels.Status{}).Members {
		if len(members) < maxMembers && !slices.Contains(members, member.Unit) {
			members = append(members, member.Unit)
		}
	}

	return append(ownUnits(), members...)
}

func ownUnits() []string {
	return []string{names.AgentUnit, names.GuardUnit, names.LeaveUnit, names.StandaloneUnit}
}

// configParts lists the configuration files that the agent reads.
func configParts() []bundle.Part {
	files, _ := filepath.Glob(filepath.Join(names.ConfigDir, names.DropInName, "*.toml"))
	var parts []bundle.Part
	for _, path := range append([]string{filepath.Join(names.ConfigDir, names.ConfigName)}, files...) {
		parts = append(parts, redactedPart("config/"+strings.TrimPrefix(path, names.ConfigDir+"/"), path, redactConfig))
	}

	return parts
}

// keyringPath returns the path of the keyring, or the default path if the configuration is invalid.
func keyringPath() string {
	loaded, err := config.Load(names.ConfigDir)
	if err != nil || loaded.Security.Keyring == "" {
		return filepath.Join(names.ConfigDir, "keyring")
	}

	return loaded.Security.Keyring
}
