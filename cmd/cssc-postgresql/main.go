// Command cssc-postgresql runs PostgreSQL in a cluster: the primary on the master, and a standby on each other eligible node.
//
// Package replica makes all decisions. This package performs them with pgx, PostgreSQL's own programs and the agent's bus
// interface. It runs as root, which the agent requires, and touches the server's files only as their owner.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/internal/release"
)

const exitUsage = 2

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	status := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(status)
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	status := exitUsage
	root := &cobra.Command{
		Use:           "cssc-postgresql",
		Short:         "Run PostgreSQL with standbys in a cssc cluster; see cssc-postgresql(8)",
		Version:       release.Version(),
		SilenceErrors: true, SilenceUsage: true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
		PersistentPreRunE: func(command *cobra.Command, _ []string) error {
			status = 1
			if os.Geteuid() != 0 && command.Name() != "help" {
				return errors.New(command.Name() + " needs root")
			}

			return nil
		},
	}
	root.SetVersionTemplate("cssc-postgresql {{.Version}}\n")
	root.AddCommand(initCommand(), joinCommand(), adoptCommand(), copyCommand(), tokenCommand(), reloadCommand(), serveCommand())
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	if err := root.ExecuteContext(ctx); err != nil {
		_, _ = fmt.Fprintln(stderr, "cssc-postgresql:", err)

		return status
	}

	return 0
}
