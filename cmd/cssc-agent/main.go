package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/cssc-ha/cssc/internal/release"
)

var version = release.Version()

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	code := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// run executes the command line and returns the exit status.
func run(ctx context.Context, args []string, out, complaints io.Writer) int {
	s, err := parse(args, complaints)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return 0
	case err != nil:
		_, _ = fmt.Fprintf(complaints, "cssc-agent: %v; see \"cssc-agent --help\"\n", err)

		return 2
	case s.version:
		_, _ = fmt.Fprintf(out, "cssc-agent %s\n", version)

		return 0
	}
	act := serveLocked
	switch s.command {
	case "leave":
		act = leave
	case "check":
		act = check
	case "downgrade":
		act = downgrade
	case "outdated":
		act = func(ctx context.Context, _ settings, _ io.Writer) error { return printOutdated(ctx, out) }
	}
	if err := act(ctx, s, complaints); err != nil {
		if _, logged := errors.AsType[*loggedError](err); logged {
			return 1
		}
		_, _ = fmt.Fprintf(complaints, "cssc-agent: %v\n", err)

		return 1
	}

	return 0
}
