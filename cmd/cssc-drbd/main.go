// Command cssc-drbd keeps a file system on two nodes with DRBD 8.4, and makes the master its primary.
//
// Package mirror makes all decisions. This package performs them with DRBD's programs and the agent's bus interface. A mount unit of
// the master mounts the file system.
package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/program"
	"github.com/cssc-ha/cssc/internal/base/secretarg"
	"github.com/cssc-ha/cssc/internal/base/shell"
	"github.com/cssc-ha/cssc/internal/replicated"
)

func main() {
	secretarg.Hide("token")
	os.Exit(program.Run(run))
}

// secretPattern matches the option with the secret of the link, to the end of its line. drbdadm quotes a command that has failed, and
// errors reach the status, which every user can read.
var secretPattern = regexp.MustCompile(`(shared-secret).*`)

func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	root := &cobra.Command{Use: "cssc-drbd", Short: "Replicate a file system between two nodes of a cssc cluster; see cssc-drbd(8)"}
	root.AddCommand(setupCommand(), joinCommand(), adoptCommand(), tokenCommand(), replaceCommand(), growCommand(), relinkCommand(),
		salvageCommand(), removeCommand(), serveCommand())

	return replicated.Execute(ctx, root, args, stdout, stderr)
}

// output runs a program. Its error has the command and what it has printed.
func output(ctx context.Context, args ...string) (string, error) {
	var stderr bytes.Buffer
	command := exec.CommandContext(ctx, args[0], args[1:]...)
	command.Stderr = &stderr
	command.Env = append(os.Environ(), names.GroupVariable+"=") // only the disk selects a group
	stdout, err := command.Output()
	if err != nil {
		said := secretPattern.ReplaceAllString(stderr.String()+"\n"+string(stdout), "$1 [left out]")

		return "", fmt.Errorf("%s: %w: %s", shell.Quote(args...), err, strings.Join(strings.Fields(said), " "))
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
