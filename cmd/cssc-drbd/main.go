// Command cssc-drbd keeps a file system on two nodes with DRBD 8.4, and makes the master its primary.
//
// Package mirror makes all decisions. This package performs them with DRBD's programs and the agent's bus interface. A mount unit of
// the master mounts the file system.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/internal/release"
	"github.com/cssc-ha/cssc/internal/shell"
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
		Use:           "cssc-drbd",
		Short:         "Replicate a file system between two nodes of a cssc cluster; see cssc-drbd(8)",
		Version:       release.Version(),
		SilenceErrors: true, SilenceUsage: true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
		PersistentPreRunE: func(command *cobra.Command, _ []string) error {
			if err := command.ValidateRequiredFlags(); err != nil {
				return err
			}
			status = 1
			if os.Geteuid() != 0 && command.Name() != "help" {
				return errors.New(command.Name() + " needs root")
			}

			return nil
		},
	}
	root.SetVersionTemplate("cssc-drbd {{.Version}}\n")
	root.AddCommand(setupCommand(), joinCommand(), adoptCommand(), tokenCommand(), replaceCommand(), growCommand(), relinkCommand(),
		salvageCommand(), removeCommand(), serveCommand())
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	if err := root.ExecuteContext(ctx); err != nil {
		_, _ = fmt.Fprintln(stderr, "cssc-drbd:", err)

		return status
	}

	return 0
}

// say prints a line. A failed write cannot be reported.
func say(command *cobra.Command, format string, args ...any) {
	_, _ = fmt.Fprintf(command.OutOrStdout(), format+"\n", args...)
}

// output runs a program. Its error has the command and what it has printed.
func output(ctx context.Context, args ...string) (string, error) {
	var stderr bytes.Buffer
	command := exec.CommandContext(ctx, args[0], args[1:]...)
	command.Stderr = &stderr
	stdout, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", shell.Quote(args...), err, strings.Join(strings.Fields(stderr.String()+" "+string(stdout)), " "))
	}

	return string(stdout), nil
}

// execute runs programs, up to the first that fails.
func execute(ctx context.Context, commands ...[]string) error {
	for _, args := range commands {
		if _, err := output(ctx, args...); err != nil {
			return err
		}
	}

	return nil
}

func drbdadm(args ...string) []string   { return append([]string{"drbdadm"}, args...) }
func drbdsetup(args ...string) []string { return append([]string{"drbdsetup"}, args...) }
func systemctl(args ...string) []string { return append([]string{"systemctl"}, args...) }
