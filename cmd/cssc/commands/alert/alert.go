// Package alert has cssc alert.
package alert

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/journal"
	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/agent/config"
	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/internal/base/lists"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/explain/alert"
	"github.com/cssc-ha/cssc/units"
)

// Command returns cssc alert.
func Command(a *cli.App) *cobra.Command {
	return cli.GroupCommand("alert", "Test the alerts of this node", &cobra.Command{
		Use:   "test NAME",
		Short: "Run an alert of this node with the event test",
		Long: "Run an [[alert]] of the configuration files as the agent would, with CSSC_EVENT=test, and wait for " +
			"its result. The files need not be applied yet. This requires root.",
		Example:           "  cssc alert test mail",
		ValidArgsFunction: cli.CompleteFirst(cli.CompleteListed(configuredAlerts)),
		RunE:              func(cmd *cobra.Command, args []string) error { return testAlert(cmd.Context(), a, args[0]) },
	})
}

func testAlert(ctx context.Context, a *cli.App, name string) error {
	loaded, err := config.Load(names.ConfigDir)
	if err != nil {
		return cli.Failedf("test alert %s: %w", name, err)
	}
	alerts := loaded.Alerts
	at := slices.Index(alertNames(alerts), name)
	if at < 0 {
		hint := "add an [[alert]] to /etc/cssc/cssc.toml, see cssc.toml(5)"
		if len(alerts) > 0 {
			hint = "configured alerts: " + strings.Join(alertNames(alerts), ", ")
		}

		return cli.Usagef("test alert %q: no such alert", name).WithHints(hint)
	}
	status, err := a.Status(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := a.Limited(ctx, 0)
	defer cancel()
	action := alerts[at].Action
	defer cli.BeginWait(ctx, "the end of "+action.Service()).End()
	if err := runTestAlert(ctx, action, alert.TestNotice(a.Now(), status).Environment(name, status)); err != nil {
		return cli.Failedf("test alert %s: %w", name, err).WithHints("its output: journalctl -b -u " + shell.Quote(action.Service()))
	}

	return a.PrintResult(Document{Alert: name, Unit: action.Service()}, "alert %s succeeded\n", name)
}

// Document is the JSON of "cssc alert test".
type Document struct {
	Alert string `json:"alert"`
	Unit  string `json:"unit"`
}

// runTestAlert logs the requester, because the agent does not see the test.
func runTestAlert(ctx context.Context, action alert.Action, environment []string) error {
	host, _ := os.Hostname()
	by := fmt.Sprintf("uid %d on %s", os.Getuid(), host)
	_ = journal.Send(fmt.Sprintf("test of alert %s, requested by %s", action.Name, by), journal.PriInfo, // a test needs no journal
		map[string]string{"SYSLOG_IDENTIFIER": "cssc", "UNIT": action.Service(), "CSSC_ALERT": action.Name, "CSSC_BY": by})

	return units.AlertRunner{}.Run(ctx, action, environment)
}

func alertNames(alerts []config.Alert) []string {
	return lists.Map(alerts, func(entry config.Alert) string { return entry.Name })
}

func configuredAlerts() []string {
	loaded, _ := config.Load(names.ConfigDir) // completion offers nothing for an invalid configuration

	return alertNames(loaded.Alerts)
}
