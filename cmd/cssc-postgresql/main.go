// Command cssc-postgresql runs PostgreSQL in a cluster: the primary on the master, and a standby on each other eligible node.
//
// Package replica makes all decisions. This package performs them with pgx, PostgreSQL's own programs and the agent's bus
// interface. It runs as root, which the agent requires, and touches the server's files only as their owner.
package main

import (
	"context"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/internal/base/program"
	"github.com/cssc-ha/cssc/internal/base/secretarg"
	"github.com/cssc-ha/cssc/internal/replicated"
)

func main() {
	secretarg.Hide("token")
	os.Exit(program.Run(run))
}

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	root := &cobra.Command{Use: "cssc-postgresql", Short: "Run PostgreSQL with standbys in a cssc cluster; see cssc-postgresql(8)"}
	root.AddCommand(initCommand(), joinCommand(), leaveCommand(), adoptCommand(), copyCommand(), tokenCommand(), reloadCommand(),
		serveCommand())

	return replicated.Execute(ctx, root, args, stdout, stderr)
}
