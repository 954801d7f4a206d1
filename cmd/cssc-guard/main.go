package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"runtime/debug"
	"syscall"

	"github.com/cssc-ha/cssc/agent/lease"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/program"
)

// gcPercent makes the garbage collector start at a fifth of the default heap size of 4 MiB, so that
// the process stays small.
const gcPercent = 20

func main() {
	debug.SetGCPercent(gcPercent)
	signal.Ignore(syscall.SIGUSR1) // WatchdogSignal= in cssc-guard.service
	os.Exit(program.Run(run))
}

// settings are the values of the command line.
type settings struct {
	record, groups string
}

// run executes one command line and returns the exit status.
func run(ctx context.Context, args []string, out, errOut io.Writer) int {
	var s settings
	flags := flag.NewFlagSet("cssc-guard", flag.ContinueOnError)
	record := filepath.Join(names.DirOf(names.OwnGroup(), names.RunDir), filepath.Base(lease.Path))
	flags.StringVar(&s.record, "record", record, "file with the lease record")
	flags.StringVar(&s.groups, "groups", "", "root of the control groups (default: detected)")
	if status, isDone := program.Parse(flags, args, out, errOut); isDone {
		return status
	}
	if flags.NArg() > 0 {
		_, _ = fmt.Fprintf(errOut, "cssc-guard: unknown argument %q; see \"cssc-guard --help\"\n", flags.Arg(0))

		return 2
	}
	if err := serve(ctx, s); err != nil {
		_, _ = fmt.Fprintf(errOut, "cssc-guard: %v\n", err)

		return 1
	}

	return 0
}

// serve runs the guard until ctx ends.
func serve(ctx context.Context, s settings) error {
	ctx, restart := context.WithCancel(ctx)
	defer restart()
	w, err := newSystemHost(ctx, s)
	if err != nil {
		return err
	}
	defer w.close()
	g := newGuard(w, w.interval)
	w.start()
	if names.OwnGroup() == "" { // the watchdog belongs to the machine
		startFeeder(w, &g.quietAt, restart)
	}
	g.run(ctx)

	return nil
}
