package main

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/cmd/cssc/cli"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/address"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/alert"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/attach"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/callback"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/check"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/checkpoint"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/config"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/doctor"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/failover"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/fence"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/group"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/history"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/install"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/insync"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/keys"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/migrate"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/node"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/operate"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/pause"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/report"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/sequence"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/service"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/simulate"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/status"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/version"
	"github.com/cssc-ha/cssc/cmd/cssc/commands/witness"
)

// rootCommand lists the families, first those of a single command.
func rootCommand(a *cli.App) *cobra.Command {
	single := []*cobra.Command{
		address.Command(a),
		alert.Command(a),
		check.Command(a),
		checkpoint.Command(a),
		fence.Command(a),
		group.Command(a),
		insync.Command(a),
		keys.Command(a),
		report.Command(a, rootCommand),
		service.Command(a),
		simulate.Command(a),
		version.Command(a),
		witness.Command(a),
	}
	root := cli.NewRoot(a, slices.Concat(single,
		attach.Commands(a),
		callback.Commands(a),
		config.Commands(a),
		doctor.Commands(a),
		failover.Commands(a),
		history.Commands(a),
		install.Commands(a),
		migrate.Commands(a),
		node.Commands(a),
		operate.Commands(a),
		pause.Commands(a),
		sequence.Commands(a),
		status.Commands(a),
	)...)
	addHelp(root)

	return root
}

// commandGroups has the commands of "cssc help --all", in their order.
func commandGroups() []struct{ title, commands string } {
	return []struct{ title, commands string }{
		{"Set up", "init join token import service address group node witness apply config verify keys migrate"},
		{"Look", "status watch explain log check nodes doctor report version"},
		{"Operate", "switchover drill lock unlock pause resume shutdown start reboot fence alert insync checkpoint"},
		{"Repair", "sync sequence failover merge voter"},
		{"Levels and their runs", "members registrations operations events history plot blame"},
		{"For packages and programs", "attach detach reload run-callback run-hooks simulate completion help"},
	}
}
