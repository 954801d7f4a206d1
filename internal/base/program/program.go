// Package program has the beginning that the small programs share: their signals, --help and --version.
package program

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/cssc-ha/cssc/internal/base/release"
)

// Run executes the command line of this process with a context that SIGTERM and SIGINT end. It returns the exit status.
func Run(run func(ctx context.Context, args []string, out, errOut io.Writer) int) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()

	return run(ctx, os.Args[1:], os.Stdout, os.Stderr)
}

// Parse adds --version to the flags and reads the arguments. isDone reports that the program has to exit with the status.
func Parse(flags *flag.FlagSet, args []string, out, errOut io.Writer) (status int, isDone bool) {
	flags.SetOutput(errOut)
	show := flags.Bool("version", false, "print the version and exit")
	switch err := flags.Parse(args); {
	case errors.Is(err, flag.ErrHelp):
		return 0, true
	case err != nil:
		return 2, true
	case *show:
		_, _ = fmt.Fprintln(out, flags.Name(), release.Version())
	}

	return 0, *show
}
