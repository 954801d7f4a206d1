package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"

	"github.com/cssc-ha/cssc/internal/base/names"
)

// usageText must contain "downgrade". Without that word, the RPM of release 0.7 warns during an upgrade that the vote is unreadable.
const usageText = `Usage: cssc-agent [flags]           run the sequences of this node
       cssc-agent [flags] leave     call the shutdown callbacks while systemd stops the node
       cssc-agent [flags] outdated  tell the agent which services run a replaced program
       cssc-agent [flags] names     tell the agent which names of a configuration are missing here

A downgrade to the previous release needs no command: install its packages.

Flags:
`

// settings holds the command-line flags.
type settings struct {
	configDir, stateDir, runDir, bus string

	version bool
	// command is empty for the agent itself.
	command string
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
		_, _ = fmt.Fprint(usage, usageText)
		flags.SetOutput(usage)
		flags.PrintDefaults()
	}
	if err != nil {
		return s, err
	}
	switch rest := flags.Args(); {
	case len(rest) == 0:
	case len(rest) == 1 && slices.Contains([]string{"leave", "outdated", "names"}, rest[0]):
		s.command = rest[0]
	default:
		err = fmt.Errorf(`unknown argument %q, the commands are "leave", "outdated" and "names"`, rest[len(rest)-1])
	}

	return s, err
}
