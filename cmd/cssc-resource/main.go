package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"syscall"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/cssc-ha/cssc/agent/resource"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/program"
)

// gcPercent keeps the process small, as in cssc-guard.
const gcPercent = 20

func main() {
	debug.SetGCPercent(gcPercent)
	os.Exit(program.Run(run))
}

// run executes one command line and returns the exit status.
func run(ctx context.Context, args []string, out, errOut io.Writer) int {
	c := &control{log: errOut, systemctl: systemctl, notify: notify}
	flags := flag.NewFlagSet("cssc-resource", flag.ContinueOnError)
	flags.StringVar(&c.configDir, "config-dir", names.ConfigDir, "directory with cssc.toml and conf.d")
	flags.StringVar(&c.runDir, "run-dir", names.RunDir, "directory for runtime state")
	flags.StringVar(&c.root, "ocf-root", resource.Root, "root directory of the OCF resource agents")
	if status, isDone := program.Parse(flags, args, out, errOut); isDone {
		return status
	}
	switch {
	case flags.NArg() == 1 && flags.Arg(0) == "validate":
		return validate(ctx, c.root, os.Stdin, out, errOut)
	case flags.NArg() == 1 && flags.Arg(0) == "disks":
		return judgeDisks(ctx, os.Stdin, out, errOut)
	case flags.NArg() == 1 && flags.Arg(0) == "fence":
		return runFenceAgent(ctx, os.Stdin, out, errOut)
	}
	actions := map[string]func(context.Context) error{
		"start": c.start, "stop": c.stop, "clean-up": c.cleanUp, "recover": c.restart, "monitor": c.monitor,
		"probe": c.probe, "evict": c.evict, "relay": c.relay,
	}
	action := actions[flags.Arg(0)]
	c.name = flags.Arg(1)
	if action == nil || flags.NArg() != 2 {
		_, _ = fmt.Fprintf(errOut, "cssc-resource: want start, stop, clean-up, recover, monitor, probe, evict or relay, "+
			"and the name of a resource, got %q; see \"cssc-resource --help\"\n", flags.Args())

		return 2
	}
	if err := action(ctx); err != nil {
		_, _ = fmt.Fprintf(errOut, "cssc-resource: %s: %v\n", c.name, err)
		notify(fmt.Sprintf("STATUS=%v\nERRNO=%d", err, syscall.EIO)) // cssc status shows it

		return 1
	}

	return 0
}

func notify(state string) { _, _ = daemon.SdNotify(false, state) } // without systemd this does nothing
