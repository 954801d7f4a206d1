package main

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
	"github.com/cssc-ha/cssc/internal/alert"
	"github.com/cssc-ha/cssc/internal/names"
	"github.com/cssc-ha/cssc/internal/shell"
	"github.com/cssc-ha/cssc/units"
)

func (a *app) alertCommand() *cobra.Command {
	return groupCommand("alert", "Test the alerts of this node", &cobra.Command{
		Use:   "test NAME",
		Short: "Run an alert of this node with the event test",
		Long: "Run an [[alert]] of the configuration files as the agent would, with CSSC_EVENT=test, and wait for\n" +
			"its result. The files need not be applied yet. This requires root.",
		Example:           "  cssc alert test mail",
		Args:              arguments(1, "NAME"),
		ValidArgsFunction: completeFirst(completeListed(func() []string { return alertNames(a.configuredAlerts()) })),
		RunE:              func(cmd *cobra.Command, args []string) error { return a.testAlert(cmd.Context(), args[0]) },
	})
}

func (a *app) configuredAlerts() []config.Alert {
	alerts, _ := a.alerts() // completion offers nothing for an invalid configuration

	return alerts
}

func (a *app) testAlert(ctx context.Context, name string) error {
	alerts, err := a.alerts()
	if err != nil {
		return cli.Fail(cli.Failed, fmt.Errorf("test alert %s: %w", name, err), "check the configuration: cssc verify")
	}
	at := slices.Index(alertNames(alerts), name)
	if at < 0 {
		hint := "add an [[alert]] to /etc/cssc/cssc.toml, see cssc.toml(5)"
		if len(alerts) > 0 {
			hint = "configured alerts: " + strings.Join(alertNames(alerts), ", ")
		}

		return cli.Fail(cli.Usage, fmt.Errorf("test alert %q: no such alert", name), hint)
	}
	status, err := a.status(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := a.limited(ctx, 0)
	defer cancel()
	action := alerts[at].Action
	defer cli.BeginWait(ctx, "the end of "+action.Service()).End()
	if err := a.runAlert(ctx, action, alert.TestNotice(a.now(), status).Environment(name, status)); err != nil {
		return cli.Fail(cli.Failed, fmt.Errorf("test alert %s: %w", name, err), "its output: journalctl -b -u "+shell.Quote(action.Service()))
	}

	return a.printResult(alertDocument{Alert: name, Unit: action.Service()}, "alert %s succeeded\n", name)
}

// alertDocument is the JSON of "cssc alert test".
type alertDocument struct {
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
	return cli.Map(alerts, func(entry config.Alert) string { return entry.Name })
}

func loadAlerts() ([]config.Alert, error) {
	loaded, err := config.Load(names.ConfigDir)

	return loaded.Alerts, err
}
