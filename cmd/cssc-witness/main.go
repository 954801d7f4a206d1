package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/internal/base/program"
	"github.com/cssc-ha/cssc/internal/base/release"
	"github.com/cssc-ha/cssc/internal/base/secretarg"
)

var version = release.Version()

const usage = `Usage: cssc-witness serve  [--state DIR] [--listen ADDRESS]   vote for the clusters in DIR
       cssc-witness add    [--state DIR] --token TOKEN        add a cluster; - reads the token from stdin
       cssc-witness list   [--state DIR]                      list the clusters
       cssc-witness remove [--state DIR] CLUSTER              forget a cluster, given its name or ID
       cssc-witness --version

DIR is ` + names.WitnessDir + ` by default. To get a token, run on a node: cssc witness add NAME=ADDRESS
`

// gcPercent keeps the process small. It allocates little, so the additional collections cost almost nothing.
const gcPercent = 40

func main() {
	secretarg.Hide("token")
	debug.SetGCPercent(gcPercent)
	runtime.GOMAXPROCS(1) // each message takes microseconds, and waking a second thread costs more
	os.Exit(program.Run(func(ctx context.Context, args []string, out, errOut io.Writer) int {
		return run(ctx, args, os.Stdin, out, errOut)
	}))
}

// settings are the values of the command line.
type settings struct {
	command, dir, listen, token, cluster string
}

// run executes one command line and returns the exit status.
func run(ctx context.Context, args []string, in io.Reader, out, errOut io.Writer) int {
	s, err := parse(args)
	switch {
	case errors.Is(err, flag.ErrHelp):
		_, _ = io.WriteString(out, usage)

		return 0
	case err != nil:
		_, _ = fmt.Fprintf(errOut, "cssc-witness: %v; see \"cssc-witness --help\"\n", err)

		return 2
	}
	switch s.command {
	case "serve":
		err = serve(ctx, s, errOut)
	case "add":
		err = add(s, in, out, errOut)
	case "list":
		err = list(s, out)
	case "remove":
		err = remove(s, out)
	default:
		_, _ = fmt.Fprintf(out, "cssc-witness %s\n", version)
	}
	if err != nil {
		_, _ = fmt.Fprintf(errOut, "cssc-witness: %s: %v\n", s.command, err)

		return 1
	}

	return 0
}

// parse repeats no argument in its errors, because that may be a token.
func parse(args []string) (s settings, _ error) {
	if len(args) == 0 {
		return s, errors.New("a command is missing")
	}
	flags := flag.NewFlagSet("cssc-witness", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVar(&s.dir, "state", names.WitnessDir, "")
	switch s.command = args[0]; s.command {
	case "serve":
		flags.StringVar(&s.listen, "listen", ":"+strconv.Itoa(names.WitnessPort), "")
	case "add":
		flags.StringVar(&s.token, "token", "", "")
	case "list", "remove", "--version":
	case "help", "--help", "-h":
		return s, flag.ErrHelp
	default:
		return s, errors.New("the first argument must be serve, add, list or remove")
	}
	err := flags.Parse(args[1:])
	if err == nil && s.command == "remove" && flags.NArg() > 0 {
		s.cluster = flags.Arg(0)
		err = flags.Parse(flags.Args()[1:])
	}
	switch {
	case err != nil:
		return s, err
	case flags.NArg() > 0:
		return s, fmt.Errorf("%s: too many arguments", s.command)
	case s.command == "add" && s.token == "":
		return s, errors.New("add: --token is missing")
	case s.command == "remove" && s.cluster == "":
		return s, errors.New("remove: the name or ID of a cluster is missing")
	case s.dir == "":
		return s, errors.New("--state is empty")
	}

	return s, nil
}
