package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/names"
	older "github.com/cssc-ha/cssc/internal/upgrade/downgrade"
)

// settings holds the command-line flags.
type settings struct {
	configDir, stateDir, runDir, bus string

	version bool
	// command is empty for the agent itself. release is the argument of check and downgrade.
	command string
	release older.Release
}

// parse reads the command line. For --help it also prints the usage; the caller prints errors.
func parse(args []string, usage io.Writer) (settings, error) {
	var s settings
	flags := flag.NewFlagSet("cssc-agent", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVar(&s.configDir, "config-dir", names.ConfigDir, "directory with cssc.toml and conf.d")
	flags.StringVar(&s.stateDir, "state-dir", names.StateDir, "directory for persistent state")
	flags.StringVar(&s.runDir, "run-dir", names.RunDir, "directory for runtime state")
	flags.StringVar(&s.bus, "bus", "", "address of the message bus (default: the system bus)")
	flags.BoolVar(&s.version, "version", false, "print the version and exit")
	err := flags.Parse(args)
	if errors.Is(err, flag.ErrHelp) {
		_, _ = fmt.Fprint(usage, "Usage: cssc-agent [flags]                      run the sequences of this node\n"+
			"       cssc-agent [flags] leave                call the shutdown callbacks while systemd stops the node\n"+
			"       cssc-agent [flags] outdated             tell the agent which services run a replaced program\n"+
			"       cssc-agent [flags] names                tell the agent which names of a configuration are missing here\n"+
			"       cssc-agent [flags] check RELEASE        name what an earlier release, such as 0.3, cannot run here\n"+
			"       cssc-agent [flags] downgrade [RELEASE]  check, and prepare this node for that release (0.2)\n\nFlags:\n")
		flags.SetOutput(usage)
		flags.PrintDefaults()
	}
	if err != nil {
		return s, err
	}
	switch rest := flags.Args(); {
	case len(rest) == 0:
	case len(rest) == 1 && slices.Contains([]string{"leave", "outdated", "names", "downgrade"}, rest[0]):
		s.command, s.release = rest[0], older.V02
	case len(rest) == 2 && (rest[0] == "check" || rest[0] == "downgrade"):
		s.command = rest[0]
		s.release, err = older.ParseRelease(rest[1])
	case len(rest) == 1 && rest[0] == "check":
		err = errors.New("check needs a release, such as 0.3")
	default:
		err = fmt.Errorf("unknown argument %q, the commands are \"leave\", \"check\" and \"downgrade\"", rest[len(rest)-1])
	}

	return s, err
}
