package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"

	"github.com/cssc-ha/cssc/internal/base/program"
	"github.com/cssc-ha/cssc/internal/base/release"
)

var version = release.Version()

func main() {
	os.Exit(program.Run(run))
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
	act := serve
	switch s.command {
	case "leave":
		act = leave
	case "outdated":
		act = func(ctx context.Context, _ settings, _ io.Writer) error { return printOutdated(ctx, out) }
	case "names":
		act = func(ctx context.Context, _ settings, _ io.Writer) error { return printMissingNames(ctx, os.Stdin, out) }
	}
	if err := act(ctx, s, complaints); err != nil {
		if !errors.Is(err, errLogged) {
			_, _ = fmt.Fprintf(complaints, "cssc-agent: %v\n", err)
		}
		return 1
	}

	return 0
}
