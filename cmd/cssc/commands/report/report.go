// Package report has cssc report.
package report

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

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/report/bundle"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/release"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/explain/diagnose"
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

// reporter is cssc report. It collects the output of other commands, which newRoot builds.
type reporter struct {
	*cli.App

	newRoot func(*cli.App) *cobra.Command
}

// Command returns cssc report. newRoot builds the commands whose output a report has.
func Command(app *cli.App, newRoot func(*cli.App) *cobra.Command) *cobra.Command {
	a := reporter{app, newRoot}
	var options reportOptions
	cmd := &cobra.Command{
		Use:   "report [FILE]",
		Short: "Collect diagnostics for support, without secrets",
		Long: "Write an archive with diagnostics for support: status, history, events, explanations, the " +
			"configuration, the results of verify and doctor, the units of the levels and their properties, " +
			"the journal of cssc's own units, state and versions. Keys, and values that look like passwords, " +
			"are removed. manifest.json lists what is missing. The default for FILE is " +
			"cssc-report-NODE-TIME.tar.gz in the current directory. An existing file is never overwritten.",
		Example:           "  cssc report\n  cssc report --all --since 2h\n  cssc report --unit postgresql.service /tmp/report.tar.gz",
		ValidArgsFunction: cli.CompleteFirst(cli.CompleteFiles),
		RunE: func(cmd *cobra.Command, args []string) error {
			if options.since < 0 {
				return cli.Usagef("report: --since %s: must not be negative", options.since)
			}

			return a.report(cmd.Context(), options, cli.FirstArgument(args))
		},
	}
	cmd.Flags().BoolVar(&options.all, "all", false, "also collect status, explanation and history of the other nodes")
	cmd.Flags().DurationVar(&options.since, "since", 24*time.Hour, "collect the journal of the last `TIME`; 0 collects all of it")
	cmd.Flags().StringSliceVar(&options.units, "unit", nil, "also collect the journal of this `UNIT`; can be repeated")
	cli.SetCompletion(cmd, "unit", cli.CompleteListed(a.Units.Attachable))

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
func (a reporter) report(ctx context.Context, options reportOptions, path string) error {
	interrupted := ctx
	ctx, cancel := a.Limited(ctx, reportTimeout)
	defer cancel()
	status, _ := a.InGroup("").Status(ctx) // without a status, the bundle has fewer parts
	now := a.Now()
	about := reportInfo{Node: reportNode(status), CreatedAt: now.Format(time.RFC3339), CSSC: release.Version(), Root: os.Geteuid() == 0}
	if options.since > 0 {
		about.Since = now.Add(-options.since).Format(time.RFC3339)
	}
	name := fmt.Sprintf("cssc-report-%s-%s", about.Node, now.Format("20060102-150405"))
	if info, err := os.Stat(path); path == "" || (err == nil && info.IsDir()) {
		path = filepath.Join(path, name+".tar.gz")
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return cli.Refusef("report: %s already exists", path).WithHints("choose another name: cssc report FILE")
	}
	if err != nil {
		return fmt.Errorf("report: %w", err)
	}
	b := bundle.New(file, bundle.Options{
		Directory: name, Limits: bundle.Limits{Part: reportPart, Total: reportTotal}, Secrets: reportSecrets(), Now: a.Now,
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

	return showReport(a.App, path, b.Entries())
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

func showReport(a *cli.App, path string, parts []bundle.Entry) error {
	info, err := os.Stat(path)
	if err != nil {
		return fmt.Errorf("report: %w", err)
	}
	document := Document{File: path, Bytes: info.Size(), Parts: parts}
	if a.AsJSON {
		return a.PrintJSON(document)
	}
	missing := lists.Count(parts, func(part bundle.Entry) bool { return part.Error != "" })
	p := a.Paint()
	a.Printf("%s has %d parts, %d kB", cli.Printable(path), len(parts), (info.Size()+1023)/1024)
	if missing > 0 {
		a.Printf("; %s", p.Warn(fmt.Sprintf("%d are missing or incomplete: see its manifest.json", missing)))
	}
	a.Printf("\n")
	if a.TerminalOut {
		a.Printf("%s\n", p.Dim("Keys, and text that looks like a password, are removed. "+
			"Check the contents before you send it: tar -tzf "+shell.Quote(cli.Printable(path))))
		if os.Geteuid() != 0 {
			a.Printf("%s\n", p.Dim("Run as root to include more."))
		}
	}

	return nil
}

// reportParts lists all parts, the most important first, because the last ones may be missing after
// a time or size limit.
func (a reporter) reportParts(ctx context.Context, status *levels.Status, options reportOptions) []bundle.Part {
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
			journalPart("journal/fence-agents.txt", options, a.Now(), names.FencePrefix+"*"))
	}
	if options.all && status != nil {
		for _, node := range status.Nodes {
			if !node.Self && !node.Witness {
				parts = append(parts, a.nodeParts("nodes/", string(node.Node))...)
			}
		}
	}
	listed := reportUnits(status)
	groups := lists.Filter(cmp.Or(status, &levels.Status{}).Groups, func(group levels.GroupView) bool { return a.Covers(group.Name) })
	for _, group := range cli.GroupStatuses(ctx, a.App, groups) {
		parts = append(parts, a.groupParts(group.Group, options.all, status)...)
		listed = lists.AppendNew(listed, append(reportUnits(group.Value), names.UnitOf(group.Group, names.GuardUnit))...)
	}

	return slices.Concat(parts, configParts(), journalParts(options, a.Now()), systemParts(), stateParts(), unitParts(ctx, listed))
}

// groupParts lists the parts that a group has by itself.
func (a reporter) groupParts(group string, ofAllNodes bool, status *levels.Status) []bundle.Part {
	return slices.Concat(lists.FilterMap(diagnose.Agents(status), func(node levels.NodeView) ([]bundle.Part, bool) {
		return a.nodeParts("groups/"+group+"/", string(node.Node), "--group", group), node.Self || ofAllNodes
	})...)
}

// nodeParts lists the parts that a node reports about itself.
func (a reporter) nodeParts(dir, name string, flags ...string) []bundle.Part {
	part := func(file string, args ...string) bundle.Part {
		return a.commandPart(dir+strings.ReplaceAll(name, "/", "_")+"/"+file, append(args, flags...)...)
	}

	return []bundle.Part{
		part("status.txt", "status", name), part("status.json", "status", name, "--json"),
		part("explain.txt", "explain", name), part("history.json", "history", name, "-n", "0", "--json"),
	}
}

// commandPart is the output of a cssc command, which runs in this process.
func (a reporter) commandPart(name string, args ...string) bundle.Part {
	return bundle.Part{
		Name: name, Source: "cssc " + shell.Quote(args...), Limit: 2 * reportPartTimeout,
		Collect: func(ctx context.Context) ([]byte, error) {
			var out, complaints bytes.Buffer
			inner := *a.InGroup("")
			inner.IsGroupNamed = false
			inner.Getenv = func(string) string { return "" }
			inner.Out = &out
			inner.Err = &complaints
			inner.TerminalIn = false
			inner.TerminalOut = false
			if a.Address != "" {
				args = append(args, "--bus", a.Address)
			}
			root := a.newRoot(&inner)
			root.SetArgs(args)
			err := root.ExecuteContext(ctx)
			if _, said := errors.AsType[cli.StatusError](err); said {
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
	members := lists.AppendNew(nil, lists.Map(cmp.Or(status, &levels.Status{}).Members, func(m levels.MemberView) string { return m.Unit })...)
	own := []string{names.AgentUnit, names.GuardUnit, names.LeaveUnit, names.StandaloneUnit}

	return append(own, lists.Head(members, cli.MaxMembers)...)
}

// configParts lists the configuration files that the agent reads.
func configParts() []bundle.Part {
	files, _ := filepath.Glob(filepath.Join(names.ConfigDir, names.DropInName, "*.toml"))

	return lists.Map(append([]string{filepath.Join(names.ConfigDir, names.ConfigName)}, files...), func(path string) bundle.Part {
		return redactedPart("config/"+strings.TrimPrefix(path, names.ConfigDir+"/"), path, redactConfig)
	})
}

// Document describes the bundle of cssc report.
type Document struct {
	File  string         `json:"file"`
	Bytes int64          `json:"bytes"`
	Parts []bundle.Entry `json:"parts"`
}
